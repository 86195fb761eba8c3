image: mariadb:11.8
source: MariaDB/mariadb-docker, 11.8/Dockerfile
read: 2026-12-28
account: mysql
env: {LANG: C.UTF-8}
volumes: [/var/lib/mysql]
files: {/usr/sbin/mariadbd: same, /usr/lib/galera/libgalera_smm.so: same}
entrypoint: [docker-entrypoint.sh]
steps-down-for: mariadbd
prepare: rm -r /capstan-template
runs: [mysql/async, mysql/galera]
