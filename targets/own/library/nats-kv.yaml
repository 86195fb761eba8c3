about: the key-value store of three NATS servers
image: nats:2.15
go: github.com/nats-io/nats-server/v2@v2.15.3
entrypoint: nats-server
command: -c /capstan.conf -n ${name} -js -sd /data -cluster_name kv -cluster nats://0.0.0.0:6222 -routes nats://n1:6222,nats://n2:6222,nats://n3:6222
data: /data
nodes: 3
port: 4222
url: nats://${address}
settings: {format: nats, file: /capstan.conf, port: 8222, read: GET /varz}
ready: $JS.API.INFO
setup: '$JS.API.STREAM.CREATE.KV_kv {"name": "KV_kv", "subjects": ["$KV.kv.>"], "num_replicas": 3, "max_msgs_per_subject": 1, "discard": "new", "allow_direct": true}'
leader: $JS.API.STREAM.INFO.KV_kv -> cluster.leader
failover: 9s
levels: {read: [direct, leader]}
promises:
  - when: {read: direct}
    model: [monotonic-reads, monotonic-writes]
    source: 'NATS documentation, "Key/Value Store"'
    condition: 'Reads and writes are monotonic. A follower may answer a read, so a client may not see its own write.'
    except: crash
    also: &durable
      - model: durable
        source: 'NATS documentation, "JetStream", "Syncing data to disk"'
        condition: 'A quorum has each acknowledged write. It may be lost if the operating systems of a quorum fail, or one during another fault.'
        except: [{faults: crash, nodes: majority}, {faults: crash, with: any}]
  - model: [monotonic-reads, monotonic-writes]
    source: 'NATS documentation, "Key/Value Store"'
    condition: 'Reads and writes are monotonic. Reads from the leader are more consistent, but are not promised to be fresh.'
    except: crash
    also: *durable
register:
  read: $JS.API.DIRECT.GET.KV_kv.$KV.kv.{key}
  write: $KV.kv.{key} {value}
  cas:
    - '$JS.API.STREAM.MSG.GET.KV_kv {"last_by_subj": "$KV.kv.{key}"} -> seq=message.seq now=message.data|base64'
    - '{now} = {old}'
    - $KV.kv.{key} Nats-Expected-Last-Subject-Sequence:{seq} {new}
unmet: [error.err_code=10071, error.err_code=10164] # the key has another sequence number
maintenance: {step-down: $JS.API.STREAM.LEADER.STEPDOWN.KV_kv}
thresholds: {jetstream.max_outstanding_catchup: [4KB, 64KB]}
variants:
  read=leader: {register: {read: '$JS.API.STREAM.MSG.GET.KV_kv {"last_by_subj": "$KV.kv.{key}"} -> message.data|base64'}}
