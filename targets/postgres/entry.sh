#!/bin/sh
# Starts one PostgreSQL node, as user postgres. It works in the official image and
# in capstan's own image. It needs only sh, PostgreSQL, coreutils, sed and grep.
#
#   NODE              this node's name
#   /capstan-primary  the file with the name of the primary. capstan rewrites it
#                     when the role changes. All other nodes are standbys.
#   DURABLE           if not empty, new data folders are synced, because the disk
#                     may lose unsynced writes
#   /capstan-settings the lines of postgresql.conf, with those of the image
#   KEEP_SAMPLE       if not empty, the postgresql.conf of the image counts, too
#
# A node without data creates its data folder: the primary with initdb, a standby
# as a copy of the primary. A former primary also copies the new primary, and loses
# the data that only it has. The folder has a temporary name until it is complete.
# So a node that is killed before that still has no data. Without DURABLE, nothing
# is synced, because the death of a container does not lose written data.
set -eu
umask 077
PGDATA=${PGDATA:-/var/lib/postgresql/data}
data=$PGDATA/capstan
PRIMARY=$(cat /capstan-primary)
conninfo="host=$PRIMARY port=5432 user=postgres dbname=postgres application_name=$NODE
	connect_timeout=2 tcp_user_timeout=5000 keepalives_idle=2 keepalives_interval=1 keepalives_count=3"
conninfo=$(echo $conninfo)

make_primary() {
	initdb -D "$data.new" -U postgres --auth=trust -N -E UTF8 --locale=C.UTF-8 >/dev/null
	[ -n "${KEEP_SAMPLE:-}" ] || : >"$data.new/postgresql.conf"
	echo "include '/capstan-settings'" >>"$data.new/postgresql.conf"
	# No passwords are needed, because clients can only reach the ports from the
	# engine's host.
	printf 'host all all all trust\nhost replication all all trust\n' >>"$data.new/pg_hba.conf"
}

# make_standby copies the primary. It tries again until the primary answers.
make_standby() {
	slot="select pg_create_physical_replication_slot('$NODE', true)
		where not exists (select from pg_replication_slots where slot_name = '$NODE')"
	until psql -d "$conninfo" -XAtqc "$slot" >/dev/null 2>&1 &&
		rm -rf "$data.new" &&
		pg_basebackup -d "$conninfo" -D "$data.new" -S "$NODE" -X stream -c fast --no-sync; do
		sleep 0.1
	done
	configure_standby "$data.new"
}

# configure_standby configures a data folder as a standby of the current primary.
configure_standby() {
	if [ -e "$1/standby.signal" ] && grep -q "^primary_conninfo = 'host=$PRIMARY " "$1/postgresql.auto.conf"; then return; fi
	sed -i '/^primary_/d' "$1/postgresql.auto.conf"
	printf "primary_conninfo = '%s'\nprimary_slot_name = '%s'\n" "$conninfo" "$NODE" >>"$1/postgresql.auto.conf"
	touch "$1/standby.signal"
}

make=
if [ ! -d "$data" ]; then
	make=1
elif [ "$NODE" != "$PRIMARY" ]; then
	if [ -e "$data/standby.signal" ]; then configure_standby "$data"; else make=1; fi
fi
if [ -n "$make" ]; then
	rm -rf "$data.new"
	mkdir -p "$PGDATA"
	if [ "$NODE" = "$PRIMARY" ]; then make_primary; else make_standby; fi
	chmod 700 "$data.new"
	if [ -n "${DURABLE:-}" ]; then initdb -S -D "$data.new" >/dev/null; fi
	rm -rf "$data"
	mv "$data.new" "$data"
	if [ -n "${DURABLE:-}" ]; then sync "$PGDATA"; fi
fi
exec postgres -D "$data" -c cluster_name="$NODE" -c listen_addresses='*' -c unix_socket_directories=/tmp "$@"
