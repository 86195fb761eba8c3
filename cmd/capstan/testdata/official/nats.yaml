image: nats:2.15
source: nats-io/nats-docker, 2.12.x/scratch/Dockerfile
read: 2026-12-28
no-shell: true
path: /
files: {/nats-server: /usr/local/bin/nats-server}
entrypoint: [/nats-server]
runs: [nats, nats-kv --level read=leader]
