image: rqlite/rqlite:8.36.3
source: rqlite/rqlite, Dockerfile
read: 2026-12-28
no-package: true
volumes: [/rqlite/file]
files: {/bin/rqlited: same}
entrypoint: [docker-entrypoint.sh]
runs: [rqlite]
