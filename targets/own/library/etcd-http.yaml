about: etcd through its gateway for HTTP
conda: etcd=3.4
command: >
  etcd --name ${name} --data-dir /data/etcd --initial-cluster n1=http://n1:2380,n2=http://n2:2380,n3=http://n3:2380
  --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://${address}
  --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://${name}:2380 ${settings}
data: /data
nodes: 3
port: 2379
settings:
  format: etcd
  losses: [{when: unsafe-no-fsync=true, except: [kill, crash, storm, rekill, memory, disk-full, disk-readonly, disk-error], source: 'etcd documentation, "Configuration options"', condition: 'Without fsync, a crash may lose data.'}]
ready: GET /health -> health=true
levels: {serializable: ["false", "true"]}
promises:
  - {when: {serializable: "false"}, model: linearizable, source: 'etcd documentation, "etcd API guarantees"', condition: All calls of the KV API take effect one after another in real-time order.}
  - {model: durable, source: 'etcd documentation, "etcd API guarantees"', condition: Every completed operation is durable. A serializable read may be stale.}
register:
  read: 'POST /v3/kv/range {"key": {key|base64}, "serializable": {serializable|raw}} -> kvs.0.value?|base64'
  write: 'POST /v3/kv/put {"key": {key|base64}, "value": {value|base64}}'
  cas: >
    POST /v3/kv/txn {"compare": [{"key": {key|base64}, "target": "VALUE", "value": {old|base64}}],
    "success": [{"requestPut": {"key": {key|base64}, "value": {new|base64}}}]}
set: # the range from "0" to ":" has all keys that begin with a digit
  add: 'POST /v3/kv/put {"key": {element|base64}}'
  read: 'POST /v3/kv/range {"key": "MA==", "range_end": "Og==", "keys_only": true, "serializable": {serializable|raw}} -> kvs[].key?|base64'
unmet: "!succeeded"
maintenance:
  compact: ['POST /v3/kv/range {"key": "MA=="} -> revision=header.revision', 'POST /v3/kv/compaction {"revision": {revision}, "physical": true}']
  defragment: POST /v3/maintenance/defragment {}
thresholds: {snapshot-count: [10, 100]}
