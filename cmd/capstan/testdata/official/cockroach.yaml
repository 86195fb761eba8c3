image: cockroachdb/cockroach:v24.3.5
source: cockroachdb/cockroach, build/deploy/Dockerfile of an older release
read: 2026-12-28
no-package: true
path: /cockroach
workdir: /cockroach
files: {/cockroach/cockroach: same}
entrypoint: [/cockroach/cockroach.sh]
runs: [cockroachdb]
