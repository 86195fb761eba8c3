about: a cluster of CouchDB with three copies of each document
image: couchdb:3.3
conda: couchdb=3.3
command:
  - sh
  - -c
  - |
    home=$(ls -d /opt/couchdb /opt/conda/lib/couchdb 2>/dev/null)
    printf '%s\n' '[couchdb]' database_dir=/data view_index_dir=/data '[chttpd]' bind_address=0.0.0.0 '[admins]' admin=secret '[log]' writer=stderr >/tmp/local.ini
    echo "-sname couchdb@${name} -setcookie capstan -kernel net_ticktime 8 +Bd -noinput +sbwt none +S 2" >/tmp/vm.args
    HOME=/tmp COUCHDB_ARGS_FILE=/tmp/vm.args exec "$home/bin/couchdb" -couch_ini "$home/etc/default.ini" /capstan.ini /tmp/local.ini
data: /data
nodes: 3
port: 5984
memory: 512MiB
headers: {Authorization: Basic YWRtaW46c2VjcmV0} # admin:secret
settings: # CouchDB takes any name
  format: ini
  file: /capstan.ini
  in-image: [/opt/couchdb/etc/local.d/*.ini, /opt/couchdb/etc/local.ini]
  choose: {log.level: warning}
  owned: ['couchdb.*_dir', couchdb.uuid, couchdb.single_node, '*.bind_address', '*.port', 'admins.*', 'ssl.*', '*_auth.*', 'jwt_*', log.writer, log.file,
    '*.require_valid_user*', '*.authentication_handlers', cluster.n, cluster.q, cluster.seedlist, cluster.placement]
  read: GET /_node/_local/_config
ready: GET /_up
setup:
  - PUT /_node/couchdb@n1/_nodes/couchdb@n2 {}
  - PUT /_node/couchdb@n1/_nodes/couchdb@n3 {}
  - GET /_membership -> all_nodes.2
  - PUT /_users
  - PUT /kv?n=3&q=1
levels: {r: ["2", "1", "3"]}
promises:
  - {when: {workload: set}, model: durable, except: any, source: 'CouchDB documentation, "Eventual Consistency"', condition: 'Each element is a document of its own, and the copies converge. After a fault, reads may miss it until they have.'}
  - {source: 'CouchDB documentation, "Replication and conflict model"', condition: 'Each node answers even without the others. Of conflicting revisions, reads return only the winner, so the others seem lost.'}
register:
  read: GET /kv/{key}?r={r} -> value
  write: ['GET /kv/{key}?r={r} -> rev=_rev', 'PUT /kv/{key}{?rev} {"value": {value}}']
  cas: ['GET /kv/{key}?r={r} -> rev=_rev now=value', '{now} = {old}', 'PUT /kv/{key}{?rev} {"value": {new}}']
set:
  add: PUT /kv/{element} {}
  read: GET /kv/_all_docs -> rows[].id
unmet: error=file_exists
maintenance: {compact: 'POST /kv/_compact {}', sync-shards: 'POST /kv/_sync_shards {}'}
thresholds: {couchdb.btree_chunk_size: 256}
