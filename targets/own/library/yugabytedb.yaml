about: three nodes of YugabyteDB; this file has never been run
image: yugabytedb/yugabyte:2024.2.2.1-b6
entrypoint: [bash, -c]
command:
  - |
    [ ${name} = n1 ] || until (: >/dev/tcp/n$((${index}))/5433) 2>/dev/null; do sleep 1; done
    rm -rf /tmp/.yb* # the locks of a server that was killed
    exec bin/yugabyted start --background=false --ui=false --callhome=false --base_dir=/data --tserver_flags=flagfile=/capstan.flags --advertise_address=${name} $([ ${name} = n1 ] || echo --join=n1)
data: /data
nodes: 3
port: 5433
memory: 2GiB
url: postgres://yugabyte@${address}/yugabyte
sql: postgres
settings: # flags of the tablet servers
  format: flags
  file: /capstan.flags
  owned: ['*_addrs', '*_address*', '*_port', '*_dir', '*_dirs', 'placement_*', 'use_*_encryption', '*_auth*', 'ysql_hba_*']
  sizes: {memory_limit_hard_bytes: B}
  port: 9000
  read: GET /api/v1/varz -> flags
ready: SELECT count(*) FROM yb_servers() -> =3
levels: {isolation: [serializable, repeatable-read]}
promises:
  - model: durable
    source: 'YugabyteDB documentation, "Design goals"'
    condition: A majority has each acknowledged write.
    except: [{faults: crash, nodes: majority}, {faults: crash, with: any}] # the log is synced once a second
    also:
      - {when: {workload: [register, counter]}, model: linearizable, except: &clocks [clock, jump, strobe, drift, {faults: crash, nodes: majority}, {faults: crash, with: any}], source: 'YugabyteDB documentation, "Design goals"', condition: This holds for single rows while the skew of the clocks is bounded.}
      - {when: {isolation: serializable}, model: serializable, except: *clocks, source: &levels 'YugabyteDB documentation, "Transaction isolation levels"', condition: Transactions take effect as if one after another.}
      - {when: {isolation: repeatable-read}, model: snapshot-isolation, except: *clocks, source: *levels, condition: Repeatable read is snapshot isolation.}
