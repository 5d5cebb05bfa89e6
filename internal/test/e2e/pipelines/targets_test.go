package pipelines

import (
	"bytes"
	"cmp"
	"database/sql"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/big"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/originals"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/testenv/mongotest"
)

// target is a target of a test's own.
type target struct {
	server *testenv.Elasticsearch // of a search target

	kind, url string
	plugin    string

	// read returns the columns that a table has, if the target tells, and its rows. Bytes are as they are.
	read func(table sourceTable) (columns []string, rows []row)

	// These change tables behind the sink's back, and may be nil. damage does so at random, and says how.
	exec   func(statements string)
	damage func(m *model, table sourceTable) string
}

const (
	iceberg       = "iceberg"
	elasticsearch = "elasticsearch"
	sqlite        = "sqlite"
	parquet       = "parquet"
)

var allTargets = []string{iceberg, elasticsearch, postgres, mySQL, sqlite, parquet}

func newTarget(t *testing.T, kind string) *target {
	t.Helper()
	switch kind {
	case iceberg:
		folder := t.TempDir()
		return &target{kind: kind, url: "iceberg://" + folder, plugin: iceberg, read: func(table sourceTable) ([]string, []row) {
			return readDuckDB(t, table, fmt.Sprintf("SELECT * FROM iceberg_scan('%s')", filepath.Join(folder, table.namespace, table.name)))
		}}
	case parquet:
		folder := t.TempDir()
		return &target{kind: kind, url: "parquet://" + folder, plugin: "lake", read: func(table sourceTable) ([]string, []row) {
			files := filepath.Join(folder, table.namespace, table.name, "*.parquet")
			_, history := readDuckDB(t, table, "SELECT * FROM read_parquet('"+files+"', union_by_name = true) ORDER BY _row_number")
			return nil, fold(table, history)
		}}
	case sqlite:
		path := filepath.Join(t.TempDir(), "copy.db")
		open := func() (*sql.DB, func()) {
			db, err := sql.Open("sqlite", path+"?_pragma=busy_timeout(10000)")
			must(t, err)
			return db, func() { db.Close() }
		}
		g := &target{kind: kind, url: "sqlite://" + path, plugin: "jdbc", read: func(table sourceTable) ([]string, []row) {
			db, done := open()
			defer done()
			return query(t, db, "SELECT * FROM `"+table.name+"`")
		}}
		return g.withSQL(t, open)
	case elasticsearch:
		return newSearchTarget(t, kind, testenv.SharedElasticsearch(t))
	case clickHouse:
		return clickHouseTarget(t, testenv.SharedClickHouse(t))
	case oceanBase:
		return oceanBaseTarget(t)
	case mongoDB:
		return mongoTarget(t, mongotest.Start(t, mongotest.Options{}))
	case delta, deltaVectors, hudi:
		return lakeTarget(t, kind, t.TempDir())
	case redis, valkey:
		return redisTarget(t, kind, testenv.StartRedis(t, kind))
	}
	return targetIn(newDatabase(t, kind))
}

// targetIn returns a target whose tables are in a MySQL or PostgreSQL database.
func targetIn(db *database) *target {
	g := &target{kind: db.kind, url: db.url, plugin: "jdbc", read: func(table sourceTable) ([]string, []row) {
		return query(db.t, db.DB, "SELECT * FROM "+db.either("", db.quote(table.namespace)+".")+db.quote(table.name))
	}}
	return g.withSQL(db.t, func() (*sql.DB, func()) { return db.DB, func() {} })
}

func readDuckDB(t *testing.T, table sourceTable, text string) (columns []string, rows []row) {
	t.Helper()
	result, err := testenv.DuckDB(text)
	must(t, err)
	return result.Columns, rowsOf(table, result)
}

func rowsOf(table sourceTable, result testenv.Result) (rows []row) {
	for _, values := range result.Rows {
		r := row{}
		for i, value := range values {
			if value != "NULL" {
				r[result.Columns[i]] = value
			}
		}
		rows = append(rows, decodeBytes(table, r, func(text string) ([]byte, error) { return hex.DecodeString(text[min(2, len(text)):]) }))
	}
	return rows
}

func decodeBytes(table sourceTable, r row, decode func(string) ([]byte, error)) row {
	for _, c := range table.columns {
		if text, isSet := r[c.name]; isSet && kindOf(c) == bytesKind {
			if decoded, err := decode(text); err == nil {
				r[c.name] = string(decoded)
			}
		}
	}
	return r
}

// fold returns the rows that a history leaves.
func fold(table sourceTable, history []row) (rows []row) {
	identity := slices.DeleteFunc(slices.Clone(table.columns), func(c column) bool { return !c.isKey })
	hasKey := len(identity) > 0
	if !hasKey {
		identity = table.columns
	}

	byIdentity := map[string][]row{}
	for _, event := range history {
		switch id := textOf(identity, event); {
		case event["_op"] == "t":
			clear(byIdentity)
		case event["_op"] == "d":
			byIdentity[id] = byIdentity[id][min(1, len(byIdentity[id])):]
		case hasKey:
			for name := range strings.SplitSeq(event["_unavailable"], ",") {
				if earlier := byIdentity[id]; name != "" && len(earlier) > 0 {
					event[name] = earlier[0][name]
				}
			}
			byIdentity[id] = []row{event}
		default:
			byIdentity[id] = append(byIdentity[id], event)
		}
	}

	for _, equal := range byIdentity {
		rows = append(rows, equal...)
	}
	return rows
}

// newSearchTarget removes all indexes when the test ends, so tests that have one don't run in parallel.
func newSearchTarget(t *testing.T, scheme string, es *testenv.Elasticsearch) *target {
	call := func(method, path, body string, into any) {
		t.Helper()
		status, answer, err := es.Do(method, path, body)
		if err != nil || status != http.StatusOK {
			t.Fatalf("%s %s: %d %s %v", method, path, status, answer, err)
		}
		decoder := json.NewDecoder(bytes.NewReader(answer))
		decoder.UseNumber()
		must(t, decoder.Decode(into))
	}
	t.Cleanup(func() {
		var indexes map[string]any
		call("GET", "/*?expand_wildcards=all&filter_path=*.settings.index.uuid", "", &indexes)
		for index := range indexes {
			_, _, _ = es.Do("DELETE", "/"+index, "")
		}
	})

	g := &target{kind: elasticsearch, url: scheme + "+" + es.URL, plugin: elasticsearch, server: es}
	g.damage = func(m *model, table sourceTable) string { return damageIndex(t, m, table) }
	g.read = func(table sourceTable) (_ []string, rows []row) {
		var page struct {
			Scroll string `json:"_scroll_id"`
			Hits   struct {
				Hits []struct {
					Source map[string]any `json:"_source"`
				}
			}
		}
		index := "/" + strings.ToLower(table.name)
		var mappings map[string]struct {
			Mappings struct {
				Properties map[string]struct{ Type string }
			}
		}
		call("GET", index+"/_mapping", "", &mappings)
		var inBase64, inHex sourceTable
		for _, found := range mappings {
			for _, c := range table.columns {
				if found.Mappings.Properties[c.name].Type == "binary" {
					inBase64.columns = append(inBase64.columns, c)
				} else {
					inHex.columns = append(inHex.columns, c)
				}
			}
		}

		call("POST", index+"/_refresh", "", new(any))
		for call("POST", index+"/_search?scroll=1m", `{"size": 5000}`, &page); len(page.Hits.Hits) > 0; {
			for _, hit := range page.Hits.Hits {
				r := row{}
				for name, value := range hit.Source {
					if value != nil {
						r[name] = fmt.Sprint(value)
					}
				}
				rows = append(rows, decodeBytes(inHex, decodeBytes(inBase64, r, base64.StdEncoding.DecodeString), hex.DecodeString))
			}
			page.Hits.Hits = nil
			call("POST", "/_search/scroll", `{"scroll": "1m", "scroll_id": "`+page.Scroll+`"}`, &page)
		}
		call("DELETE", "/_search/scroll", `{"scroll_id": "`+page.Scroll+`"}`, new(any))
		return nil, rows
	}
	return g
}

// The kinds of values that clients show in several forms.
const (
	textKind = iota
	numberKind
	floatKind
	timeKind
	bytesKind
	pointKind
)

// wellKnownPoint finds a point in the hexadecimal digits of a geometry.
var wellKnownPoint = regexp.MustCompile(`0101000000[0-9a-f]{32}`)

func kindOf(c column) int {
	switch name := c.dataType; {
	case strings.HasSuffix(name, "int"), slices.Contains([]string{"integer", "decimal", "numeric", "year", "boolean"}, name):
		return numberKind
	case name == "geometry":
		return pointKind
	case strings.HasPrefix(name, "double"):
		return floatKind
	case strings.HasPrefix(name, "date"), strings.HasPrefix(name, "timestamp"):
		return timeKind
	case strings.HasSuffix(name, "blob"), strings.HasSuffix(name, "binary"), name == "bytea":
		return bytesKind
	}
	return textKind
}

// canonical returns one form for the texts that clients have for a value.
func canonical(c column, text string) string {
	switch kindOf(c) {
	case numberKind:
		if n, isNumber := new(big.Rat).SetString(strings.NewReplacer("true", "1", "false", "0").Replace(text)); isNumber {
			return n.RatString()
		}
	case pointKind:
		return cmp.Or(wellKnownPoint.FindString(text), wellKnownPoint.FindString(hex.EncodeToString([]byte(text))), text)
	case floatKind:
		if f, err := strconv.ParseFloat(text, 64); err == nil {
			return fmt.Sprint(f)
		}
	case timeKind:
		if strings.HasPrefix(text, "0000-00-00") { // MariaDB makes a zero date of the number 0
			return "zero"
		}
		for _, layout := range []string{time.DateOnly, time.DateTime, time.DateTime + "Z07:00"} {
			if at, err := time.Parse(layout, strings.Replace(text, "T", " ", 1)); err == nil {
				return at.UTC().Format(time.RFC3339Nano)
			}
		}
	}
	return strconv.Quote(text)
}

func textOf(columns []column, r row) string {
	var parts []string
	for _, c := range columns {
		if text, isSet := r[c.name]; isSet {
			parts = append(parts, c.name+"="+canonical(c, text))
		}
	}
	return strings.Join(parts, " ")
}

// wantedRows returns what the targets should have of a table.
func (db *database) wantedRows(table sourceTable) []row {
	db.t.Helper()
	_, rows := query(db.t, db.DB, "SELECT * FROM "+db.quote(table.name))
	return rows
}

// expectEqual fails the test unless each target has each table of a database, with its columns and its rows.
func expectEqual(db *database, targets ...*target) {
	db.t.Helper()
	for _, table := range db.tables() {
		want := db.wantedRows(table)
		for _, target := range targets {
			target.expect(db.t, table, want)
		}
	}
	if db.t.Failed() {
		db.t.FailNow()
	}
}

func (g *target) expect(t *testing.T, table sourceTable, want []row) {
	t.Helper()
	columns, rows := g.read(table)
	surplus := map[string]int{}
	for _, r := range rows {
		texts, _ := originals.Parse([]byte(r["_originals"])) // most rows have none
		for name, text := range texts {
			r[name] = string(text)
		}

		surplus[textOf(table.columns, r)]++
		for name := range r {
			if g.kind == elasticsearch && !slices.Contains(columns, name) {
				columns = append(columns, name)
			}
		}
	}
	for _, r := range want {
		surplus[textOf(table.columns, r)]--
	}

	var differences []string
	for _, name := range columns {
		if !strings.HasPrefix(name, "_") && !slices.ContainsFunc(table.columns, func(c column) bool { return c.name == name }) {
			differences = append(differences, "a column "+name)
		}
	}
	for text, count := range surplus {
		if count != 0 {
			differences = append(differences, fmt.Sprintf("%.400s: %+d", text, count))
		}
	}
	if slices.Sort(differences); len(differences) > 0 {
		t.Errorf("table %s in %s differs from its source by\n%s", table.name, g.kind, strings.Join(differences[:min(8, len(differences))], "\n"))
	}
}
