package pipelines

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run pipelines or copies into other targets than search and lakes.

// countOf returns how many statements of a kind a server of MySQL has run.
func (g *sqlTarget) countOf(kind string) (count int) {
	must(g.t, g.QueryRow("SHOW GLOBAL STATUS LIKE 'Com_"+kind+"'").Scan(new(string), &count))
	return count
}

func TestSQLTargetsGetTheSameValuesInColumnsAndByLoadData(t *testing.T) {
	tier.In(t, tier.Full, tier.Seeds)
	seed := testenv.Seed(t)

	for kind, options := range map[string]string{postgres: "mode: mirror", mariaDB: "schema: full"} {
		t.Run(kind, func(t *testing.T) {
			db, types := newDatabaseWithTypes(t, kind)
			w := newThreeWays(db, seed, types, 200)
			p, targets := newSQLPipeline(db, mariaDB, postgres)
			p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, `+threeWaysRules+`, targets: {a: {url: 'TARGET0', `+options+`}, b: {url: 'TARGET1'}}}`)
			loads := targets[0].countOf("load")

			w.run(p, "columns")

			for _, g := range targets {
				w.expectSame("the values in "+g.kind, func(table string) (lines []string) {
					for _, r := range (client{t: t, kind: g.kind, url: g.url}).read("SELECT * FROM " + g.schema + table + " ORDER BY n") {
						lines = append(lines, strings.Join(r, " "))
					}
					return lines
				}, fastWay, streamWay)
			}
			if targets[0].countOf("load") == loads {
				t.Error("the target has got no LOAD DATA")
			}
		})
	}
}

func TestLoadDataNeitherSkipsNorChangesARow(t *testing.T) {
	tier.In(t, tier.Full)
	for columns, refusal := range map[string]string{"n TINYINT": "range", "n INT UNIQUE": "Duplicate", "n INT CHECK (n < 5)": "CONSTRAINT"} {
		t.Run(columns, func(t *testing.T) {
			db := newDatabase(t, postgres)
			db.fill("t", 500)
			db.exec("UPDATE t SET n = 300 WHERE id = 250")
			p, targets := newSQLPipeline(db, mariaDB)
			targets[0].run(fmt.Sprintf("CREATE TABLE t (id INT PRIMARY KEY, %s, note TEXT)", columns))

			code, printed := withOptions(db, p, "adopt: true").tryOnce()

			if code != 1 || !strings.Contains(printed, refusal) {
				t.Errorf("it has exited with %d, want 1 and %q", code, refusal)
			}
			targets[0].expectRows("SELECT count(*) FROM t", "0")
		})
	}
}
