package pipelines

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// A table gets the same rows in three ways. A key that only a rule names keeps a load from any faster format.
const (
	fastWay, rowsWay, streamWay = "fast", "slow", "late"

	threeWaysWidth = 45 // columns
	// With a number of readers, tiny tables are not loaded in groups, which always take rows.
	threeWaysRules = `loads: {readers: 4}, tables: [{match: "slow*", key: [n]}, {match: "*"}]`
)

// threeWays has tables whose names are a way and a number.
type threeWays struct {
	*exactGenerator
	rows [][]string // the statements that insert the rows of each number, with @ for the table
}

// newThreeWays spreads types over tables. Each row has one value, so that an unusual one sends no other the way of rows. With padding,
// the tables are not tiny.
func newThreeWays(db *database, seed uint64, types []exactType, padding int) *threeWays {
	w := &threeWays{exactGenerator: &exactGenerator{Rand: rand.New(rand.NewPCG(seed, 0)), db: db}}
	types = slices.DeleteFunc(slices.Clone(types), func(t exactType) bool {
		return db.kind != postgres && !w.try("CREATE TEMPORARY TABLE probe (c "+t.declared+"); DROP TEMPORARY TABLE probe")
	})
	w.Shuffle(len(types), func(i, j int) { types[i], types[j] = types[j], types[i] })

	for columns := range slices.Chunk(types, threeWaysWidth) {
		definition, rows := "(n INT NOT NULL", []string{"INSERT INTO @ (n) SELECT 1000 + seq FROM " + db.series(padding)}
		for i, c := range columns {
			definition += fmt.Sprintf(", c%d %s", i, c.declared)
			for _, value := range c.values {
				rows = append(rows, fmt.Sprintf("INSERT INTO @ (n, c%d) VALUES (%d, %s)", i, len(rows), value))
			}
		}

		for _, way := range []string{fastWay, rowsWay, streamWay} {
			db.exec(fmt.Sprintf("CREATE TABLE %s%d %s)", way, len(w.rows), definition))
			if way != rowsWay {
				db.exec(fmt.Sprintf("ALTER TABLE %s%d ADD PRIMARY KEY (n)", way, len(w.rows)))
			} else if db.kind == postgres {
				db.exec(fmt.Sprintf("ALTER TABLE %s%d REPLICA IDENTITY FULL", way, len(w.rows)))
			}
		}
		w.rows = append(w.rows, rows)
	}
	return w
}

func (w *threeWays) fill(ways ...string) {
	for _, way := range ways {
		for i, rows := range w.rows {
			for _, statement := range rows {
				if !w.try(strings.Replace(statement, "@", fmt.Sprint(way, i), 1)) && w.db.kind == postgres {
					w.db.t.Fatalf("the source has refused %s", statement)
				}
			}
		}
	}
}

// run loads the tables of two ways, and then streams the rows of the third.
func (w *threeWays) run(p *pipeline, wantedFormat string) {
	w.fill(fastWay, rowsWay)
	w.db.exec(w.db.either("DO 0", "ANALYZE"))
	p.args = append(p.args, "--log-level", "info")
	p.once()
	w.fill(streamWay)
	p.once()

	for i := range w.rows {
		p.expectOutput(fmt.Sprintf("%s%d format=%s", fastWay, i, wantedFormat),
			fmt.Sprintf(`%s%d format=rows reason="only a rule names its key"`, rowsWay, i))
	}
}

// expectSame fails the test unless describe returns the same lines for a table in each of some ways, and at least one.
func (w *threeWays) expectSame(what string, describe func(table string) []string, ways ...string) {
	t := w.db.t
	t.Helper()
	for i := range w.rows {
		want := describe(fmt.Sprint(rowsWay, i))
		for _, way := range ways {
			if got := describe(fmt.Sprint(way, i)); len(want) == 0 || !slices.Equal(got, want) {
				t.Errorf("%s of %s%d differ:\n got: %.400q\nwant: %.400q", what, way, i, without(got, want), without(want, got))
			}
		}
	}
}

func inDuckDB(t *testing.T, query string) []string {
	t.Helper()
	result, err := testenv.DuckDB(query)
	must(t, err)
	return result.Lines()
}

func newDatabaseWithTypes(t *testing.T, kind string) (*database, []exactType) {
	db := newDatabase(t, kind)
	if kind != postgres {
		return db, typesOfMySQL
	}
	db.exec(userTypesInPostgres)

	// A value with several dimensions changes the type of its column, and so restarts the load.
	isNested := func(t exactType) bool { return t.declared == "grid" || strings.HasPrefix(t.values[0], "ARRAY[[") }
	return db, slices.DeleteFunc(typesOfPostgres(), isNested)
}

func TestLakesGetTheSameValuesInColumnsAsInRows(t *testing.T) {
	tier.In(t, tier.Full, tier.Seeds)
	seed := testenv.Seed(t)

	for _, kind := range []string{postgres, mariaDB} {
		t.Run(kind, func(t *testing.T) {
			db, types := newDatabaseWithTypes(t, kind)
			w, p := newThreeWays(db, seed, types, 1), newPipeline(db, iceberg, parquet)
			p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, `+threeWaysRules+`, targets: {a: {url: 'TARGET0'}, b: {url: 'TARGET1'}}}`)

			w.run(p, "columns")

			for _, g := range p.targets {
				_, folder, _ := strings.Cut(g.url, "://")
				files := func(table string) string { return "'" + folder + "/*/" + table + "/**/*.parquet'" }
				w.expectSame("the values in "+g.kind, func(table string) []string {
					return inDuckDB(t, "SELECT COLUMNS('^[nc]|^_originals')::VARCHAR FROM read_parquet("+files(table)+") WHERE n IS NOT NULL")
				}, fastWay, streamWay)
				w.expectSame("the statistics in "+g.kind, func(table string) []string {
					return inDuckDB(t, "SELECT path_in_schema, stats_min_value, stats_max_value, stats_null_count FROM parquet_metadata("+
						files(table)+") WHERE path_in_schema[1] <> '_' AND row_group_num_rows > 1")
				}, fastWay)
			}
		})
	}
}

func TestClickHouseGetsTheSameValuesInColumnsAsInRows(t *testing.T) {
	tier.In(t, tier.Oracle)
	seed := testenv.Seed(t)

	for _, kind := range []string{postgres, mySQL} {
		t.Run(kind, func(t *testing.T) {
			db, types := newDatabaseWithTypes(t, kind)
			w, p := newThreeWays(db, seed, types, 1), newPipeline(db, clickHouse)
			p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, `+threeWaysRules+`, targets: {a: {url: 'TARGET0'}}}`)

			w.run(p, "columns")

			w.expectSame("the values", func(table string) (lines []string) {
				_, rows := p.targets[0].read(sourceTable{name: table})
				for _, r := range rows {
					delete(r, "_version")
					lines = append(lines, fmt.Sprint(r))
				}
				return slices.Sorted(slices.Values(lines))
			}, fastWay, streamWay)
		})
	}
}

var (
	copiedTypes = regexp.MustCompile(`^(boolean|smallint|integer|bigint|real|double precision|numeric|text|varchar|char|bpchar|` +
		`date|timestamp|timestamptz|uuid|bytea|json|jsonb|mood|amount)(\(\d+(,\d+)?\))?$`)
	typesCopiedWithFullSchema = regexp.MustCompile(`^(timetz|inet|cidr|macaddr|varbit|(integer|text|varchar\(3\)|date|numeric)\[\])$`)
)

func TestPostgreSQLGetsTheSameValuesByCopyAsInRows(t *testing.T) {
	tier.In(t, tier.Full, tier.Seeds)
	seed := testenv.Seed(t)

	for _, options := range []string{"schema: full", "mode: history"} {
		t.Run(options, func(t *testing.T) {
			db, types := newDatabaseWithTypes(t, postgres)
			types = slices.DeleteFunc(types, func(t exactType) bool {
				isOfFullSchema := options == "schema: full" && typesCopiedWithFullSchema.MatchString(t.declared)
				return !copiedTypes.MatchString(t.declared) && !isOfFullSchema
			})
			w := newThreeWays(db, seed, types, 1000)
			p, targets := newSQLPipeline(db, postgres)
			p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, `+threeWaysRules+`, targets: {a: {url: 'TARGET0', `+options+`}}}`)

			w.run(p, "native")

			targets[0].run("CREATE EXTENSION IF NOT EXISTS hstore")
			read := func(table, without string) (lines []string) {
				query := fmt.Sprintf("SELECT n, key, to_json(value) FROM %s%s t, each(hstore(t)) "+
					"WHERE n IS NOT NULL AND value IS NOT NULL AND key !~ '%s'", targets[0].schema, table, without)
				for _, r := range (client{t: t, kind: postgres, url: targets[0].url}).read(query) {
					lines = append(lines, strings.Join(r, " "))
				}
				return slices.Sorted(slices.Values(lines))
			}
			w.expectSame("the values", func(table string) []string { return read(table, "^_") }, fastWay, streamWay)
			w.expectSame("the operations", func(table string) []string { return read(table, "^_ts|^_row_number|^c") }, fastWay)
		})
	}
}

func TestRulesAndModesKeepTheFastFormats(t *testing.T) {
	tier.In(t, tier.Full)
	for kind, format := range map[string]string{iceberg: "columns", postgres: "native"} {
		t.Run(kind, func(t *testing.T) {
			db := newDatabase(t, postgres)
			db.exec(`CREATE TABLE orders (id int PRIMARY KEY, secret text, region text, total numeric(8,2));
				INSERT INTO orders SELECT n, 'hidden-' || n, 'r' || n % 3, n FROM generate_series(1, 3000) n;
				CREATE TABLE people (id int PRIMARY KEY, name text); CREATE TABLE notes (text text);
				ALTER TABLE notes REPLICA IDENTITY FULL; ANALYZE`)
			p, layout := newPipeline(db, kind), map[string]string{iceberg: ", partition_by: [region]"}[kind]
			p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, targets: {a: {url: 'TARGET0', mode: soft_delete}}, tables: [
				{match: orders, exclude: [secret]`+layout+`}, {match: people, mask: {name: hash}}, {match: notes, key: [text]}]}`)

			var reasons []string
			for _, table := range p.plan().Tables {
				reasons = append(reasons, table.SlowLoad)
			}
			p.args = append(p.args, "--log-level", "info")
			p.once()

			if want := []string{"only a rule names its key", "", ""}; !slices.Equal(reasons, want) {
				t.Errorf("the plan has the reasons %q, want %q", reasons, want)
			}
			p.expectOutput("orders format=" + format)
			_, rows := p.targets[0].read(sourceTable{namespace: db.namespace, name: "orders"})
			isWrong := func(r row) bool {
				return r["total"] != r["id"]+".00" || r["secret"] != "" || r["_is_deleted"] != "false"
			}
			if i := slices.IndexFunc(rows, isWrong); len(rows) != 3000 || i >= 0 {
				t.Errorf("the target has %d rows, such as %v", len(rows), rows[max(i, 0):][:min(len(rows), 1)])
			}
		})
	}
}

func TestARangeThatCopyCannotPassIsRepeatedAsRows(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE t (id int PRIMARY KEY, numbers bigint[]); INSERT INTO t SELECT n, '{1}' FROM generate_series(1, 2000) n;
		UPDATE t SET numbers = array_fill(7, '{1000}') WHERE id = 1500; ANALYZE`)
	p, targets := newSQLPipeline(db, postgres)
	p.useFile(db, `{name: shop, source: {url: 'SOURCE', config: {replica.max.row.bytes: 5000}}, targets: {a: {url: 'TARGET0', schema: full}}}`)
	p.args = append(p.args, "--log-level", "info")

	p.once()

	p.expectOutput("native rows have failed, so a load goes on with rows")
	targets[0].expectRows("SELECT count(*), sum(cardinality(numbers)) FROM @t", "2000,2999")
}
