image: cassandra:5.0
source: docker-library/cassandra, 5.0/Dockerfile
read: 2026-12-28
account: cassandra
env: {CASSANDRA_HOME: /opt/cassandra, CASSANDRA_CONF: /etc/cassandra}
path: /opt/java/openjdk/bin
volumes: [/var/lib/cassandra]
files: {/opt/cassandra/lib: same, /opt/java/openjdk/bin/java: /etc/alternatives/java}
entrypoint: [docker-entrypoint.sh]
steps-down-for: cassandra
prepare: rm /usr/bin/java
runs: [cassandra/rf3]
