#!/bin/sh
# Starts one Redis server or one sentinel, as user redis. It works in the official
# image and in capstan's own image.
#
#   ROLE      server or sentinel
#   CONF      the configuration of a new node, to which the file /capstan-settings adds
#   DURABLE   if not empty, the new configuration is synced to the disk
#   PRIMARY   for a new sentinel: the first primary
#   REPLICAS  for a new sentinel: the number of replicas of the primary
#
# The configuration is stored next to the data, because Redis and its sentinels
# write the current primary into it. A node needs this when it starts again.
set -eu
conf=/data/$ROLE.conf
count_replicas() { redis-cli -h "$PRIMARY" info replication 2>/dev/null | grep -c state=online; }

if [ ! -s "$conf" ]; then
	# A sentinel asks the primary for its replicas only every 10 s. If it
	# started before the replicas, it would find them late.
	if [ "$ROLE" = sentinel ]; then
		until [ "$(count_replicas)" = "$REPLICAS" ]; do sleep 0.1; done
	fi
	printf '%s\n' "$CONF" | cat - /capstan-settings >"$conf.new"
	# Some settings had other names before Redis 7.
	if ! grep -q list-max-listpack-size "$(command -v redis-server)"; then
		sed -i -E 's/^(hash|list|zset)-max-listpack/\1-max-ziplist/; s/^busy-reply-threshold/lua-time-limit/' "$conf.new"
	fi
	mv "$conf.new" "$conf"
	if [ -n "${DURABLE:-}" ]; then sync /data; fi
fi
cd /data
case $ROLE in
sentinel) exec redis-server "$conf" --sentinel ;;
*) exec redis-server "$conf" ;;
esac
