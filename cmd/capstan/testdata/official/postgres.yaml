image: postgres:17
source: docker-library/postgres, 17/trixie/Dockerfile
read: 2026-12-28
account: postgres
env: {PGDATA: /var/lib/postgresql/data}
path: /usr/lib/postgresql/17/bin
volumes: [/var/lib/postgresql/data]
files: {/usr/lib/postgresql/17/bin/postgres: same}
entrypoint: [docker-entrypoint.sh]
steps-down-for: postgres
runs: [postgres/sync, postgres/patroni]
