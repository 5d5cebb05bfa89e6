package pipelines

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/originals"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// edgeValue is a value that some target can't hold.
type edgeValue struct {
	column, dataType, text string

	kept string // a regular expression for the forms in which clients show it unchanged
}

func nestedJSON(depth int) string {
	return strings.Repeat(`{"a":`, depth) + "7" + strings.Repeat("}", depth)
}

var edgeValues = map[string][]edgeValue{
	postgres: {
		{"nul", "JSON", `{"a":"x\u0000y"}`, `x(\\u0000|\x00)y`},
		{"nul_key", "JSON", `{"x\u0000y":1}`, `x(\\u0000|\x00)y`},
		{"high_surrogate", "JSON", `{"a":"x\ud800y"}`, `x\\ud800y`},
		{"low_surrogate", "JSON", `{"a":"x\udc00y"}`, `x\\udc00y`},
		{"huge", "JSON", `{"a":1e999}`, `1[eE]\+?999`},
		{"digits", "JSONB", `{"a":123456789012345678901234567890123456789012}`, `123456789012345678901234567890123456789012`},
		{"depth_31", "JSONB", nestedJSON(31), `7[^7]{31,}$`},
		{"depth_32", "JSONB", nestedJSON(32), `7[^7]{32,}$`},
		{"depth_100", "JSONB", nestedJSON(100), `7[^7]{100,}$`},
		{"depth_101", "JSONB", nestedJSON(101), `7[^7]{101,}$`},
		{"depth_125", "JSONB", nestedJSON(125), `7[^7]{125,}$`},
		{"depth_126", "JSONB", nestedJSON(126), `7[^7]{126,}$`},
		{"depth_1100", "JSONB", nestedJSON(1100), `7[}\]]{1000}[}\]]{100}$`},
		{"twice", "JSON", `{"a":11,"a":22}`, `11.*22`},
		{"endless", "TIMESTAMPTZ", "infinity", `^infinity`},
		{"endless_day", "DATE", "-infinity", `^-infinity`},
		{"bc", "TIMESTAMP", "0044-03-15 12:00:00 BC", `^-0+43-03-15|0044-03-15.*BC`},
		{"bc_day", "DATE", "0044-03-15 BC", `^-0+43-03-15|0044-03-15.*BC`},
		{"far", "TIMESTAMPTZ", "12345-06-07 12:00:00+00", `12345-06-07`},
		{"far_day", "DATE", "5874897-12-31", `5874897-12-31`},
		{"midnight", "TIME", "24:00:00", `^24:00:00|^86400000000$`},
	},
	mariaDB: {
		{"nul", "JSON", `{"a":"x\\u0000y"}`, `x(\\u0000|\x00)y`},
		{"huge", "JSON", `{"a":1e999999}`, `1e999999`},
		{"zero", "DATETIME", "0000-00-00 00:00:00", `^0000-00-00`},
		{"zero_day", "DATE", "2024-02-00", `^2024-02-00`},
		{"year_0", "DATE", "0000-03-01", `^0000-03-01|0001-03-01.*BC`},
		{"midnight", "TIME", "24:00:00", `^24:00:00|^86400000000$`},
		{"negative", "TIME", "-838:59:59", `^-838:59:59|^-3020399000000$`},
	},
}

func TestEdgeValuesAreKept(t *testing.T) {
	tier.In(t, tier.Full)
	testEdgeValues(t, postgres, mariaDB, sqlite)
	testEdgeValues(t, mariaDB, sqlite)
}

func TestEdgeValuesAreKeptInAllTargets(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, kinds := range [][]string{
		{postgres, mariaDB, sqlite},
		{mySQL},
		{clickHouse},
		{elasticsearch},
		{mongoDB},
		{redis},
		{"meilisearch"},
		{iceberg, delta, hudi, parquet},
		{"export.parquet", "export.csv", "export.jsonl"},
	} {
		for _, source := range []string{postgres, mariaDB} {
			t.Run(strings.Join(kinds, "+")+" from "+source, func(t *testing.T) { testEdgeValues(t, source, kinds...) })
		}
	}
}

func TestJSONThatAChosenTypeRefusesNamesItsRow(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE t (id INT PRIMARY KEY, v JSON); INSERT INTO t VALUES (1, '{}'), (7, '"\ud800"')`)

	for kind, jsonType := range map[string]string{postgres: "jsonb", mariaDB: "json", mySQL: "json"} {
		p := newPipeline(db, kind)
		const file = `{name: shop, source: {url: "SOURCE"}, targets: {t: {url: "TARGET0", types: [{column: t.v, to: %s}]}}}`
		p.useFile(db, fmt.Sprintf(file, jsonType))
		p.expectPrinted(append([]string{"copy"}, p.args...), 1, `in the row with id = "7"`, "column v", "use a text type")

		p.useFile(db, fmt.Sprintf(file, "text"))
		p.copy(0, "Copied 1 table")
		expectEqual(db, p.targets...)
	}
}

// testEdgeValues passes each value in a row and a column of its own, through a copy and through the stream of changes.
func testEdgeValues(t *testing.T, source string, kinds ...string) {
	db := newDatabase(t, source)
	var targets []*target
	for _, kind := range kinds {
		targets = append(targets, newEdgeTarget(t, kind))
	}
	p := newPipelineOf(t, db.url, db.either(mySQL, postgres), targets...)

	create, insert := "CREATE TABLE # (id INT PRIMARY KEY", db.either("SET sql_mode = '';", "")
	for i, v := range edgeValues[source] {
		create += ", " + v.column + " " + v.dataType
		insert += fmt.Sprintf("INSERT INTO # (id, %s) VALUES (%d, '%s');", v.column, i, v.text)
	}
	choose := func(table string) {
		db.exec(strings.ReplaceAll(create, "#", table) + ")")
		file := `{name: shop, source: {url: "SOURCE"}, tables: [{match: ` + table + `}], targets: {`
		for i := range targets {
			file += fmt.Sprintf(`t%d: {url: "TARGET%[1]d"}, `, i)
		}
		p.useFile(db, file+"}}")
	}

	choose("copied")
	db.exec(strings.ReplaceAll(insert, "#", "copied"))
	p.expectEdgeValues(db, "copied", "copy", "--allow-replaced")
	if strings.HasPrefix(kinds[0], "export") {
		return
	}

	choose("streamed")
	p.once()
	db.exec(strings.ReplaceAll(insert, "#", "streamed"))
	p.expectEdgeValues(db, "streamed", "sync", "--once")
}

// expectEdgeValues runs a command. Each target must then have each value in its cell or in _originals. Only a copy may
// warn of its column instead.
func (p *pipeline) expectEdgeValues(db *database, table string, command ...string) {
	p.t.Helper()
	code, printed := p.run(append(command, p.args...)...)
	if code != 0 {
		p.t.Fatalf("%s has exited with %d", command[0], code)
	}

	for i, g := range p.targets {
		_, rows := g.read(sourceTable{db.namespace, table, []column{{"id", "int", true}}})
		for id, v := range edgeValues[db.kind] {
			at := slices.IndexFunc(rows, func(r row) bool { return r["id"] == fmt.Sprint(id) })
			warning := regexp.MustCompile(fmt.Sprintf(`(?m)^Warning: (t%d|source): .*\b%s\b`, i, v.column))
			if at < 0 {
				p.t.Errorf("%s in %s lacks the row with %s", table, g.kind, v.column)
				continue
			}

			texts, _ := originals.Parse([]byte(rows[at]["_originals"])) // most rows have none
			kept := regexp.MustCompile(v.kept)
			isReported := command[0] == "copy" && warning.MatchString(printed)
			if !kept.MatchString(rows[at][v.column]) && !kept.Match(texts[v.column]) && !isReported {
				p.t.Errorf("%s.%s in %s is %.80q, with the original %.80q", table, v.column, g.kind, rows[at][v.column], texts[v.column])
			}
		}
	}
}

// newEdgeTarget is like newTarget, but also takes Meilisearch and exported files. It lets the databases print their own times,
// which not all drivers can hold.
func newEdgeTarget(t *testing.T, kind string) *target {
	switch kind {
	case "meilisearch":
		m := meilisearchServer{t, testenv.StartMeilisearch(t, meilisearchKey)}
		return &target{kind: kind, url: "meilisearch+http://:" + meilisearchKey + "@" + m.address, plugin: kind, read: m.readRows}

	case "export.parquet", "export.csv", "export.jsonl":
		path := filepath.Join(t.TempDir(), kind)
		return &target{kind: kind, url: path, plugin: "lake", read: func(table sourceTable) ([]string, []row) {
			return readExport(t, table, path)
		}}

	case postgres:
		db := newDatabase(t, kind)
		g := targetIn(db)
		g.read = func(table sourceTable) ([]string, []row) {
			from := " FROM " + table.namespace + "." + table.name
			columns, _ := query(t, db.DB, "SELECT *"+from+" LIMIT 0")
			return query(t, db.DB, "SELECT "+strings.Join(columns, "::text, ")+"::text"+from)
		}
		return g
	}
	return newTarget(t, kind)
}

func (m meilisearchServer) readRows(table sourceTable) (_ []string, rows []row) {
	var page struct{ Results []map[string]json.RawMessage }
	m.send(http.MethodGet, "/indexes/"+table.name+"/documents?limit=100", "", &page)
	for _, document := range page.Results {
		rows = append(rows, rowOfJSON(document))
	}
	return nil, rows
}

func readExport(t *testing.T, table sourceTable, path string) (_ []string, rows []row) {
	switch filepath.Ext(path) {
	case ".parquet":
		return readDuckDB(t, table, "SELECT * FROM '"+path+"'")
	case ".csv":
		return readDuckDB(t, table, "SELECT * FROM read_csv('"+path+"', all_varchar = true, header = true)")
	}

	text, err := os.ReadFile(path)
	must(t, err)
	for line := range bytes.Lines(text) {
		var object map[string]json.RawMessage
		must(t, json.Unmarshal(line, &object))
		rows = append(rows, rowOfJSON(object))
	}
	return nil, rows
}

// rowOfJSON returns the strings of an object without their quotes, and its other values as they are written.
func rowOfJSON(object map[string]json.RawMessage) row {
	r := row{}
	for name, raw := range object {
		text := string(raw)
		_ = json.Unmarshal(raw, &text)
		r[name] = text
	}
	return r
}
