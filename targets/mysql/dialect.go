package mysql

import (
	"fmt"

	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/targets/internal/packaged"
)

// These are the names of the servers.
const (
	mariaDB = "mariadb"
	mySQL   = "mysql"
)

// dialect contains the differences between MariaDB and MySQL.
type dialect struct {
	image docker.Image
	// tuning has the settings that capstan chooses only for this server, and replicationTuning those for replicas.
	tuning, replicationTuning []string
	// replication lists the options of every node in a replicated topology,
	// and `semi` those for semi-synchronous replication.
	replication, semi []string
	semiPrimaryArg    string
	semiPrimary       string // the variable that makes a primary wait for its replicas
	// The statements in `follow` make a node replicate from a primary, starting
	// after the data that the node has. The statements in `forget` end the
	// node's role as a replica. The query in `status` returns the state of
	// replication. Its columns `io` and `sql` show whether the replica receives
	// data, and whether it applies this data.
	follow  func(primary string) []string
	forget  []string
	status  string
	io, sql string
	// The statement in `stopReceiving` makes a replica stop receiving data. The
	// replica still applies the data that it has received.
	stopReceiving string
	// The query in `position` returns the position of a server's data. The
	// query from `caughtUp` waits until a server has reached a position, and
	// then returns 0.
	position string
	caughtUp func(position string, seconds float64) string
}

// dialectOf returns the dialect for a server's name. An empty name means
// MariaDB.
func dialectOf(server string) dialect {
	if server == mySQL {
		return ofMySQL()
	}
	return ofMariaDB()
}

func ofMariaDB() dialect {
	return dialect{
		image: docker.Image{
			Ref: "mariadb:11.8", Variable: "CAPSTAN_MARIADB_IMAGE", Name: "capstan-mariadb", Files: imageFolder(), Version: "11.8",
		},
		tuning:            []string{"innodb_log_file_size=32M"},
		replicationTuning: []string{"sync_binlog=1", "gtid_strict_mode=1", "slave_net_timeout=4"},
		replication:       []string{"--log-bin=binlog", "--log-slave-updates=1", "--relay-log=relay"},
		semi:              []string{"--rpl-semi-sync-slave-enabled=1"},
		semiPrimaryArg:    "--rpl-semi-sync-master-enabled=1",
		semiPrimary:       "rpl_semi_sync_master_enabled",
		follow: func(primary string) []string {
			return []string{
				// The server's own log contains everything that the server has
				// replicated. Replication continues after the end of this log.
				"SET GLOBAL gtid_slave_pos = @@gtid_binlog_pos",
				fmt.Sprintf(`CHANGE MASTER TO master_host = '%s', master_port = %d, master_user = 'capstan', master_ssl = 0,
					master_use_gtid = slave_pos, master_connect_retry = 1, master_heartbeat_period = 1`, primary, port),
				"START SLAVE",
			}
		},
		forget: []string{"STOP SLAVE", "RESET SLAVE ALL"},
		status: "SHOW SLAVE STATUS", io: "Slave_IO_Running", sql: "Slave_SQL_Running",
		stopReceiving: "STOP SLAVE IO_THREAD",
		position:      "SELECT @@gtid_binlog_pos",
		caughtUp: func(position string, seconds float64) string {
			return fmt.Sprintf("SELECT MASTER_GTID_WAIT('%s', %g)", position, seconds)
		},
	}
}

func ofMySQL() dialect {
	return dialect{
		image: packaged.Conda(docker.Image{Ref: "mysql:8.4", Variable: "CAPSTAN_MYSQL_IMAGE"}, "mysql-server", "8.4",
			"RUN useradd --system --home-dir /var/lib/mysql --create-home mysql"),
		replicationTuning: []string{"sync_binlog=1", "replica_net_timeout=4"},
		replication: []string{"--log-bin=binlog", "--log-replica-updates=1", "--gtid-mode=ON",
			"--enforce-gtid-consistency=ON", "--relay-log=relay"},
		semi:           []string{"--plugin-load-add=semisync_source.so", "--plugin-load-add=semisync_replica.so", "--rpl-semi-sync-replica-enabled=1"},
		semiPrimaryArg: "--rpl-semi-sync-source-enabled=1",
		semiPrimary:    "rpl_semi_sync_source_enabled",
		follow: func(primary string) []string {
			return []string{
				fmt.Sprintf(`CHANGE REPLICATION SOURCE TO source_host = '%s', source_port = %d, source_user = 'capstan',
					source_auto_position = 1, source_connect_retry = 1, source_heartbeat_period = 1, get_source_public_key = 1`, primary, port),
				"START REPLICA",
			}
		},
		forget: []string{"STOP REPLICA", "RESET REPLICA ALL"},
		status: "SHOW REPLICA STATUS", io: "Replica_IO_Running", sql: "Replica_SQL_Running",
		stopReceiving: "STOP REPLICA IO_THREAD",
		position:      "SELECT @@global.gtid_executed",
		caughtUp: func(position string, seconds float64) string {
			return fmt.Sprintf("SELECT WAIT_FOR_EXECUTED_GTID_SET('%s', %g)", position, seconds)
		},
	}
}
