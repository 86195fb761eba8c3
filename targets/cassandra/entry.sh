#!/bin/sh
# Starts one Cassandra node, as user cassandra. It works in the official image and
# in capstan's own image. It needs only sh, java, and the jars in
# CASSANDRA_HOME/lib. The configuration is in /capstan. It has the settings of the
# image's cassandra.yaml, if that is the user's.
#   HEAP       the size of the heap, e.g. 512M
#   arguments  are passed to the Java virtual machine. After the word nodetool, they go
#              to this tool, for which capstan's image has no script.
set -eu
home=${CASSANDRA_HOME:-/opt/cassandra}
data=/var/lib/cassandra
umask 022

# Cassandra needs access to these internals of Java 17. The list is from its
# distribution, in conf/jvm17-server.options.
open=
for p in java.base/jdk.internal.misc java.management.rmi/com.sun.jmx.remote.internal.rmi \
	java.rmi/sun.rmi.registry java.rmi/sun.rmi.server java.sql/java.sql java.rmi/sun.rmi.transport.tcp \
	java.base/java.lang.ref java.base/jdk.internal.ref jdk.unsupported/sun.misc jdk.compiler/com.sun.tools.javac.file; do
	open="$open --add-exports $p=ALL-UNNAMED"
done
for p in java.base/java.lang java.base/java.lang.module java.base/java.lang.reflect java.base/java.io \
	java.base/java.math java.base/java.net java.base/java.nio java.base/java.util java.base/java.util.concurrent \
	java.base/java.util.concurrent.atomic java.base/java.lang.ref java.base/jdk.internal.loader java.base/jdk.internal.ref \
	java.base/jdk.internal.reflect java.base/jdk.internal.math java.base/jdk.internal.module \
	java.base/jdk.internal.util.jar java.base/jdk.internal.misc java.base/sun.nio.ch java.rmi/sun.rmi.transport.tcp \
	jdk.management/com.sun.management.internal; do
	open="$open --add-opens $p=ALL-UNNAMED"
done

export JDK_JAVA_OPTIONS="$open" # Java 8 would refuse them as arguments

if [ "${1:-}" = nodetool ]; then
	shift
	exec java -cp "/capstan:$home/lib/*" -Xmx128M -XX:+UseSerialGC -XX:TieredStopAtLevel=1 \
		-Duser.home=/tmp -Dlogback.configurationFile=logback.xml org.apache.cassandra.tools.NodeTool "$@"
fi

# The classes of a release tell which form of the configuration it takes.
has() { grep -qs "org/apache/cassandra/$1.class" "$home"/lib/*cassandra-[0-9a]*.jar; }
config=cassandra.yaml
has config/DurationSpec || config=cassandra-4.0.yaml
has db/virtual/SettingsTable || config=cassandra-3.yaml

# For a small heap and few CPUs, use the serial garbage collector and only the
# fast compiler. Do not verify the bytecode of a released server, which saves a
# quarter of the processor time of a start.
exec java -javaagent:"$(ls "$home"/lib/jamm-*.jar)" -cp "/capstan:$home/lib/*" \
	-Xms"$HEAP" -Xmx"$HEAP" -Xss512k -XX:+UseSerialGC -XX:TieredStopAtLevel=1 \
	-XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote -XX:MaxDirectMemorySize=192M -XX:+PerfDisableSharedMem -XX:+ExitOnOutOfMemoryError \
	-Djdk.attach.allowAttachSelf=true -Djava.net.preferIPv4Stack=true -Dfile.encoding=UTF-8 \
	-Dlogback.configurationFile=logback.xml -Dcassandra.config="file:///capstan/$config" \
	-Dcassandra.storagedir="$data" -Dcassandra.logdir=/tmp -Dcassandra-foreground=yes \
	-Dcassandra.jmx.local.port=7199 -Dcom.sun.management.jmxremote.authenticate=false \
	"$@" org.apache.cassandra.service.CassandraDaemon
