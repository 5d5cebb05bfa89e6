package sink

import (
	"context"
	"fmt"
	"strings"

	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/catalog"
)

// mySQLServer is what a target knows about a server with the dialect of MySQL. It is zero for others, and until it is read.
type mySQLServer struct {
	collation  string // see catalog.KeyCollation
	isMariaDB  bool   // a URL with mysql:// may lead to it
	foldsNames bool   // it has lower_case_table_names

	misreadsNumbers bool // see table.Limits.MisreadsJSONNumbers
}

// readServer is called before a table is inspected or defined.
func (r *replicaTarget) readServer(ctx context.Context) error {
	if err := r.readSchemaServer(ctx, r.db); err != nil {
		return r.explain(fmt.Errorf("reading what the server can do: %w", err))
	}
	if !r.db.Dialect.IsMySQL() || r.server.collation != "" {
		return r.readPgvector(ctx)
	}

	const number = "913.7018079871985" // MySQL 8 changes its last digit
	const query = "SELECT VERSION(), @@lower_case_table_names, CONCAT(JSON_EXTRACT('[" + number + "]', '$[0]'))"
	var version, stored string
	var lowerCaseNames int
	if err := r.db.QueryRowContext(ctx, query).Scan(&version, &lowerCaseNames, &stored); err != nil {
		return r.explain(fmt.Errorf("reading the version of the server: %w", err))
	}
	collation, err := catalog.KeyCollation(ctx, r.db)
	r.server = mySQLServer{
		collation:       collation,
		isMariaDB:       strings.Contains(version, "MariaDB"),
		foldsNames:      lowerCaseNames != 0,
		misreadsNumbers: stored != number,
	}
	return r.explain(err)
}

// FoldsTableNames implements [replica.CaseFolder].
func (r *replicaTarget) FoldsTableNames() bool {
	return r.server.foldsNames || r.db.Dialect == sqldb.SQLite
}
