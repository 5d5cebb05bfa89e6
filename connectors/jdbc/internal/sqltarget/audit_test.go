package sqltarget

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

func TestAnAuditFindsValuesThatLackTheTypeOfTheirSource(t *testing.T) {
	r := &Target{Store: &store.Store{DB: &sqldb.DB{Dialect: sqldb.PostgreSQL}}}
	texts := connectapi.NewArray(connectapi.OptionalStringSchema).Optional().MustBuild()

	for _, c := range []struct {
		declared       string
		schema         *connectapi.Schema
		lacksOriginals bool
		want           trace
	}{
		{"hstore[]", texts, true, trace{"# IS NOT NULL", " has values that are not of the type hstore[]", true}},
		{"hstore[]", texts, false, trace{}},
		{"numeric(20,0)", connectapi.OptionalFloat64Schema, true, trace{}}, // the user has asked for doubles
	} {
		column := replica.Column{Name: "v", Source: "v", Type: table.TypeOf(c.schema), LacksOriginals: c.lacksOriginals}
		structure := &tablestream.Structure{Columns: []tablestream.ColumnDetails{{Name: "v", Type: c.declared}}}

		if got := r.traceIn(&replica.Table{IsFull: true}, column, structure); got != c.want {
			t.Errorf("%s has the trace %+v, want %+v", c.declared, got, c.want)
		}
	}
}
