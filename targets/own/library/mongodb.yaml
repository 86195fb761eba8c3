about: a replica set of MongoDB
image: mongo:8.0
conda: mongodb=8.0
command: mongod --replSet rs --bind_ip_all --dbpath /data/db --config /capstan.yaml
env: &env {GLIBC_TUNABLES: glibc.pthread.rseq=1} # with the value of the official image, the server refuses new kernels
data: /data/db
nodes: 3
port: 27017
memory: 1GiB
url: mongodb://${address}/app
settings: # of mongod.conf, and those of the replica set below settings
  format: yaml
  file: /capstan.yaml
  in-setup: settings
  in-image: [/etc/mongod.conf, /etc/mongo/mongod.conf]
  choose: {storage.wiredTiger.engineConfig.cacheSizeGB: 0.25, settings.electionTimeoutMillis: 3000, settings.catchUpTimeoutMillis: 1000,
    setParameter.transactionLifetimeLimitSeconds: 5} # a client that has lost its connection blocks its keys for so long
  defaults: {settings.electionTimeoutMillis: 10000, settings.catchUpTimeoutMillis: -1, setParameter.transactionLifetimeLimitSeconds: 60}
  sizes: &sizes {storage.wiredTiger.engineConfig.cacheSizeGB: GB}
  owned: &owned [net.port, 'net.bindIp*', net.ipv6, 'net.unixDomainSocket.*', 'net.tls.*', 'net.ssl.*', 'security.*', storage.dbPath, systemLog.destination,
    systemLog.path, 'systemLog.log*', 'processManagement.*', 'replication.replSet*', 'sharding.*', 'auditLog.*', setParameter.authenticationMechanisms]
  read: [&options '{"getCmdLineOpts": 1, "$db": "admin"} -> parsed', '{"replSetGetConfig": 1, "$db": "admin"} -> config']
ready: '{"isMaster": 1}'
setup:
  - '{"replSetInitiate": {"_id": "rs", "settings": {settings}, "members": [{"_id": 1, "host": "n1"}, {"_id": 2, "host": "n2"}, {"_id": 3, "host": "n3"}]}}'
  - '{"update": "transactions", "updates": [{"q": {"_id": "ready"}, "u": {}, "upsert": true}]}'
  - '{"update": "kv", "updates": [{"q": {"_id": "ready"}, "u": {}, "upsert": true}], "writeConcern": {"w": 3}}'
leader: '{"isMaster": 1} -> ismaster=true'
failover: {time: 3s, setting: settings.electionTimeoutMillis, unit: ms}
levels: {write: [majority, "1"], read: [linearizable, majority, local]}
transactions: transactions
promises:
  - when: {workload: &transactional [append, wr, bank, monotonic, long-fork], transaction-write: majority, transaction-read: snapshot}
    model: snapshot-isolation
    source: &concerns 'MongoDB manual, "Transactions", "Read Concern/Write Concern/Read Preference"'
    condition: A transaction that commits with a majority has read one snapshot of data that a majority has, also across shards.
  - when: {workload: *transactional, transaction-write: majority, transaction-read: majority}
    model: read-committed
    source: *concerns
    condition: A transaction that commits with a majority has read data that a majority has. Across shards, that need not be one snapshot.
  - {when: {workload: *transactional, transaction-write: majority}, model: read-uncommitted, source: *concerns, condition: 'A transaction writes all or nothing, but what it reads may be rolled back.'}
  - {when: {workload: *transactional}, source: *concerns, condition: A failover may roll back a commit that only the primary has acknowledged.}
  - {when: {write: majority, read: linearizable, workload: register}, model: linearizable, source: 'MongoDB manual, "Read Concern linearizable"', condition: This holds only for reads of a single document.}
  - {when: {write: majority}, model: durable, source: 'MongoDB manual, "Rollbacks During Replica Set Failover"', condition: A write that a majority has acknowledged is not rolled back.}
  - {source: 'MongoDB manual, "Rollbacks During Replica Set Failover"', condition: A failover may roll back writes that only the primary has acknowledged.}
register:
  read: '{"find": "kv", "filter": {"_id": {key}}, "readConcern": {"level": {read}}, "$readPreference": {"mode": "nearest"}} -> cursor.firstBatch.0.v'
  write: '{"update": "kv", "updates": [{"q": {"_id": {key}}, "u": {"v": {value}}, "upsert": true}], "writeConcern": {"w": {write}}}'
  cas: # an update that matches nothing is no linearizable read
    - '{"find": "kv", "filter": {"_id": {key}}, "readConcern": {"level": {read}}} -> now=cursor.firstBatch.0.v'
    - '{now} = {old}'
    - '{"update": "kv", "updates": [{"q": {"_id": {key}, "v": {old}}, "u": {"v": {new}}}], "writeConcern": {"w": {write}}}'
set:
  add: '{"insert": "elements{run}", "documents": [{"v": {element}}], "writeConcern": {"w": {write}}}'
  read: '{"find": "elements{run}", "projection": {"_id": 0}, "readConcern": {"level": {read}}, "$readPreference": {"mode": "nearest"}} -> cursor.firstBatch[].v'
unmet: [n=0, codeName=AlreadyInitialized]
fail: [code=10107, code=13435, code=13436] # the node is not the primary
maintenance:
  compact: &compact ['{"compact": "kv", "force": true}', '{"compact": "transactions", "force": true}']
  fsync: &fsync '{"fsync": 1, "$db": "admin"}'
  index:
    on: leader
    request: &index ['{"createIndexes": "transactions", "indexes": [{"key": {"value": 1}, "name": "v"}]}', '{"dropIndexes": "transactions", "index": "v"}']
  step-down: {on: leader, request: '{"replSetStepDown": 2, "secondaryCatchUpPeriodSecs": 1}'}
thresholds: {storage.syncPeriodSecs: 1, storage.journal.commitIntervalMs: 1, setParameter.replBatchLimitOperations: [1, 10]}
variants:
  '': {}
  sharded:
    about: MongoDB with a router, a config server, and two shards of one server each, over which the keys are spread
    command: mongos --configdb config1/config1:27017 --bind_ip_all --config /capstan.yaml
    nodes: 1
    settings: {in-setup: null, in-image: null, choose: null, defaults: null, sizes: null, read: *options}
    leader: null
    failover: null
    roles:
      config:
        env: *env
        command: mongod --configsvr --replSet ${name} --port 27017 --bind_ip_all --dbpath /data/db --config /capstan.yaml
        data: /data/db
        port: 27017
        memory: 1GiB
        url: mongodb://${address}/app
        settings: {format: yaml, file: /capstan.yaml, sizes: *sizes, owned: *owned, read: *options, choose: {storage.wiredTiger.engineConfig.cacheSizeGB: 0.25}}
        setup: '{"replSetInitiate": {"_id": {node}, "configsvr": true, "members": [{"_id": 1, "host": {node}}]}}'
        ready: '{"isMaster": 1}'
        unmet: codeName=AlreadyInitialized
      shard:
        env: *env
        command: mongod --shardsvr --replSet ${name} --port 27017 --bind_ip_all --dbpath /data/db --config /capstan.yaml
        data: /data/db
        nodes: 2
        port: 27017
        memory: 1GiB
        url: mongodb://${address}/app
        settings: {format: yaml, file: /capstan.yaml, sizes: *sizes, owned: *owned, read: *options,
          choose: {storage.wiredTiger.engineConfig.cacheSizeGB: 0.25, setParameter.transactionLifetimeLimitSeconds: 5}}
        setup-each: '{"replSetInitiate": {"_id": {node}, "members": [{"_id": 1, "host": {node}}]}}'
        ready: '{"isMaster": 1}'
        unmet: codeName=AlreadyInitialized
        maintenance: {compact: *compact, fsync: *fsync}
    setup:
      - '{"addShard": "shard1/shard1:27017", "$db": "admin"}'
      - '{"addShard": "shard2/shard2:27017", "$db": "admin"}'
      - '{"enableSharding": "app", "$db": "admin"}'
      - '{"shardCollection": "app.kv", "key": {"_id": "hashed"}, "$db": "admin"}'
      - '{"shardCollection": "app.transactions", "key": {"_id": "hashed"}, "$db": "admin"}'
    maintenance:
      compact: null
      fsync: null
      step-down: null
      index: *index
      move-chunks: # the hashes of 3 and 0 are in different halves, so both shards keep chunks
        - '{"moveChunk": "app.transactions", "find": {"_id": 3}, "to": "shard2", "_waitForDelete": true, "$db": "admin"}'
        - '{"moveChunk": "app.transactions", "find": {"_id": 3}, "to": "shard1", "_waitForDelete": true, "$db": "admin"}'
        - '{"moveChunk": "app.transactions", "find": {"_id": 0}, "to": "shard1", "_waitForDelete": true, "$db": "admin"}'
        - '{"moveChunk": "app.transactions", "find": {"_id": 0}, "to": "shard2", "_waitForDelete": true, "$db": "admin"}'
    thresholds:
      storage.syncPeriodSecs: null
      storage.journal.commitIntervalMs: null
      setParameter.replBatchLimitOperations: null
      shard.storage.syncPeriodSecs: 1
      shard.setParameter.internalQueryExecYieldIterations: 1
