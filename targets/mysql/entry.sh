#!/bin/sh
# Starts one MariaDB or MySQL node, as user mysql. It works in the official images
# and in capstan's own image.
#
#   NODE              this node's name
#   NODES             all nodes of a Galera cluster, separated by commas; empty for
#                     other clusters
#   PRIMARY_ARGS      options of the primary
#   REPLICA_ARGS      options of all other nodes
#   /capstan-primary  the file with the name of the primary. capstan rewrites it
#                     when the role changes. In a Galera cluster, this node
#                     creates the cluster if there is none yet.
#   arguments         are passed to the server
#
# A node without data creates its data folder under a temporary name, and renames
# it when it is complete. So a node that is killed before that still has no data.
set -eu
data=/var/lib/mysql/capstan
primary=$(cat /capstan-primary)
base="--no-defaults --datadir=$data"

# create_data creates a data folder with capstan's users. The binary log does
# not contain these users.
create_data() {
	rm -rf "$data.new"
	if command -v mariadbd >/dev/null; then
		if [ -d /capstan-template ]; then
			cp -R /capstan-template "$data.new"
		else
			mariadb-install-db --no-defaults --datadir="$data.new" --skip-test-db \
				--auth-root-authentication-method=normal --innodb-log-file-size=32M >/dev/null
		fi
		{ printf 'use mysql;\nflush privileges;\n'; cat /capstan-users.sql; } |
			mariadbd --no-defaults --datadir="$data.new" --bootstrap --innodb-log-file-size=32M
	else
		mysqld --no-defaults --datadir="$data.new" --initialize-insecure --init-file=/capstan-users.sql
	fi
	# A replica ignores transactions that have its own server id. A node that
	# starts again without data needs its old transactions too, so it gets a new
	# id.
	echo $(($(od -An -N3 -tu4 /dev/urandom) + 1)) >"$data.new/capstan-server-id"
	mv "$data.new" "$data"
}

# recovered_position returns the option for the last transaction on the disk of
# a crashed node. With it, the other nodes send only later transactions.
recovered_position() {
	grep -q 'seqno: *-1' "$data/grastate.dat" 2>/dev/null || return 0
	mariadbd $base "$@" --wsrep-recover --log-error=/tmp/recover.log >/dev/null 2>&1 || true
	sed -n 's/.*Recovered position: *\([0-9a-f-]*:[0-9-]*\).*/--wsrep-start-position=\1/p' /tmp/recover.log | tail -n 1
}

server=$(command -v mariadbd || command -v mysqld)
fresh=
if [ ! -d "$data" ]; then fresh=1 && create_data; fi
set -- --server-id="$(cat "$data/capstan-server-id")" "$@"
if [ -z "${NODES:-}" ]; then
	if [ "$NODE" = "$primary" ]; then role=$PRIMARY_ARGS; else role=$REPLICA_ARGS; fi
	exec "$server" $base $role "$@"
fi

provider=$(ls /usr/lib/galera/libgalera_smm.so /usr/lib/libgalera_smm.so /usr/lib64/galera*/libgalera_smm.so 2>/dev/null | head -n 1)
set -- --wsrep-provider="${provider:?this image has no Galera}" "$@"

# Galera only listens on IPv4, and uses the first address of a name.
address() { getent ahostsv4 "$1" | sed -n '1s/ .*//p'; }
all=
for n in $(echo "$NODES" | tr , ' '); do all=$all${all:+,}$(address "$n"); done
set -- --wsrep-node-address="$(address "$NODE")" --wsrep-cluster-address="gcomm://$all" "$@"
if [ -n "$fresh" ] && [ "$NODE" = "$primary" ] || grep -q 'safe_to_bootstrap: *1' "$data/grastate.dat" 2>/dev/null; then
	exec "$server" $base --wsrep-new-cluster "$@"
fi
command -v rsync >/dev/null && sst=rsync || sst=mariabackup
exec "$server" $base --wsrep-sst-method=$sst --wsrep-sst-auth=root: $(recovered_position "$@") "$@"
