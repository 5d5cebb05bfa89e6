package mysql

import (
	"context"
	"regexp"
	"strings"

	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

const quotedName = "`((?:[^`]|``)+)`"

// alteredTable finds the database, if there is one, and the first table in a statement of ours that locks a table to alter,
// empty, rename or drop it.
var alteredTable = regexp.MustCompile(`^(?:ALTER TABLE|TRUNCATE|RENAME TABLE|DROP TABLE(?: IF EXISTS)?|CREATE [A-Z ]*INDEX .+? ON) ` +
	`(?:` + quotedName + `\.)?` + quotedName)

// alterLock is the name of a lock in the server. A foreign key can lead to another database, so all share one name.
const alterLock = "'penstock.alter'"

// awaitTurnToAlter waits until no task or pipeline alters another table with a foreign key in MariaDB. It is a [batches.Gate].
//
// If tables refer to each other in a cycle and are altered at once, MariaDB 10.11 may crash, or retry their locks without end.
// Neither a timeout nor KILL stops that, so the user would have to restart the server. It also happens if one of the tables is
// only truncated, renamed, dropped or indexed. A cycle is costly to find, so any foreign key counts.
//
// The lock belongs to the session that runs the statement. So it outlasts a task that is killed while the server goes on.
func (d *Dialect) awaitTurnToAlter(ctx context.Context, tx *batches.Transaction, statement string) (leave func(), err error) {
	if needsTurn, err := d.altersTableWithForeignKey(ctx, tx, statement); !needsTurn {
		return func() {}, err
	}

	// If this fails, the connection is broken, and its session has ended with its locks.
	leave = func() { _, _ = tx.Conn.ExecContext(context.WithoutCancel(ctx), "DO RELEASE_LOCK("+alterLock+")") }

	// The other table may take hours. Each request is short, since a proxy may end a connection that is silent for long.
	for hasTurn := false; !hasTurn; {
		if err := tx.QueryRowContext(ctx, "SELECT GET_LOCK("+alterLock+", 10) <=> 1").Scan(&hasTurn); err != nil {
			leave() // the server may have granted the lock just before ctx ended
			return nil, err
		}
	}
	return leave, nil
}

// altersTableWithForeignKey reports whether a statement has MariaDB alter a table that has a foreign key, or gets one.
func (d *Dialect) altersTableWithForeignKey(ctx context.Context, tx *batches.Transaction, statement string) (bool, error) {
	const query = `SELECT constraint_name FROM information_schema.referential_constraints
		WHERE constraint_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ? LIMIT 1`

	names := alteredTable.FindStringSubmatch(statement)
	if names == nil || !d.server.isMariaDB {
		return false, nil
	}
	if strings.Contains(statement, " FOREIGN KEY ") {
		return true, nil
	}

	unquote := strings.NewReplacer("``", "`").Replace
	return sqldb.FindsRow(ctx, tx, query, unquote(names[1]), unquote(names[2]))
}
