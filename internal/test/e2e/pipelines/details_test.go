package pipelines

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// respelling is a column in which some rows get a value that equals the first one, or nearly so, but is written in another way.
type respelling struct {
	column, declaration, first string
	others                     []string
}

var jsonRespellings = []string{
	`'{"b": 2, "a": 1}'`,
	`'{"a": 7, "a": 1, "b": 2}'`,
	`'{"a":1,"b":2}'`,
	`'{"a": 1.0, "b": 2}'`,
	`'{"a": 1.00, "b": 20e-1}'`,
	`'{"\u0061": 1, "b": 2, "c": [-0, -0.0, 1E2, 1.50e-7, "<é>"]}'`,
}

var respellings = map[string][]respelling{
	postgres: {
		{"amount", "NUMERIC", "1.5", []string{"1.50", "1.5" + strings.Repeat("0", 40)}},
		{"amounts", "NUMERIC[]", "'{1.5}'", []string{"'{1.50}'"}},
		{"ratio", "FLOAT8", "0", []string{"'-0'"}},
		{"ratios", "FLOAT4[]", "'{0}'", []string{"'{-0}'"}},
		{"doc", "JSON", `'{"a": 1, "b": 2}'`, jsonRespellings},
		{"docs", "JSON[]", `ARRAY['{"a": 1, "b": 2}'::json]`, []string{`ARRAY['{"b": 2, "a": 1}'::json]`}},
		{"parsed", "JSONB", `'{"a": 1.0}'`, []string{`'{"a": 1}'`}},
	},
	mariaDB: {
		{"doc", "JSON", `'{"a": 1, "b": 2}'`, jsonRespellings[:5]},
		{"place", "GEOMETRY", "ST_PointFromText('POINT(1 2)', 3857)", []string{"ST_PointFromText('POINT(1 2)', 3395)", "POINT(1, 2)"}},
	},
}

func TestAComparisonWritesWhatALoadWould(t *testing.T) {
	tier.In(t, tier.Full)
	for _, source := range []string{postgres, mariaDB} {
		t.Run(source, func(t *testing.T) { testRespellings(t, source, postgres, mariaDB, sqlite, iceberg) })
	}
}

func TestAComparisonWritesWhatALoadWouldInAllTargets(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, kinds := range [][]string{{mySQL, clickHouse, delta, hudi}, {elasticsearch, mongoDB, redis, "meilisearch"}} {
		for _, source := range []string{postgres, mariaDB} {
			t.Run(strings.Join(kinds, "+")+" from "+source, func(t *testing.T) { testRespellings(t, source, kinds...) })
		}
	}
}

// testRespellings changes values while the log is lost, and compares the resynced table with a copy that is loaded afterwards.
func testRespellings(t *testing.T, source string, kinds ...string) {
	db := newDatabaseAlone(t, source)
	declarations, values := []string{"id INT PRIMARY KEY"}, []string{"seq"}
	var updates []string
	for _, r := range respellings[source] {
		declarations, values = append(declarations, r.column+" "+r.declaration), append(values, r.first)
		for _, other := range r.others {
			updates = append(updates, fmt.Sprintf("UPDATE compared SET %s = %s WHERE id = %d", r.column, other, len(updates)+1))
		}
	}
	columns := " (" + strings.Join(declarations, ", ") + ")"
	db.exec("CREATE TABLE compared"+columns, "INSERT INTO compared SELECT "+strings.Join(values, ", ")+" FROM "+db.series(100))

	var targets []*target
	for _, kind := range kinds {
		targets = append(targets, newEdgeTarget(t, kind))
	}
	p := newPipelineOf(t, db.url, db.either(mySQL, postgres), targets...)
	p.once()

	db.exec(updates...)
	db.exec("CREATE TABLE loaded"+columns, "INSERT INTO loaded SELECT * FROM compared")
	db.loseLog()
	p.once()

	for _, g := range targets {
		compared, loaded := g.rowsByID(db, "compared"), g.rowsByID(db, "loaded")
		for _, id := range slices.Sorted(maps.Keys(loaded)) {
			if compared[id] != loaded[id] {
				t.Errorf("%s has %s after the comparison, and %s after a load", g.kind, compared[id], loaded[id])
			}
		}
	}
	p.expectVerified()
}

// rowsByID returns the texts of the source's columns in the rows of a table.
func (g *target) rowsByID(db *database, name string) map[string]string {
	tables := db.tables()
	table := tables[slices.IndexFunc(tables, func(t sourceTable) bool { return t.name == name })]

	texts := map[string]string{}
	_, rows := g.read(table)
	for _, r := range rows {
		for _, c := range table.columns {
			texts[r["id"]] += fmt.Sprintf("%s=%q ", c.name, r[c.name])
		}
	}
	return texts
}

func TestKeysWithAnotherScaleLeaveNoRowsBehind(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id NUMERIC PRIMARY KEY, v INT)", "INSERT INTO t SELECT seq + 0.5, 0 FROM "+db.series(100))
	p := newPipeline(db, iceberg, sqlite, mariaDB, postgres)
	p.once()

	db.exec("UPDATE t SET id = round(id, 2) WHERE id < 3")
	db.loseLog()
	p.once()
	db.exec("UPDATE t SET v = 9 WHERE id = 1.5", "DELETE FROM t WHERE id = 2.5")
	p.once()

	for _, g := range p.targets {
		if rows := g.rowsByID(db, "t"); len(rows) != 99 || rows["1.50"] != `id="1.50" v="9" ` {
			t.Errorf("%s has %d rows, and %q for the key 1.50", g.kind, len(rows), rows["1.50"])
		}
	}
}

func TestVerifyFindsAndRepairsValuesThatAreStoredInAnotherWay(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id NUMERIC PRIMARY KEY, amount NUMERIC, doc JSON)",
		`INSERT INTO t SELECT seq + 0.5, 1.50, '{"a": 1, "b": 2}' FROM `+db.series(10))
	p := newPipeline(db, sqlite, postgres)
	p.once()

	p.targets[0].exec(`UPDATE t SET id = '1.50' WHERE id = '1.5'; UPDATE t SET amount = '1.5' WHERE id = '2.5';
		UPDATE t SET doc = '{"b": 2, "a": 1}' WHERE id = '3.5'`)
	report := p.verify()

	i := slices.IndexFunc(report.Tables, func(r api.TableVerification) bool { return r.Verdict == api.VerdictDiffers })
	if want := map[string]int64{"id": 1, "amount": 1, "doc": 1}; i < 0 || !maps.Equal(report.Tables[i].Columns, want) {
		t.Errorf("verify has found %+v", report.Tables)
	}
	if repaired := p.verify("--repair"); !repaired.IsEqual {
		t.Errorf("the repair has left %+v", repaired.Tables)
	}
	expectEqual(db, p.targets...)
}
