image: pingcap/pd:v8.5.1
source: tikv/pd, Dockerfile of an older release
read: 2026-12-28
no-package: true
files: {/pd-server: same}
entrypoint: [/pd-server]
