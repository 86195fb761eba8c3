image: mysql:8.4
source: docker-library/mysql, 8.4/Dockerfile.oracle
read: 2026-12-28
account: mysql
volumes: [/var/lib/mysql]
files: {/usr/sbin/mysqld: /opt/conda/bin/mysqld}
entrypoint: [docker-entrypoint.sh]
steps-down-for: mysqld
prepare: ln -s /opt/conda/lib/plugin /usr/lib && ln -s /opt/conda/share/mysql /usr/share # it looks beside its program
runs: [mysql/semisync --level server=mysql]
