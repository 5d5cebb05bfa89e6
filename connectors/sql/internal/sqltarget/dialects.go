package sqltarget

import (
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/mysql"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/postgresql"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/rowwriter"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/sqlite"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// This is the only file outside the dialects' own packages that tells them apart. boundary_test.go checks that.

// newDialect returns the dialect for the URL of a configuration.
func newDialect(cfg Config, w *rowwriter.Writer) (d dialect.Dialect, err error) {
	switch w.DB.Dialect {
	case sqldb.PostgreSQL:
		d = postgresql.New(w)
	case sqldb.MySQL, sqldb.MariaDB:
		d, err = mysql.New(w)
	case sqldb.SQLite:
		d = sqlite.New(w)
	default:
		return nil, connectapi.ConfigErrorf("replica.enabled", "replicas in %s are not supported", w.DB.Dialect)
	}

	if mode := cfg.Replica.Mode; w.HasFullSchema && mode != "" && mode != replica.Mirror {
		return nil, connectapi.ConfigErrorf(streamspec.SchemaKey, "the full schema needs the mode mirror, since the past rows "+
			"of the mode %s would violate the source's constraints. Remove one of the two settings", mode)
	}
	return d, err
}

// keepingJournalMode returns a configuration that does not switch a file of SQLite to WAL mode, which is stored in the file.
// Only a task does that, so that a validation and a plan leave the file as it is.
func keepingJournalMode(cfg Config) Config {
	cfg.Connection.URL = strings.Replace(cfg.Connection.URL, "?journal_mode=wal&", "?", 1)
	return cfg
}
