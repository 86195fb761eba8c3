image: mongo:8.0
source: docker-library/mongo, 8.0/Dockerfile and issue 765
read: 2026-12-28
account: mongodb
env: {HOME: /data/db, GLIBC_TUNABLES: glibc.pthread.rseq=0}
volumes: [/data/configdb, /data/db]
files: {/usr/bin/mongod: /opt/conda/bin/mongod, /usr/bin/mongos: /opt/conda/bin/mongos}
entrypoint: [docker-entrypoint.sh]
steps-down-for: mongo*
runs: [mongodb]
