image: pingcap/tidb:v8.5.1
source: pingcap/tidb, Dockerfile of an older release
read: 2026-12-28
no-package: true
files: {/tidb-server: same}
entrypoint: [/tidb-server]
runs: [tidb]
