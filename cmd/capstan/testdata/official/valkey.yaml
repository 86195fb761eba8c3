image: valkey/valkey:9.1
source: valkey-io/valkey-container, 9.0/debian/Dockerfile
read: 2026-12-28
account: valkey
volumes: [/data]
workdir: /data
files: {/usr/local/bin/valkey-server: /opt/conda/bin/valkey-server, /usr/local/bin/valkey-cli: /opt/conda/bin/valkey-cli}
entrypoint: [docker-entrypoint.sh]
steps-down-for: valkey-server
runs: [valkey]
