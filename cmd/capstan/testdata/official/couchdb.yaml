image: couchdb:3.3
source: apache/couchdb-docker, 3.3.3/Dockerfile
read: 2026-12-28
account: couchdb
volumes: [/opt/couchdb/data]
files: {/opt/couchdb: /opt/conda/lib/moved}
entrypoint: [tini, --, /docker-entrypoint.sh]
supervises: true
prepare: mv /opt/conda/lib/couchdb /opt/conda/lib/moved
runs: [couchdb]
