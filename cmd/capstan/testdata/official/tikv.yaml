image: pingcap/tikv:v8.5.1
source: PingCAP-QE/artifacts, dockerfiles/products/tikv/Dockerfile
read: 2026-12-28
no-package: true
files: {/tikv-server: same}
entrypoint: [/tikv-server]
