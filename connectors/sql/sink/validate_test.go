package sink

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/internal/idlekeys/idlekeystest"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/test/shapetest"
)

// findings returns what validate says about a configuration, with a line for each problem.
func (db *database) findings(pairs string) (text string) {
	db.T.Helper()
	definition, err := Sink.Definition()
	must(db.T, err)
	values := db.config(pairs)
	findings, err := definition.Validate(shapetest.Context(db.T.Context(), values), values)
	must(db.T, err)

	for _, f := range findings {
		for _, problem := range f.Errors {
			text += fmt.Sprintf("error at %s: %s (unreachable: %v)\n", f.Key, problem, f.IsUnreachable)
		}
		for _, problem := range f.Warnings {
			text += fmt.Sprintf("warning at %s: %s\n", f.Key, problem)
		}
	}
	return text
}

//tier:long It runs a hand-written connector with real servers.
func TestValidateNamesEachProblemAtItsKey(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY)")
	url := db.Keys["connection.url"]

	for keys, want := range map[string]string{
		"topics=t":                   "",
		"connection.password=canary": "error at connection.password",
		"connection.url=jdbc:postgresql://127.0.0.1:1/x?password=canary": "unreachable: true",
		"connection.url=" + strings.Replace(url, "/postgres?", "/x?", 1): "error at connection.url: connecting",
		"connection.url=postgres://u:canary@host/db":                     "error at connection.url: the URL",
		"connection.url=jdbc:oracle:thin:@//host/service":                "no driver for Oracle",
		"connection.url=jdbc:sqlserver://127.0.0.1:1;password=canary":    "never tested against a server",
		"connection.url=" + url + "&socketFactory=x":                     "warning at connection.url",
		"db.timezone=Mars":                  "error at db.timezone",
		"dialect.name=MySqlDatabaseDialect": "error at dialect.name",
		"pk.mode=none":                      "error at pk.mode",
		"pk.mode=record_value":              "error at delete.enabled",
		"pk.mode=kafka pk.fields=a":         "error at pk.fields",
		"topics=t pk.fields=nr":             "error at pk.fields: table t has no column nr",
		"topics=t,u auto.create=false":      "error at auto.create: table u",
		"table.name.format=${key}":          "error at table.name.format",
		"table.name.format=a.b.c.d":         "error at table.name.format",
		"topics.to.tables.mapping=t":        "error at topics.to.tables.mapping",
		"column.naming.strategy=my.Own":     "error at column.naming.strategy",
		"insert.mode=insert":                "warning at insert.mode: the guarantee is at least once",
		"offsets.table.name=t":              "warning at offsets.table.name",

		"schema.evolution=basic":                   "",
		"schema.evolution=basic auto.create=false": "error at auto.create: it contradicts",
		"schema.evolution=basic auto.evolve=false": "error at auto.evolve: it contradicts",
		"schema.evolution=none auto.evolve=false":  "error at auto.create: it contradicts",

		"quote.identifiers=false quote.sql.identifiers=always":                      "error at quote.identifiers: it contradicts",
		"dialect.sqlserver.identity.insert=true":                                    "identity.insert has no effect",
		"topics=a.b.c connector.class=" + confluentClass:                            "error at table.name.format",
		"topics=u auto.create=false transforms=r transforms.r.type=TimestampRouter": "",
		"insert.mode=insert delivery.guarantee=exactly_once":                        "",
		"offsets.table.name=t delivery.guarantee=exactly_once":                      "error at offsets.table.name",
		"transforms=u transforms.u.type=UnwrapFromEnvelope":                         "warning at delete.enabled",
		"column.naming.strategy=x.naming.DefaultColumnNamingStrategy":               "",
	} {
		got := db.findings(keepsCopy + keys)

		if !strings.Contains(got, want) || want == "" && got != "" || strings.Contains(got, "canary") {
			t.Errorf("%s: got %q, want %q", keys, got, want)
		}
	}
}

func TestValidateCreatesNoFile(t *testing.T) {
	db := newDatabase(t, sqldb.SQLite)

	expectText(t, db.findings(""), "error at connection.url: the file")
	expectText(t, db.findings(keepsCopy+"connection.url=jdbc:sqlite:/missing/x.db"),
		"the folder /missing does not exist")
	if got := db.findings(keepsCopy); got != "" {
		t.Errorf("got %q", got)
	}

	if files, _ := os.ReadDir(filepath.Dir(db.Database())); len(files) > 0 {
		t.Errorf("got the files %v", files)
	}
}

func TestEachKeyHasAConditionOrIsAlwaysInEffect(t *testing.T) {
	const always = `
		auth ssh.host
		connection.url connection.user connection.password dialect.name db.timezone insert.mode pk.mode delete.enabled
		truncate.enabled unavailable.value.placeholder delivery.guarantee table.name.format topics.to.tables.mapping
		table.name.normalize quote.sql.identifiers quote.identifiers auto.create auto.evolve schema.evolution
		fields.whitelist field.exclude.list string.output.value.column.name timestamp.fields.list batch.size query.timeout.ms
		max.retries retry.backoff.ms trim.sensitive.log date.calendar.system`

	undecided, err := idlekeystest.Undecided[Config](new(settings).keyConditions(), always)

	if err != nil || len(undecided) > 0 {
		t.Errorf("give these keys a condition, or list them as always in effect: %q (%v)", undecided, err)
	}
}
