#!/bin/sh
# Starts one node of a Patroni cluster, as user postgres. This is either Patroni,
# which starts PostgreSQL, or etcd, in which Patroni stores who is the leader.
#
#   NODE              this node's name
#   ROLE              etcd, or empty for Patroni
#   ETCD              the nodes of etcd, separated by commas
#   DCS               the interface of etcd that Patroni uses: etcd3 or etcd
#   /capstan-settings Patroni's dynamic configuration, as JSON
#   KEEP_SAMPLE       if not empty, the postgresql.conf of the image counts, too
set -eu
umask 077
PGDATA=${PGDATA:-/var/lib/postgresql/data}
command -v patroni >/dev/null || { echo 'This image has no Patroni. Name it in CAPSTAN_POSTGRES_IMAGE, and capstan adds one.'; exit 1; }

if [ "$ROLE" = etcd ]; then
	peers=$(echo "$ETCD" | sed 's|\([^,]*\)|\1=http://\1:2380|g')
	exec etcd --name "$NODE" --data-dir "$PGDATA/etcd" --enable-v2=true --logger=zap --log-level=warn \
		--initial-cluster "$peers" --initial-cluster-token capstan \
		--listen-client-urls http://0.0.0.0:2379 --advertise-client-urls "http://$NODE:2379" \
		--listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls "http://$NODE:2380"
fi

: >/tmp/empty.conf
cat >/tmp/patroni.yml <<Y
scope: capstan
name: $NODE
restapi: {listen: "0.0.0.0:8008", connect_address: "$NODE:8008"}
$DCS: {hosts: "$(echo "$ETCD" | sed 's|\([^,]*\)|\1:2379|g')"}
bootstrap:
  dcs: $(cat /capstan-settings)
  initdb: [{encoding: UTF8}, {locale: C.UTF-8}, {auth: trust}]
  pg_hba: [host all all all trust, host replication all all trust, local all all trust]
postgresql:
  listen: 0.0.0.0:5432
  connect_address: $NODE:5432
  data_dir: $PGDATA/capstan
  bin_dir: $(dirname "$(command -v postgres)")
  $([ -n "${KEEP_SAMPLE:-}" ] || echo custom_conf: /tmp/empty.conf)
  pgpass: /tmp/pgpass
  authentication:
    superuser: {username: postgres, password: capstan}
    replication: {username: replicator, password: capstan}
    rewind: {username: postgres, password: capstan}
  parameters:
    unix_socket_directories: /tmp
  basebackup: [{checkpoint: fast}]
Y
exec patroni /tmp/patroni.yml
