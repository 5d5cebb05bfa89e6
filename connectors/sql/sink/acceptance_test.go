package sink

import (
	"testing"

	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestAcceptanceAsATable(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, sqldb.SQLite)
	path, err := buildPlugin()
	must(t, err)

	acceptance.Run(t, acceptance.Table{
		Binary:    path,
		Connector: "jdbc-sink",
		Config:    db.config(keepsCopy + "truncate.enabled=true"),
		Truncates: true,
		Rows: func(t *testing.T, topic string) []acceptance.Row {
			return acceptance.Query(t, db.DB.DB, "SELECT * FROM "+topic)
		},
	})
}
