package sink

import (
	"context"
	"fmt"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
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
	if !r.db.Dialect.IsMySQL() || r.server.collation != "" {
		return nil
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

// Fidelity implements [replica.Auditor]. MariaDB takes any bytes for a shape, so it may have some in the extended form of PostGIS.
func (r *replicaTarget) Fidelity() string {
	if r.server.isMariaDB {
		return "plain shapes"
	}
	return ""
}

// Audit implements [replica.Auditor].
func (r *replicaTarget) Audit(ctx context.Context, t *replica.Table, _ string) (finding string, err error) {
	const placeOfFlags = 9 // after the reference system, the byte order, and the three lower bytes of the type
	for _, c := range t.Columns {
		if !r.server.isMariaDB || c.Type.Kind != table.Geometry {
			continue
		}

		flags := fmt.Sprintf("SUBSTRING(HEX(%s), %d, 2)", r.db.Dialect.Quote(c.Name), 2*placeOfFlags-1)
		switch isExtended, err := hasRows(ctx, r.db, "FROM "+r.quoted(t)+" WHERE "+flags+" <> '00'"); {
		case err != nil && sqldb.Classify(err) != sqldb.Missing: // the next write notices what is missing
			return "", r.explain(err)
		case isExtended:
			return "column " + c.Name + " has shapes in the form of PostGIS, which MariaDB can't read", nil
		}
	}
	return "", nil
}
