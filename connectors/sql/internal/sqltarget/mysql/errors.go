package mysql

import (
	"context"
	"errors"
	"slices"

	"github.com/go-sql-driver/mysql"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
)

// serverError returns the number and the message of an error. Both are zero unless it comes from the server.
func serverError(err error) *mysql.MySQLError {
	if e, isOfServer := errors.AsType[*mysql.MySQLError](err); isOfServer {
		return e
	}
	return &mysql.MySQLError{}
}

const rowTooLarge = 1118

func (*Dialect) CauseOf(err error) dialect.Cause {
	const databaseDenied, unknownDatabase, invalidUseOfNull, tableDenied = 1044, 1049, 1138, 1142
	switch serverError(err).Number {
	case databaseDenied, tableDenied:
		return dialect.MissingPrivilege
	case unknownDatabase:
		return dialect.UnknownNamespace
	case 1216, 1217, 1451, 1452:
		return dialect.ForeignKeyViolated
	case 1553, 1828, 1829, 1832, 1833, 3780:
		return dialect.ForeignKeyInTheWay
	case rowTooLarge:
		return dialect.TooWide
	case invalidUseOfNull:
		return dialect.NullInRows

	// These are about nulls, truncated and invalid values, arguments of functions, and overflows.
	case 1048, 1264, 1265, 1292, 1365, 1366, 1406, 1411, 1441, 1690, 1916, 1918, 3020, 3156, 3751, 3752:
		return dialect.MaybeExpression
	}
	return dialect.OtherCause
}

var violatedKinds = map[uint16]ddl.Kind{
	1048: ddl.NotNull, 1364: ddl.NotNull, 1062: ddl.Unique, 3819: ddl.Check, 4025: ddl.Check,
	1526: ddl.Partitioning, 1264: ddl.Type, 1265: ddl.Type, 1292: ddl.Type, 1366: ddl.Type,
	1406: ddl.Type, 3643: ddl.Type,
}

func (*Dialect) ViolatedKind(err error) ddl.Kind { return violatedKinds[serverError(err).Number] }

// An error has only a number and a message.

func (*Dialect) Annotate(err error) (bool, error)   { return false, err }
func (*Dialect) WordsOf(err error) (string, string) { return serverError(err).Message, "" }
func (*Dialect) DescribeRefusal(err error) string   { return err.Error() }

// refusesDefault reports whether a server may not allow a column's default, as MySQL before 8.0.13 does for texts.
func refusesDefault(err error) bool {
	const syntax, invalidDefault, textWithDefault, notSupported, unsafeToLog = 1064, 1067, 1101, 1235, 1674
	return slices.Contains([]uint16{syntax, invalidDefault, textWithDefault, notSupported, unsafeToLog}, serverError(err).Number)
}

func (d *Dialect) GrantStatement() string {
	database := "*"
	if d.DB.Database() != "" {
		database = d.Quote(d.DB.Database())
	}
	return "GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, DROP, INDEX, REFERENCES ON " + database + ".* TO " + d.Quote(d.User)
}

// lockHoldersQuery selects the oldest sessions that have locked a table with another type of lock than the given one.
// It needs a privilege on performance_schema, which is off by default in MariaDB.
const lockHoldersQuery = `SELECT t.processlist_id, CONCAT('user ', COALESCE(t.processlist_user, '?'))
	FROM performance_schema.metadata_locks l JOIN performance_schema.threads t ON t.thread_id = l.owner_thread_id
	WHERE l.object_type = 'TABLE' AND l.lock_status = 'GRANTED' AND l.object_schema = COALESCE(NULLIF(?, ''), DATABASE())
		AND l.object_name = ? AND l.lock_type <> ? AND t.processlist_id <> CONNECTION_ID()
	GROUP BY t.processlist_id, t.processlist_user ORDER BY t.processlist_id LIMIT 3`

// LockHolders asks within a shared transaction, which still has its locks and would otherwise be listed itself. It has
// no timeout, since that would close the transaction's connection.
func (d *Dialect) LockHolders(ctx context.Context, name sqldb.TableName, need dialect.LockNeed) [][]string {
	harmless := map[dialect.LockNeed]string{dialect.ToWrite: "SHARED_READ"}[need]
	rows, _ := sqldb.Texts(ctx, d.ReaderFor(ctx), lockHoldersQuery, name.Catalog, name.Table, harmless) // the message can do without
	return rows
}
