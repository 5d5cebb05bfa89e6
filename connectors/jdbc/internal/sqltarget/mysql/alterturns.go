package mysql

import (
	"context"
	"regexp"
	"strings"
	"time"

	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// alteredTable finds the database, if there is one, and the table in an ALTER TABLE of ours.
var alteredTable = regexp.MustCompile("^ALTER TABLE (?:`((?:[^`]|``)+)`\\.)?`((?:[^`]|``)+)`")

// awaitTurnToAlter waits until this target alters no other table with a foreign key in MariaDB. It is a [batches.Gate].
//
// If tables refer to each other in a cycle and are altered at once, MariaDB 10.11 retries their locks without end. Neither
// a timeout nor KILL stops that, so the user would have to restart the server. A cycle is costly to find, so any
// foreign key counts.
func (d *Dialect) awaitTurnToAlter(ctx context.Context, tx *batches.Transaction, statement string) (leave func(), err error) {
	if needsTurn, err := d.altersTableWithForeignKey(ctx, tx, statement); !needsTurn {
		return func() {}, err
	}

	for {
		select {
		case d.altering <- struct{}{}:
			return func() { <-d.altering }, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(d.MaxIdle / 3): // the other table may take hours, and the server ends an idle connection
			if _, err := tx.ExecContext(ctx, "SELECT 1"); err != nil {
				return nil, err
			}
		}
	}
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
