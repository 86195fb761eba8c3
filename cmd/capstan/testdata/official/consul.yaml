image: hashicorp/consul:1.21
source: hashicorp/docker-consul, 0.X/Dockerfile and its entrypoint
read: 2026-12-28
# The real image is Alpine.
other-release: conda-forge ends with 1.7.3, and Debian has none. From 1.17 on, Consul is not open source.
account: consul
volumes: [/consul/data]
files: {/bin/consul: /opt/conda/bin/consul}
entrypoint: [docker-entrypoint.sh]
steps-down-for: consul
supervises: true
runs: [consul]
