package source

import (
	"fmt"
	"strings"
	"time"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// Statements have their bounds as literals, since a user's query may contain anything that looks like a parameter.

// setupStatements returns what is run at the beginning of a session. For PostgreSQL, see beginStatements.
func setupStatements(d sqldb.Dialect, isolation string) (statements []string) {
	var setIsolation string
	switch d {
	case sqldb.MySQL, sqldb.MariaDB:
		// The server must wait for a slow reader. It must not use an old snapshot or an old AUTO_INCREMENT.
		statements = []string{
			"SET net_write_timeout = 3600, autocommit = 1 /*!80003 , information_schema_stats_expiry = 0 */",
		}
		setIsolation = "SET SESSION TRANSACTION ISOLATION LEVEL "
	case sqldb.SQLServer:
		setIsolation = "SET TRANSACTION ISOLATION LEVEL "
	}

	if setIsolation == "" || isolation == "DEFAULT" {
		return statements
	}
	return append(statements, setIsolation+isolationLevel(isolation))
}

// beginStatements returns what is run before each query of PostgreSQL. Its settings end with its transaction, since a
// pooler may hand the session to another client then.
func beginStatements(isolation string) []string {
	begin := "BEGIN"
	if isolation != "DEFAULT" {
		begin += " ISOLATION LEVEL " + isolationLevel(isolation)
	}
	return []string{begin, `SELECT set_config('bytea_output', 'hex', true), set_config('extra_float_digits', '3', true),
	set_config('intervalstyle', 'postgres', true)`}
}

// isolationLevel returns the words of SQL for a value of transaction.isolation.mode.
func isolationLevel(mode string) string {
	return strings.ReplaceAll(strings.TrimPrefix(mode, "SQL_SERVER_"), "_", " ")
}

// listStatement returns a query for the catalog, the schema, the name and the kind of all tables but the system's.
func listStatement(d sqldb.Dialect) string {
	switch d {
	case sqldb.PostgreSQL:
		return `SELECT '', n.nspname, c.relname, CASE c.relkind WHEN 'r' THEN 'TABLE' WHEN 'p' THEN 'PARTITIONED TABLE'
	WHEN 'v' THEN 'VIEW' WHEN 'm' THEN 'MATERIALIZED VIEW' ELSE 'FOREIGN TABLE' END
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE c.relkind IN ('r', 'p', 'v', 'm', 'f') AND n.nspname !~ '^pg_' AND n.nspname <> 'information_schema'`
	case sqldb.MySQL, sqldb.MariaDB:
		return `SELECT table_schema, '', table_name,
	CASE WHEN table_type IN ('BASE TABLE', 'SYSTEM VERSIONED') THEN 'TABLE' ELSE table_type END
FROM information_schema.tables WHERE table_schema NOT IN ('information_schema', 'mysql', 'performance_schema', 'sys')`
	case sqldb.SQLite:
		return `SELECT '', '', name, upper(type) FROM sqlite_schema
WHERE type IN ('table', 'view') AND name NOT GLOB 'sqlite_*'`
	case sqldb.SQLServer:
		return `SELECT DB_NAME(), SCHEMA_NAME(schema_id), name, IIF(type = 'V', 'VIEW', 'TABLE') FROM sys.objects
WHERE type IN ('U', 'V') AND is_ms_shipped = 0`
	}
	return `SELECT NULL, owner, object_name, object_type FROM all_objects
WHERE object_type IN ('TABLE', 'VIEW') AND oracle_maintained = 'N' AND object_name NOT LIKE 'BIN$%'`
}

// clockStatement returns a query for the database's time, in UTC.
func clockStatement(d sqldb.Dialect) string {
	switch d {
	case sqldb.PostgreSQL:
		return "SELECT statement_timestamp()"
	case sqldb.MySQL, sqldb.MariaDB:
		return "SELECT UTC_TIMESTAMP(6)"
	case sqldb.SQLite:
		return "SELECT strftime('%Y-%m-%d %H:%M:%f', 'now')"
	case sqldb.SQLServer:
		return "SELECT SYSUTCDATETIME()"
	}
	return "SELECT SYS_EXTRACT_UTC(SYSTIMESTAMP) FROM dual"
}

// oldestStatement returns a query for the start, in UTC, and the session of the oldest transaction that may still
// commit rows. In MySQL it finds only running statements, and listInnoDBWriters finds the rest. It returns "" if the
// database can't tell.
func oldestStatement(d sqldb.Dialect) string {
	switch d {
	case sqldb.PostgreSQL:
		// now() is the start of a transaction, so one that has not written yet counts, too. But not for long: it may be
		// a backup that takes hours.
		return `SELECT xact_start, pid FROM pg_stat_activity
WHERE ` + otherSessions + ` AND xact_start IS NOT NULL
	AND (backend_xid IS NOT NULL
		OR xact_start > statement_timestamp() - interval '30 seconds' AND query NOT LIKE '` + marker + `%')
ORDER BY 1 LIMIT 1`
	case sqldb.MySQL, sqldb.MariaDB:
		// A statement has its time from its start, but may compute or wait for long before InnoDB sees it write. Its
		// text does not tell whether it will: while an INSERT is in a trigger, the list may show a SELECT.
		return `SELECT UTC_TIMESTAMP() - INTERVAL (time + 1) SECOND, id FROM information_schema.processlist
WHERE info IS NOT NULL AND info NOT LIKE '` + marker + `%'
ORDER BY 1 LIMIT 1`
	}
	return ""
}

// untrackedStatement asks PostgreSQL for the sessions with track_activities=off, which oldestStatement does not see.
// Each row has the start of a session, its id, and the id of its open transaction or null. The query reads pg_locks
// only if there is such a session, since that makes other transactions wait.
const untrackedStatement = `SELECT backend_start, pid,
	(SELECT virtualtransaction FROM pg_locks l WHERE l.pid = a.pid AND l.virtualxid = l.virtualtransaction LIMIT 1)
FROM pg_stat_activity a WHERE state = 'disabled' AND ` + otherSessions

// otherSessions is the condition for the sessions of PostgreSQL that may write rows which this one reads.
const otherSessions = `datname = current_database() AND pid <> pg_backend_pid()
	AND backend_type NOT IN ('autovacuum worker', 'parallel worker', 'walsender')`

// seesAllTransactionsStatement asks PostgreSQL whether oldestStatement sees what other users do, and whether this is
// the server on which they do it.
const seesAllTransactionsStatement = "SELECT pg_has_role('pg_read_all_stats', 'USAGE'), pg_is_in_recovery()"

// identityQuery returns a query for a number that changes when a table is created anew, for one that also changes when
// it is truncated or rewritten, and for the last id that was given out for a column. Each may be null. It returns "" if
// the database has none of them.
func identityQuery(d sqldb.Dialect, table sqldb.TableName, column string) (query string, args []any) {
	switch d {
	case sqldb.PostgreSQL:
		return `SELECT c.oid::bigint, c.relfilenode::bigint,
	CASE WHEN has_sequence_privilege(s, 'SELECT, USAGE') THEN pg_sequence_last_value(s) END
FROM pg_class c, pg_get_serial_sequence($1, NULLIF($2, '')) s
WHERE c.oid = to_regclass($1) AND c.relkind IN ('r', 'p')`, []any{d.QuoteTable(table), column}
	case sqldb.MySQL, sqldb.MariaDB:
		return `SELECT NULL, NULL, IF(? = '', NULL, GREATEST(auto_increment, 1) - 1) FROM information_schema.tables
WHERE table_schema = ? AND table_name = ?`, []any{column, table.Catalog, table.Table}
	case sqldb.SQLite:
		return "SELECT NULL, NULL, seq FROM sqlite_sequence WHERE ? <> '' AND name = ?", []any{column, table.Table}
	}
	return "", nil
}

// reusesIDsQuery asks SQLite whether it chooses the values of a table's column, and does so without AUTOINCREMENT.
const reusesIDsQuery = `SELECT EXISTS (SELECT 1 FROM sqlite_schema s, pragma_table_info(s.name) c
WHERE s.type = 'table' AND s.name = ? AND c.name = ? AND c.pk = 1 AND upper(c.type) = 'INTEGER'
	AND s.sql NOT LIKE '%AUTOINCREMENT%')`

// cachedSequenceQuery asks PostgreSQL for the name and the cache of the sequence of a table's column, if each session
// takes several numbers from it at once. The column may own the sequence, or only name it in its default.
const cachedSequenceQuery = `SELECT seqrelid::regclass::text, seqcache FROM pg_sequence
WHERE seqcache > 1 AND (seqrelid = pg_get_serial_sequence($1, $2)::regclass OR seqrelid IN (
	SELECT d.refobjid FROM pg_attribute a
	JOIN pg_attrdef f ON f.adrelid = a.attrelid AND f.adnum = a.attnum
	JOIN pg_depend d ON d.classid = 'pg_attrdef'::regclass AND d.objid = f.oid AND d.refclassid = 'pg_class'::regclass
	WHERE a.attrelid = to_regclass($1) AND a.attname = $2))`

// copiedTableQuery selects a row if a table, or one of its partitions, gets its rows from elsewhere. The row describes it
// for a warning, such as "a foreign table".
const copiedTableQuery = `WITH RECURSIVE family (id) AS (
	SELECT to_regclass($1)::oid UNION SELECT inhrelid FROM pg_inherits JOIN family ON inhparent = id)
SELECT CASE relkind WHEN 'f' THEN 'a foreign table' WHEN 'm' THEN 'a materialized view' ELSE 'filled by a subscription' END
FROM family JOIN pg_class c ON c.oid = id
WHERE relkind IN ('f', 'm') OR EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid = id) LIMIT 1`

// order writes the statements that read a table or a query in the order of a time and an id.
type order struct {
	dialect  sqldb.Dialect
	from     string // with the alias t
	time, id string // expressions; empty if the mode has none
	extra    string // expressions that follow the columns of a row, each after a comma
	timeType string
	isZoned  bool // the time is an instant
}

func fromTable(d sqldb.Dialect, table sqldb.TableName) string { return d.QuoteTable(table) + " t" }

// fromQuery ends the query with a line break, since its last line may be a comment.
func fromQuery(query string) string { return "(" + query + "\n) t" }

func probeStatement(from string) string { return "SELECT * FROM " + from + " WHERE 1 = 0" }

func columnExpression(d sqldb.Dialect, name string) string { return "t." + d.Quote(name) }

// firstNotNull returns the value of the first of some columns that is not null.
func firstNotNull(d sqldb.Dialect, names []string) string {
	columns := make([]string, len(names))
	for i, name := range names {
		columns[i] = columnExpression(d, name)
	}
	if len(columns) == 1 {
		return columns[0]
	}
	return "COALESCE(" + strings.Join(columns, ", ") + ")"
}

// timeExpression returns the time of a row.
func timeExpression(d sqldb.Dialect, names []string) string {
	expression := firstNotNull(d, names)
	if d != sqldb.SQLite {
		return expression
	}
	// SQLite has times as text in several forms, which don't sort together, as the seconds of unixepoch(), or as the
	// milliseconds of its Java driver. 1e11 milliseconds are in 1973, and so many seconds in the year 5138.
	return strings.ReplaceAll("strftime('%Y-%m-%d %H:%M:%f', "+
		"iif(typeof(@) = 'integer', @ / iif(@ < 1e11, 86400.0, 86400000.0) + 2440587.5, @))", "@", expression)
}

func (o order) timeLiteral(wall time.Time) string {
	switch o.dialect {
	case sqldb.SQLite:
		return wall.Format("'2006-01-02 15:04:05.000'")
	case sqldb.SQLServer:
		// The type datetime counts in 300ths of a second, and equals its own value only when compared as a datetime.
		text := wall.Round(100 * time.Nanosecond).Format("2006-01-02T15:04:05.9999999")
		return fmt.Sprintf("CAST(CAST('%s' AS datetime2) AS %s)", text, o.timeType)
	case sqldb.Oracle:
		if o.isZoned {
			return "TIMESTAMP " + wall.Format("'2006-01-02 15:04:05.999999999 -07:00'")
		}
		return "TIMESTAMP " + wall.Format("'2006-01-02 15:04:05.999999999'")
	}
	return wall.Format("'2006-01-02 15:04:05.999999'")
}

// keys returns the expressions by which rows are ordered.
func (o order) keys() []string {
	switch {
	case o.time == "":
		return []string{o.id}
	case o.id == "":
		return []string{o.time}
	}
	return []string{o.time, o.id}
}

// after returns the conditions for the rows that follow a position.
func (o order) after(p position) (conditions []string) {
	if o.id != "" && (o.time != "" || !p.hasID) {
		conditions = append(conditions, o.id+" IS NOT NULL")
	}

	literal := o.timeLiteral(p.wall)
	switch {
	case o.time == "" && p.hasID:
		return append(conditions, fmt.Sprintf("%s > %d", o.id, p.id))
	case o.time == "" || !p.hasTime:
		return conditions
	case o.id == "":
		return append(conditions, o.time+" > "+literal)
	}

	if !p.wall.Equal(earliestTime) { // which also stands for smaller values
		conditions = append(conditions, o.time+" >= "+literal)
	}
	if p.hasID {
		conditions = append(conditions, fmt.Sprintf("(%s > %s OR %s > %d)", o.time, literal, o.id, p.id))
	}
	return conditions
}

// between returns the clauses for the rows after a position, in their order. They end before the time of a bound, or
// with the bound itself if it has an id.
func (o order) between(from, bound position) string {
	conditions, literal := o.after(from), o.timeLiteral(bound.wall)
	switch {
	case bound.hasTime && bound.hasID:
		conditions = append(conditions, o.time+" <= "+literal,
			fmt.Sprintf("(%s < %s OR %s <= %d)", o.time, literal, o.id, bound.id))
	case bound.hasTime:
		conditions = append(conditions, o.time+" < "+literal)
	case bound.hasID:
		conditions = append(conditions, fmt.Sprintf("%s <= %d", o.id, bound.id))
	}
	return fmt.Sprintf("FROM %s WHERE %s ORDER BY %s",
		o.from, strings.Join(conditions, " AND "), strings.Join(o.keys(), ", "))
}

// rowsStatement selects the rows between a position and a bound. Each row ends with its keys.
func (o order) rowsStatement(from, bound position) string {
	keys := o.keys()
	named := make([]string, len(keys))
	for i, key := range keys {
		named[i] = fmt.Sprintf("%s AS penstock_%d", key, i)
	}
	return fmt.Sprintf("SELECT t.*%s, %s %s", o.extra, strings.Join(named, ", "), o.between(from, bound))
}

// keysStatement selects only the keys of those rows.
func (o order) keysStatement(from, bound position) string {
	return fmt.Sprintf("SELECT %s %s", strings.Join(o.keys(), ", "), o.between(from, bound))
}

// oddTimeStatement selects the start of a value in the timestamp columns that SQLite does not take for a time.
func (o order) oddTimeStatement(names []string) string {
	return fmt.Sprintf("SELECT substr(%s, 1, 60) FROM %s WHERE %[1]s IS NOT NULL AND %[3]s IS NULL LIMIT 1",
		firstNotNull(o.dialect, names), o.from, o.time)
}

// plainDateStatement selects a value in the timestamp columns of SQLite that has no time of day.
func (o order) plainDateStatement(names []string) string {
	return fmt.Sprintf("SELECT substr(%s, 1) FROM %s WHERE %[1]s LIKE '____-__-__' LIMIT 1", firstNotNull(o.dialect, names), o.from)
}

// lastIDStatement selects the highest id after a position.
func (o order) lastIDStatement(from position) string {
	return fmt.Sprintf("SELECT MAX(%s) FROM %s WHERE %s", o.id, o.from, strings.Join(o.after(from), " AND "))
}

// countStatement counts the ids that follow one id, up to another.
func (o order) countStatement(after, upTo int64) string {
	return fmt.Sprintf("SELECT COUNT(DISTINCT %s) FROM %s WHERE %[1]s > %[3]d AND %[1]s <= %[4]d",
		o.id, o.from, after, upTo)
}

// extremeStatement selects the MIN or the MAX of the first key.
func (o order) extremeStatement(function string) string {
	return fmt.Sprintf("SELECT %s(%s) FROM %s", function, o.keys()[0], o.from)
}
