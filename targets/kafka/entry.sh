#!/bin/sh
# Starts one Kafka node, in the official image or in capstan's own. It needs only
# sh, java, and the jars in /opt/kafka/libs.
set -eu

# For a small heap and few CPUs, use the serial garbage collector and only the
# fast compiler, and do not verify the bytecode of a released server.
java="java -cp /opt/kafka/libs/* -Xmx384M -Xss512k -XX:+UseSerialGC -XX:TieredStopAtLevel=1
	-XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote -XX:+PerfDisableSharedMem -XX:+ExitOnOutOfMemoryError
	-Dlog4j2.level=INFO -Dorg.slf4j.simpleLogger.showDateTime=true -Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS"
set -f
if [ -f /capstan/zoo.cfg ]; then
	id=$(sed -n 's/^broker\.id=//p' /capstan/server.properties)
	mkdir -p /var/lib/kafka/data/zookeeper
	echo "$id" >/var/lib/kafka/data/zookeeper/myid
	$java -Xmx96M org.apache.zookeeper.server.quorum.QuorumPeerMain /capstan/zoo.cfg &
	# A broker gives up if the session of its former life has not expired yet.
	while [ -f /var/lib/kafka/data/log/meta.properties ]; do
		keepers=$(sed -n 's/^zookeeper\.connect=//p' /capstan/server.properties)
		case $($java org.apache.zookeeper.ZooKeeperMain -server "$keepers" stat "/brokers/ids/$id" 2>&1) in
		*'Node does not exist'*) break ;;
		esac
		sleep 1
	done
elif [ ! -f /var/lib/kafka/data/log/meta.properties ]; then
	$java kafka.tools.StorageTool format --cluster-id Y2Fwc3Rhbi1jbHVzdGVyMQ --config /capstan/server.properties
fi
exec $java kafka.Kafka /capstan/server.properties
