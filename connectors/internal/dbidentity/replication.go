package dbidentity

import (
	"slices"
	"strings"
)

// A copy must not replace the tables of the primary whose replica it reads. So a source that is receiving changes and a target
// that is sending them each add lines to their identity, and one equal line shows the link. A restored clone sends no changes.

// These queries each return one text, which is empty or an error unless the server is at that end of a replication.
var (
	PostgreSQLReplicaLinks = []string{postgreSQLStandby, postgreSQLSubscriber, auroraPostgreSQL}
	PostgreSQLPrimaryLinks = []string{postgreSQLPrimary, postgreSQLPublisher, auroraPostgreSQL}
)

const (
	// A subscription names a slot and some publications of its publisher.
	postgreSQLSubscriber = `SELECT COALESCE(string_agg('subscription ' || subslotname || ' ' || name, E'\n'), '')
	FROM pg_catalog.pg_subscription, pg_catalog.unnest(subpublications) name
	WHERE subdbid = (SELECT oid FROM pg_catalog.pg_database WHERE datname = pg_catalog.current_database())`
	postgreSQLPublisher = `SELECT COALESCE(string_agg('subscription ' || slot_name || ' ' || pubname, E'\n'), '')
	FROM pg_catalog.pg_replication_slots, pg_catalog.pg_publication WHERE database = pg_catalog.current_database()`

	// All instances of an Aurora cluster name the same writer.
	auroraPostgreSQL = `SELECT COALESCE(max('aurora ' || server_id || ' ' || pg_catalog.current_database()), '')
	FROM pg_catalog.aurora_replica_status() WHERE session_id = 'MASTER_SESSION_ID'`
	auroraMySQL = "SELECT CONCAT('aurora ', server_id) FROM information_schema.replica_host_status WHERE session_id = 'MASTER_SESSION_ID'"

	postgreSQLStandby = postgreSQLCluster + `pg_catalog.pg_stat_wal_receiver)`
	postgreSQLPrimary = postgreSQLCluster + `pg_catalog.pg_stat_replication JOIN pg_catalog.pg_stat_activity a USING (pid)
	WHERE a.datid IS NULL)`

	postgreSQLCluster = `SELECT COALESCE(max('cluster ' || system_identifier || ' ' || pg_catalog.current_database()), '')
	FROM pg_catalog.pg_control_system() WHERE EXISTS (SELECT FROM `
)

// Query returns the rows of a statement with some columns. It returns none if the server refuses the statement.
type Query func(columns int, statement string) [][]string

// MySQLReplica adds the lines of a source to an identity from [MySQL].
func MySQLReplica(identity string, query Query) string {
	links := slices.Concat(query(1, auroraMySQL)...)
	for _, row := range query(1, "SELECT @@server_uuid") {
		links = append(links, "replica "+row[0])
	}

	// MariaDB has no UUIDs. Its position names the servers whose transactions it has applied, even if it does not connect by GTID.
	if isPositive(query, "Slaves_running") {
		for _, row := range query(1, "SELECT @@gtid_slave_pos") {
			for gtid := range strings.SplitSeq(row[0], ",") {
				if parts := strings.Split(gtid, "-"); len(parts) == 3 {
					links = append(links, "primary "+parts[1])
				}
			}
		}
	}
	return withLinks(identity, links)
}

// MySQLPrimary adds the lines of a target to an identity from [MySQL]. In MySQL, they take the privilege REPLICATION SLAVE.
func MySQLPrimary(identity string, query Query) string {
	const replicaColumns = 5 // the last has the UUID
	links := slices.Concat(query(1, auroraMySQL)...)
	for _, row := range append(query(replicaColumns, "SHOW REPLICAS"), query(replicaColumns, "SHOW SLAVE HOSTS")...) {
		links = append(links, "replica "+row[len(row)-1])
	}

	if isPositive(query, "Slaves_connected") {
		for _, row := range query(1, "SELECT @@server_id") {
			links = append(links, "primary "+row[0])
		}
	}
	return withLinks(identity, links)
}

func isPositive(query Query, counter string) bool {
	rows := query(2, "SHOW GLOBAL STATUS LIKE '"+counter+"'")
	return len(rows) > 0 && rows[0][1] != "0"
}

func withLinks(identity string, links []string) string {
	database := identity[strings.LastIndexByte(identity, ' ')+1:]
	for _, link := range links {
		identity += "\n" + link + " " + database
	}
	return identity
}
