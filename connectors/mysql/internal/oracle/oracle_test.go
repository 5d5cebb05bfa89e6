package oracle

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/internal/debeziumtest"
	"github.com/penstockio/penstock/connectors/mysql"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

//tier:slowrace These tests go through long lists of cases.
//tier:full These tests go through many cases on real servers.

func TestMain(m *testing.M) {
	testenv.Main(m)
}

func TestAgainstDebezium(t *testing.T) {
	tier.In(t, tier.Full, tier.Oracle)
	seed, scriptsPerFlavor := testenv.Seed(t), 10
	if tier.IsLong() {
		scriptsPerFlavor = 150
	}

	for f, flavor := range mysqltest.Flavors {
		t.Run(string(flavor), func(t *testing.T) {
			t.Parallel()
			debezium, server := debeziumtest.Start(t, string(flavor)), startServer(t, flavor)

			records := 0
			for i := range scriptsPerFlavor {
				v := variants[i%len(variants)]
				t.Run(fmt.Sprintf("%03d-%s", i, v.name), func(t *testing.T) {
					script := newScript(t, server, seed+uint64(2*i+f))
					script.avoid(v.avoids...)
					script.hidesColumns = v.name == "masks" || v.name == "filters"
					records += compareScript(script, debezium, newConnector(t, server, v.config))
				})
			}
			t.Logf("compared %d records", records)
		})
	}
}

// compareScript lets both connectors read a script, and returns how many records it has compared.
func compareScript(s *script, debezium *debeziumtest.Process, ours *mysqltest.Connector) int {
	s.fill()
	theirs := startTask(s.t, debezium, ours.Config)
	theirs.ReadUntil(record.EndsSnapshot)
	ours.Start()
	awaitEndRow(s.t, ours, 1)

	s.change(25)
	theirs.ReadUntil(endsScript)
	records := debeziumtest.Describe(s.t, awaitEndRow(s.t, ours, 2))

	return debeziumtest.Compare(s.t, rules, ours.Config, withoutExtraRecords(theirs.Records, 0), records)
}

// startServer starts a server that logs the statements for include.query.
func startServer(t *testing.T, flavor mysqltest.Flavor, args ...string) *mysqltest.Server {
	if flavor == mysqltest.MySQL {
		args = append(args, "--binlog-rows-query-log-events=ON")
	}

	server := mysqltest.StartServer(t, flavor, args...)
	server.Exec(t, "DROP DATABASE "+mysqltest.MarkerDatabase) // scripts mark their end in a way that Debezium sees, too
	return server
}

var connectorClasses = map[mysqltest.Flavor]string{
	mysqltest.MySQL:   "io.debezium.connector.mysql.MySqlConnector",
	mysqltest.MariaDB: "io.debezium.connector.mariadb.MariaDbConnector",
}

// newConnector returns our connector with a configuration that also works for Debezium.
func newConnector(t *testing.T, server *mysqltest.Server, config map[string]string) *mysqltest.Connector {
	definition, err := mysql.Source.Definition()
	must(t, err)

	connector := mysqltest.NewConnector(t, definition, server, map[string]string{
		"name":                   "oracle",
		"connector.class":        connectorClasses[server.Flavor],
		"database.password":      "",
		"include.schema.changes": "true",

		// The defaults of these differ.
		"extended.headers.enabled":               "false",
		"enable.time.adjuster":                   "false",
		"skipped.operations":                     "t",
		"reload.after.schema.change":             "false",
		"event.converting.failure.handling.mode": "warn",
	})
	maps.Copy(connector.Config, config)

	if converters := config["converters"]; converters != "" && server.Flavor == mysqltest.MariaDB {
		connector.Config["converters"] = strings.TrimSuffix(converters, ",zero") // Debezium 3.5 does not have it
	}
	return connector
}

// awaitEndRow returns the records of our connector up to the one for a row of the end table.
func awaitEndRow(t *testing.T, connector *mysqltest.Connector, id int32) []cdctest.Record {
	isEnd := func(r cdctest.Record) bool { return cdctest.Field(r.Value, "after", "id") == id }
	must(t, connector.Await(func() bool { return slices.ContainsFunc(connector.Records(), isEnd) }))

	records := connector.Records()
	return records[:slices.IndexFunc(records, isEnd)+1]
}

func readFile(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
