# Adds Debian's packages of Patroni and etcd to an image of PostgreSQL.
ARG BASE
FROM ${BASE}
USER root
RUN { command -v apt-get || { echo 'Patroni needs an image of PostgreSQL on Debian, not on Alpine' && false; }; } \
 && apt-get update \
 && export DEBIAN_FRONTEND=noninteractive \
 && apt-get install -y --no-install-recommends patroni python3-etcd python3-psycopg2 etcd-server \
 && rm -rf /var/lib/apt/lists/*
