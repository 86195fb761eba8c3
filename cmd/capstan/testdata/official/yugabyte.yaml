image: yugabytedb/yugabyte:2024.2.2.1-b6
source: yugabyte/yugabyte-db, docker/images/yugabyte/Dockerfile
read: 2026-12-28
no-package: true
user: root
env: {YB_HOME: /home/yugabyte}
volumes: [/mnt/disk0, /mnt/disk1]
workdir: /home/yugabyte
files: {/home/yugabyte/bin/yugabyted: same}
entrypoint: [/sbin/tini, --]
supervises: true
runs: [yugabytedb]
