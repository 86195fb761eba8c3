image: scylladb/scylla:6.2
source: scylladb/scylladb, dist/docker/debian/build_docker.sh
read: 2026-12-28
no-package: true
account: scylla
env: {LANG: C.UTF-8}
volumes: [/var/lib/scylla]
files: {/scyllasetup.py: same}
entrypoint: [/docker-entrypoint.py]
supervises: true
runs: [dynamodb/alternator]
