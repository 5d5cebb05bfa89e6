package pipelines

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestHashesAndMasksAreTheSameInColumnsAsInChanges loads all types without a key, and with a mask on each column. A wrong hash of a
// row would make its delete resync the table.
func TestHashesAndMasksAreTheSameInColumnsAsInChanges(t *testing.T) {
	tier.In(t, tier.Full, tier.Seeds)
	seed := testenv.Seed(t)

	for _, kind := range []string{postgres, mariaDB} {
		t.Run(kind, func(t *testing.T) {
			db, types := newDatabaseWithTypes(t, kind)
			types = slices.DeleteFunc(slices.Clone(types), func(t exactType) bool { // with NaN, these can't be hashed in any format
				return t.declared == "real[]" || t.declared == "double precision[]"
			})
			w, p := newThreeWays(db, seed, types, 1), newPipeline(db, iceberg)
			var rules, columns []string
			for column := range threeWaysWidth {
				columns = append(columns, fmt.Sprint("c", column))
			}
			allowed := "allow: [" + strings.Join(columns, ", ") + "]"
			for i := range w.rows {
				var masks, shown []string
				for column := range min(len(types)-i*threeWaysWidth, threeWaysWidth) {
					if strings.Contains(strings.Join(w.rows[i], ""), fmt.Sprintf(" c%d)", column)) {
						masks = append(masks, fmt.Sprintf("c%d: hash", column))
					} else {
						shown = append(shown, columns[column])
					}
				}
				rule := fmt.Sprintf(`mask: {%s}, allow: [%s], where: "row.n %% 50 != 0", add: {copy: "row.n * 2"}`,
					strings.Join(masks, ", "), strings.Join(shown, ", "))
				rules = append(rules, fmt.Sprintf("{match: fast%d, %s}, {match: late%[1]d, %[2]s}", i, rule))
			}
			p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, targets: {a: {url: 'TARGET0'}}, loads: {readers: 4},
				tables: [`+strings.Join(rules, ", ")+`, {match: "slow*", `+allowed+`}]}`)
			p.args = append(p.args, "--log-level", "info")

			w.fill(fastWay, rowsWay)
			p.once()
			w.fill(streamWay, rowsWay)
			p.once()

			_, folder, _ := strings.Cut(p.targets[0].url, "://")
			for i := range w.rows {
				p.expectOutput(fmt.Sprintf("fast%d format=columns", i), fmt.Sprintf("slow%d format=columns", i))
				from := func(way string) string {
					return fmt.Sprintf(" FROM iceberg_scan('%s/%s/%s%d')", folder, db.namespace, way, i)
				}
				if odd := inDuckDB(t, "SELECT min(n)"+from(rowsWay)+" GROUP BY _row_hash HAVING count(*) <> 2"); len(odd) > 0 {
					t.Errorf("the rows %v of slow%d have other hashes in the load than in the stream", odd, i)
				}
				got, want := inDuckDB(t, "SELECT *"+from(fastWay)), inDuckDB(t, "SELECT *"+from(streamWay))
				if len(want) == 0 || !slices.Equal(got, want) {
					t.Errorf("the masked rows of fast%d differ:\n got: %.900q\nwant: %.900q", i, without(got, want), without(want, got))
				}
			}
		})
	}
}

// TestThePrefilterLosesNoRow compares loads, in which the source evaluates a part of each filter, with the stream, in which it does not.
func TestThePrefilterLosesNoRow(t *testing.T) {
	tier.In(t, tier.Full)
	const noon = `timestamp("2024-03-10T12:00:00Z")`
	filters := []string{
		`row.n > 2`, `!(row.n >= 2)`, `row.n != 2`, `!(row.n == 2 || 0 > row.n)`, `row.n in [1, 3] && row.f != 0.5`,
		`row.s == "a"`, `!(row.s != "a") || row.n <= -1`, `row.at >= ` + noon, `row.at == ` + noon, `!(row.day < ` + noon + `)`,
		`row.n < 9 && row.s != "a"`, `row.n < 9 && (row.at < ` + noon + ` || row.b == true)`, `row.n < 9 && !(row.b == true)`,
	}

	for _, kind := range []string{postgres, mariaDB} {
		t.Run(kind, func(t *testing.T) {
			db := newDatabase(t, kind)
			rows := `(1, 1, 'a', '2024-03-10 12:00:00', '2024-03-11', true, 1), (2, 2, 'A', '2024-03-10 11:59:59.999999', '2024-03-10', false, 0.5),
				(3, 3, 'a ', '9999-12-31', '1000-01-01', NULL, NULL), (4, NULL, NULL, NULL, NULL, NULL, NULL), ` + db.either(
				"(5, -1, 'ä', '0000-00-00', '2025-00-00', 2, 0)", "(5, -1, 'ä', 'infinity', '-infinity', true, 'NaN')")
			var rules []string
			for i, filter := range filters {
				for _, way := range []string{fastWay, streamWay} {
					db.exec(fmt.Sprintf("CREATE TABLE %s%d (id int PRIMARY KEY, n int, s varchar(9), at %s, day date, b boolean, f float)",
						way, i, db.either("datetime(6)", []string{"timestamp", "timestamptz"}[i%2])))
					rules = append(rules, fmt.Sprintf("{match: %s%d, where: '%s'}", way, i, filter))
				}
			}
			fill := func(way string) {
				for i := range filters {
					db.exec(fmt.Sprintf("%s; INSERT INTO %s%d VALUES %s", db.either("SET sql_mode = ''", "SET timezone = UTC"), way, i, rows))
				}
			}
			p, targets := newSQLPipeline(db, sqlite)
			p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, targets: {a: {url: 'TARGET0'}}, tables: [`+strings.Join(rules, ", ")+`]}`)

			fill(fastWay)
			for _, table := range p.plan().Tables {
				if table.Prefilter == "" {
					t.Errorf("the plan shows no SQL for %s", table.Name)
				}
			}
			p.once()
			fill(streamWay)
			p.once()

			for i := range filters {
				targets[0].expectRows(fmt.Sprintf("SELECT (SELECT sum(1 << id) FROM fast%d) - (SELECT sum(1 << id) FROM late%[1]d)", i), "0")
			}
		})
	}
}
