package dbidentity

import "strings"

// A copy must not replace the tables of the primary whose replica it reads. So a source that is receiving changes and a target
// that is sending them each add lines to their identity, and one equal line shows the link. A restored clone sends no changes.

// These return one text, which is empty unless the server is at that end of a physical replication.
const (
	PostgreSQLStandby = postgreSQLCluster + `pg_catalog.pg_stat_wal_receiver)`
	PostgreSQLPrimary = postgreSQLCluster + `pg_catalog.pg_stat_replication JOIN pg_catalog.pg_stat_activity a USING (pid)
	WHERE a.datid IS NULL)`

	postgreSQLCluster = `SELECT COALESCE(max('cluster ' || system_identifier || ' ' || pg_catalog.current_database()), '')
	FROM pg_catalog.pg_control_system() WHERE EXISTS (SELECT FROM `
)

// Query returns the rows of a statement with some columns. It returns none if the server refuses the statement.
type Query func(columns int, statement string) [][]string

// MySQLReplica adds the lines of a source to an identity from [MySQL].
func MySQLReplica(identity string, query Query) string {
	var links []string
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
	var links []string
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
