image: rabbitmq:4.2
source: docker-library/rabbitmq, 4.2/ubuntu/Dockerfile
read: 2026-12-28
account: rabbitmq
env: {HOME: /var/lib/rabbitmq, RABBITMQ_HOME: /opt/rabbitmq, LANG: C.UTF-8, LC_ALL: C.UTF-8}
path: /opt/rabbitmq/sbin:/opt/erlang/bin
volumes: [/var/lib/rabbitmq]
files: {/opt/rabbitmq: /opt/conda/lib/rabbitmq, /opt/erlang/bin: /opt/conda/lib/erlang/bin}
entrypoint: [docker-entrypoint.sh]
steps-down-for: rabbitmq*
runs: [rabbitmq]
