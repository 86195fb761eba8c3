image: apache/kafka:4.1.1
source: apache/kafka, docker/jvm/Dockerfile
read: 2026-12-28
# The real image is Alpine, with Java 21.
user: appuser
account: appuser
path: /opt/java/openjdk/bin
volumes: [/etc/kafka/secrets, /mnt/shared/config, /var/lib/kafka/data]
files: {/opt/kafka/libs: same, /opt/java/openjdk/bin/java: /etc/alternatives/java}
entrypoint: [/__cacert_entrypoint.sh]
prepare: rm /usr/bin/java
runs: [kafka]
