package sqltarget

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
)

func TestAnAuditFindsValuesThatLackTheTypeOfTheirSource(t *testing.T) {
	r, err := New(Config{Connection: sqldb.Config{URL: "jdbc:postgresql://127.0.0.1/never_connected"}})
	must(t, err)
	texts := connectapi.NewArray(connectapi.OptionalStringSchema).Optional().MustBuild()

	for _, c := range []struct {
		declared       string
		schema         *connectapi.Schema
		lacksOriginals bool
		want           dialect.Trace
	}{
		{"hstore[]", texts, true, dialect.Trace{Condition: "# IS NOT NULL", Text: " has values that are not of the type hstore[]", IsProof: true}},
		{"hstore[]", texts, false, dialect.Trace{}},
		{"numeric(20,0)", connectapi.OptionalFloat64Schema, true, dialect.Trace{}}, // the user has asked for doubles
	} {
		column := replica.Column{Name: "v", Source: "v", Type: table.TypeOf(c.schema), LacksOriginals: c.lacksOriginals}
		structure := &tablestream.Structure{Columns: []tablestream.ColumnDetails{{Name: "v", Type: c.declared}}}

		if got := r.traceIn(&replica.Table{IsFull: true}, column, structure); got != c.want {
			t.Errorf("%s has the trace %+v, want %+v", c.declared, got, c.want)
		}
	}
}
