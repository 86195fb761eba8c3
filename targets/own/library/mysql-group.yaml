about: MySQL with group replication and one primary
image: mysql:9.6
conda: mysql-server=9.6
entrypoint: [bash, -c]
command:
  - |
    server="mysqld --no-defaults --user=root --datadir=/data/db --innodb-buffer-pool-size=64M --innodb-redo-log-capacity=8M" first=OFF
    echo "SET sql_log_bin = 0; CREATE USER app, repl IDENTIFIED BY 'repl'; GRANT ALL ON \`capstan\_%\`.* TO app; GRANT SELECT ON performance_schema.* TO app; GRANT ALL ON *.* TO repl;" | sed 's/; /;\n/g' >/tmp/users.sql
    echo "CHANGE REPLICATION SOURCE TO source_user = 'repl', source_password = 'repl' FOR CHANNEL 'group_replication_recovery';" >/tmp/start.sql
    [ -e /data/made ] || { rm -rf /data/db; $server --initialize-insecure --init-file=/tmp/users.sql && touch /data/made && [ ${name} = n1 ] && first=ON; }
    until [ $first = ON ] || (: >/dev/tcp/n1/33061 || : >/dev/tcp/n2/33061 || : >/dev/tcp/n3/33061) 2>/dev/null; do sleep 0.5; done
    exec $server --init-file=/tmp/start.sql --read-only=ON --mysqlx=OFF --socket=/tmp/mysql.sock --server-id=1${index} --report-host=${name} --gtid-mode=ON --enforce-gtid-consistency=ON \
      --plugin-load-add=group_replication.so --group-replication-group-name=ca957a00-0000-0000-0000-000000000000 --group-replication-bootstrap-group=$first --group-replication-recovery-get-public-key=ON \
      --group-replication-local-address=${name}:33061 --group-replication-group-seeds=n1:33061,n2:33061,n3:33061 --group-replication-ip-allowlist=0.0.0.0/0,::/0 \
      ${settings}
data: /data
nodes: 3
port: 3306
memory: 1GiB
url: mysql://app@${address}
sql: mysql
settings:
  format: mysql
  choose: {innodb_buffer_pool_size: 64M, innodb_redo_log_capacity: 8M, innodb_lock_wait_timeout: 2, group_replication_member_expel_timeout: 0, group_replication_exit_state_action: OFFLINE_MODE}
  defaults: {innodb_lock_wait_timeout: 50, group_replication_member_expel_timeout: 5}
  owned: [performance_schema]
  levels: {consistency: group_replication_consistency, isolation: transaction_isolation}
  losses:
    - {when: innodb_flush_log_at_trx_commit!=1, except: [kill, crash, storm, rekill, memory, disk-full, disk-readonly, disk-error], source: 'MySQL Reference Manual, "innodb_flush_log_at_trx_commit"', condition: A crash may lose commits that were not flushed.}
    - {when: sync_binlog!=1, except: crash, source: 'MySQL Reference Manual, "sync_binlog"', condition: A crash of the operating system may lose commits that the binary log has not synced.}
  read: SELECT concat(variable_name, '=', variable_value) FROM performance_schema.global_variables
ready: SELECT member_state FROM performance_schema.replication_group_members WHERE member_id = @@server_uuid -> =ONLINE
leader: SELECT member_role FROM performance_schema.replication_group_members WHERE member_id = @@server_uuid -> =PRIMARY
failover: 6s
operator:
  after: any
  because: 'A group without a majority blocks, and an expelled member tries to rejoin only every five minutes (MySQL Reference Manual, "Restarting a Group" and "Auto-Rejoin").'
levels: {consistency: [BEFORE_ON_PRIMARY_FAILOVER, EVENTUAL, BEFORE, AFTER, BEFORE_AND_AFTER], isolation: [repeatable-read, read-committed, serializable]}
promises:
  - when: {workload: append, append: [rows, rmw], isolation: [repeatable-read, read-committed]}
    source: &levels 'MySQL Reference Manual, "Transaction Isolation Levels"'
    condition: An update that depends on an earlier read of its transaction may be lost.
  - model: durable
    source: &waits 'MySQL Reference Manual, "Group Replication" and "Configuring Transaction Consistency Guarantees"'
    condition: 'A majority has each acknowledged transaction, at first only in memory. A member may answer before it has applied what others have committed.'
    except: &deaths
      - {faults: &deadly [kill, crash, storm, rekill, memory, disk-full, disk-readonly, disk-error], nodes: majority}
      - {faults: *deadly, with: any}
    also:
      - {when: {consistency: [BEFORE, BEFORE_AND_AFTER], read: primary}, model: linearizable, source: *waits, condition: 'A transaction waits until its member has applied all earlier ones, so it reads the latest value.'}
      - {model: read-committed, source: *levels, except: *deaths, condition: 'Nobody reads what is not committed. A majority has each commit, at first only in memory.'}
maintenance:
  optimize: {on: leader, request: 'OPTIMIZE TABLE capstan_{run}.registers, capstan_{run}.lists'}
thresholds: {max_binlog_size: [4096, 65536], binlog_cache_size: 4096}
