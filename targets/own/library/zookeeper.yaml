about: an ensemble of three ZooKeeper servers
image: zookeeper:3.8
maven: [org.apache.zookeeper:zookeeper:3.8.4, io.dropwizard.metrics:metrics-core:4.1.12.1, org.xerial.snappy:snappy-java:1.1.10.5, commons-cli:commons-cli:1.5.0,
  org.slf4j:slf4j-api:1.7.36, org.slf4j:slf4j-simple:1.7.36]
entrypoint: [sh, -c]
command:
  - |
    printf '%s\n' dataDir=/data clientPort=2181 admin.enableServer=false 4lw.commands.whitelist=srvr,conf server.1=n1:2888:3888 server.2=n2:2888:3888 server.3=n3:2888:3888 | cat /capstan.cfg - >/tmp/zoo.cfg
    echo $((${index} + 1)) >/data/myid
    echo '<configuration><appender name="out" class="ch.qos.logback.core.ConsoleAppender"><encoder><pattern>%level %logger{0} %msg%n</pattern></encoder></appender>
      <root level="INFO"><appender-ref ref="out"/></root></configuration>' >/tmp/logback.xml
    exec java -Dlogback.configurationFile=/tmp/logback.xml -Xmx200m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp "$(ls lib/slf4j-simple* /usr/share/java/*.jar 2>/dev/null | grep -E 'zookeeper|netty-|metrics-core|snappy|slf4j-(api|simple)' | tr '\n' :)lib/*" org.apache.zookeeper.server.quorum.QuorumPeerMain /tmp/zoo.cfg
data: /data
nodes: 3
port: 2181
memory: 512MiB
url: zookeeper://${address}
settings: # ZooKeeper takes any name, and reports only a few
  format: properties
  file: /capstan.cfg
  in-image: [$ZOO_CONF_DIR/zoo.cfg, /etc/zookeeper/conf/zoo.cfg]
  choose: {tickTime: 500, initLimit: 40, syncLimit: 8, maxClientCnxns: 0}
  defaults: {tickTime: 3000, maxClientCnxns: 60}
  owned: ['*Dir', '*Port', '*PortAddress', 'server.*', 'group.*', 'weight.*', peerType, dynamicConfigFile, 'admin.*', '4lw.*', 'ssl*', '*Sasl*', 'authProvider.*',
    'quorum.auth.*', 'kerberos.*', 'metricsProvider.*', serverCnxnFactory, quorumListenOnAllIPs]
  losses: [{when: forceSync=no, except: crash, source: 'ZooKeeper Administrator''s Guide, "Unsafe Options"', condition: 'With forceSync=no, a crash of the operating system may lose updates.'}]
  read: conf
  accepts: [forceSync, syncEnabled, 'snap*', 'autopurge.*', preAllocSize, globalOutstandingLimit, leaderServes, cnxTimeout, connectToLearnerMasterLimit,
    standaloneEnabled, reconfigEnabled, tcpKeepAlive, skipACL, maxCnxns, 'localSessions*', 'fsync.*', 'commit*', 'flushDelay', maxBatchSize, 'digest.*', 'audit.*']
leader: srvr -> Mode=leader
failover: {time: 4s, setting: tickTime, unit: 8ms}
setup: create /set{run}
levels: {read: [local, sync]}
promises:
  - model: sequential
    source: 'ZooKeeper Internals, "Consistency Guarantees"'
    condition: 'Writes are linearizable. A read may be stale; after a sync, only if two servers believe that they lead.'
    also: [{model: durable, source: 'ZooKeeper Programmer''s Guide, "Consistency Guarantees"', condition: An update persists until a client overwrites it.}]
register:
  read: get /{key} -> data
  write: put /{key} {value}
  cas: ['sync /', 'get /{key} -> now=data version=version', '{now} = {old}', 'set /{key} {new} {version}']
set:
  add: create /set{run}/{element}
  read: ls /set{run} -> children
variants:
  read=sync: {register: {read: ['sync /', 'get /{key} -> data']}, set: {read: ['sync /', 'ls /set{run} -> children']}}
maintenance:
  purge:
    command:
      - sh
      - -c
      - |
        before=$(ls /data/version-2)
        java -Xmx64m -XX:TieredStopAtLevel=1 -cp "lib/*:$(ls /usr/share/java/*.jar 2>/dev/null | grep -E 'zookeeper|metrics-core|snappy|slf4j-(api|simple)' | tr '\n' :)" org.apache.zookeeper.server.PurgeTxnLog /data -n 3 >/tmp/purge.log 2>&1 || { tail -3 /tmp/purge.log; exit 1; }
        gone=$(echo "$before" | grep -cvxF "$(ls /data/version-2)") || { echo 'nothing to do: the server has at most three snapshots'; exit 1; }
        echo "old snapshots and logs removed: $gone"
thresholds: {snapCount: [20, 200], commitLogCount: 10, preAllocSize: 64}
