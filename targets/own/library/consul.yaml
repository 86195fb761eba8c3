about: the key-value store of three Consul servers
image: hashicorp/consul:1.21
conda: consul=1.7.3
command: consul agent -server -bootstrap-expect 3 -node ${name} -client 0.0.0.0 -data-dir /consul/data -retry-join n1 -retry-join n2 -retry-join n3 -retry-interval 1s -config-file /capstan.json
data: /consul/data
nodes: 3
port: 8500
settings:
  format: hcl
  file: /capstan.json
  in-image: [/consul/config/*.hcl, /consul/config/*.json, /etc/consul.d/*.hcl]
  choose: {performance.raft_multiplier: 2, disable_update_check: true}
  defaults: {performance.raft_multiplier: 5, disable_update_check: false}
  owned: [server, 'bootstrap*', 'node_*', '*datacenter', data_dir, pid_file, '*_addr', '*_addr_*', 'addresses.*', 'ports.*', 'retry_*', 'start_join*',
    'acl*', 'tls*', '*_file', ca_path, 'verify_*', 'encrypt*', 'auto_encrypt.*', 'auto_config.*', 'log_rotate_*', '*syslog*', 'telemetry.*', 'license*']
  read: GET /v1/agent/self -> DebugConfig
  accepts: '*'
ready: GET /v1/operator/autopilot/health -> Healthy=true
leader: GET /v1/agent/self -> Stats.consul.leader=true
failover: {time: 4s, setting: performance.raft_multiplier, unit: 2s}
levels: {read: [consistent, default, stale]}
promises:
  - {when: {read: consistent}, model: linearizable, source: 'Consul documentation, "Consistency Modes"', condition: The leader asks a quorum whether it still leads before it answers a read.}
  - {model: durable, source: 'Consul documentation, "Consensus Protocol" and "Consistency Modes"', condition: A quorum has stored each acknowledged write. A former leader may answer a default read with old data. Any server may answer a stale read.}
register:
  read: GET /v1/kv/kv/{key}?{read} -> 0.Value|base64
  write: PUT /v1/kv/kv/{key} {value}
  cas:
    - GET /v1/kv/kv/{key}?{read} -> index=0.ModifyIndex now=0.Value|base64
    - '{now} = {old}'
    - PUT /v1/kv/kv/{key}?cas={index} {new}
set:
  add: PUT /v1/kv/set{run}/{element} {element}
  read: GET /v1/kv/set{run}/?recurse&{read} -> [].Value|base64
ok: =true
unmet: =false
maintenance: {backup: GET /v1/snapshot}
thresholds: {raft_snapshot_threshold: [16, 256], raft_snapshot_interval: 1s, raft_trailing_logs: 16}
