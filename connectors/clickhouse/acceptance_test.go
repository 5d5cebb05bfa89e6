package clickhouse

import (
	"fmt"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/connectors/internal/sinktest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestAcceptanceOfChanges(t *testing.T) {
	tier.In(t, tier.Oracle)
	s := testenv.SharedClickHouse(t)

	for _, database := range []string{"envelopes", "flattened"} {
		t.Run(database, func(t *testing.T) {
			acceptance.Run(t, acceptance.Table{
				Binary:    plugintest.Build(t, plugin),
				Connector: "clickhouse",
				Config:    configFor(s, append(copiesChanges, "database="+database)...),
				Flattens:  database == "flattened",
				Truncates: database == "envelopes",
				Rows: func(t *testing.T, topic string) (rows []acceptance.Row) {
					for _, row := range s.MustQuery(t, "SELECT * EXCEPT (_version, _deleted) FROM "+database+"."+topic+" FINAL") {
						rows = append(rows, row)
					}
					return rows
				},
			})
		})
	}
}

func TestAcceptanceOfAppends(t *testing.T) {
	tier.In(t, tier.Oracle)
	debian, err := testenv.StartDebianClickHouse()
	must(t, err)
	defer debian.Stop()

	for name, s := range map[string]*testenv.ClickHouse{"debian": debian, "current": testenv.SharedClickHouse(t)} {
		t.Run(name, func(t *testing.T) {
			s.MustQuery(t, "CREATE TABLE default.acceptance (id Int64, text String) ENGINE = MergeTree ORDER BY id")
			acceptance.Run(t, acceptance.Sink{
				Binary:    plugintest.Build(t, plugin),
				Connector: "clickhouse",
				Config:    configFor(s),
				Wrong:     configFor(s, "password=wrong"),
				WrongKey:  "password",
				Record: func(i int) (key, value connectapi.Value) {
					return connectapi.NewValue(connectapi.StringSchema, []byte("same")), sinktest.JSON(`{"id":%d,"text":"t"}`, i)
				},
				Check: func(t *testing.T, n int) {
					expectRows(t, s, fmt.Sprint("SELECT uniqExact(id) AS n FROM default.acceptance WHERE id < ", n), fmt.Sprint("n=", n))
				},
			})
		})
	}
}
