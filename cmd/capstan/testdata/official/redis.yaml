image: redis:7
source: redis/docker-library-redis, 7.4/debian/Dockerfile
read: 2026-12-28
release: "7.4"
account: redis
volumes: [/data]
workdir: /data
files: {/usr/local/bin/redis-server: /opt/conda/bin/redis-server, /usr/local/bin/redis-cli: /opt/conda/bin/redis-cli}
entrypoint: [docker-entrypoint.sh]
steps-down-for: redis-server
runs: [redis/sentinel]
