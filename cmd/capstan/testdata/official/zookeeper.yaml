image: zookeeper:3.8
source: 31z4/zookeeper-docker, 3.8.4/Dockerfile
read: 2026-12-28
account: zookeeper
env: {ZOO_CONF_DIR: /conf, ZOO_DATA_DIR: /data, ZOO_DATA_LOG_DIR: /datalog}
path: /opt/java/openjdk/bin
volumes: [/data, /datalog, /logs]
workdir: /apache-zookeeper-3.8.4-bin
files: {/apache-zookeeper-3.8.4-bin/lib: /opt/lib, /opt/java/openjdk/bin/java: /etc/alternatives/java}
entrypoint: [/docker-entrypoint.sh]
steps-down-for: zkServer.sh
prepare: rm /usr/bin/java /opt/lib/slf4j-simple* && ls /opt/lib/logback-classic* # it logs through logback
runs: [zookeeper]
