about: Valkey with two replicas, and three sentinels for the failover
image: valkey/valkey:9.1
conda: valkey-server=9.1
entrypoint: [sh, -c]
command: ['exec valkey-server - --dir /data $([ ${name} = n1 ] || echo --replicaof n1 6379) </capstan.conf']
data: /data
port: 6379
url: redis://${address}
settings:
  format: valkey
  file: /capstan.conf
  choose: {protected-mode: 'no', appendonly: 'yes', repl-diskless-sync-delay: 0}
  defaults: {protected-mode: 'yes', appendonly: 'no', repl-diskless-sync-delay: 5}
  losses:
    - {when: appendonly=no, except: stop, source: 'Valkey documentation, "Persistence"', condition: 'With appendonly no, a restart loses the writes since the last snapshot.'}
    - {when: [maxmemory!=0, maxmemory-policy=allkeys-*], source: 'Valkey documentation, "Key eviction"', condition: 'A server that reaches maxmemory removes keys, so writes may be lost.'}
  read: CONFIG GET *
ready: PING
leader: ROLE -> =master
promises:
  - {source: 'Valkey documentation, "Replication"', condition: 'Replication is asynchronous, so a failover may lose acknowledged writes.'}
register: {read: 'GET {key}', write: 'SET {key} {value}', cas: 'SET {key} {new} IFEQ {old}'}
set: {add: 'SADD set{run} {element}', read: 'SMEMBERS set{run}'}
counter: {add: 'INCRBY counter{run} {delta}', read: 'GET counter{run}'}
maintenance: {snapshot: BGSAVE SCHEDULE, rewrite-aof: BGREWRITEAOF}
thresholds: {auto-aof-rewrite-min-size: [16kb, 256kb], repl-backlog-size: 16kb, set-max-intset-entries: 8}
variants:
  sentinel:
    nodes: 3
    failover: {time: 2s, setting: down-after-milliseconds, unit: ms}
    roles:
      sentinel:
        entrypoint: [sh, -c]
        command: ['[ -e /data/sentinel.conf ] || echo sentinel resolve-hostnames yes | cat - /capstan.conf >/data/sentinel.conf; exec valkey-server /data/sentinel.conf --sentinel --protected-mode no']
        data: /data
        nodes: 3
        port: 26379
        url: redis://${address}
        settings: {format: sentinel, file: /capstan.conf, choose: {quorum: 2, down-after-milliseconds: 2000, failover-timeout: 5000}, read: SENTINEL MASTER main}
        ready: SENTINEL CKQUORUM main
  single:
    about: one Valkey server
    promises:
      - model: linearizable
        source: 'Valkey documentation, "Transactions" and "Persistence"'
        condition: A server executes commands one after another. A crash may lose the writes of the last second.
        except: [kill, crash, storm, rekill, memory, disk-full, disk-readonly, disk-error]
