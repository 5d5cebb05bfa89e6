package pipelines

import (
	"fmt"
	"maps"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func (db *database) fillOrders() {
	db.exec("CREATE TABLE orders (id INT PRIMARY KEY, v INT, note VARCHAR(20), price DECIMAL(6,2), day DATE)",
		"INSERT INTO orders SELECT seq, 0, 'first', 1.25, '2024-02-29' FROM "+db.series(comparedRows))
}

// takeOverInPostgres adopts the copy of the table orders after some changes, and expects that only those are written.
func takeOverInPostgres(db, copied *database) {
	db.t.Helper()
	copied.exec("CREATE TABLE versions AS SELECT id, xmin::text AS version FROM orders")
	db.changeElevenRows()
	p := newPipelineOf(db.t, db.url, postgres, targetIn(copied))

	_, plan := p.run(slices.Concat([]string{"plan"}, p.args, []string{"--adopt"})...)
	p.adoptOnce()

	if !strings.Contains(plan, "the existing table is compared") {
		db.t.Errorf("the plan does not say that the table is compared:\n%s", plan)
	}
	expectEqual(db, p.targets...)
	expectRows(db.t, copied.DB, "SELECT id FROM orders o LEFT JOIN versions USING (id) WHERE o.xmin::text IS DISTINCT FROM version ORDER BY id",
		strings.Trim(fmt.Sprint(changedIDs), "[]"))

	db.exec("ALTER TABLE orders ADD size INT", "UPDATE orders SET size = 1 WHERE id = 7", "DELETE FROM orders WHERE id = 8")
	p.adoptOnce()
	expectEqual(db, p.targets...)
}

// dumpInto copies the tables of a PostgreSQL database with pg_dump.
func (db *database) dumpInto(other *database) {
	db.t.Helper()
	server := testenv.SharedPostgres(db.t)
	output, err := exec.Command("bash", "-o", "pipefail", "-c", `"$0" --no-publications "$1" | "$2" --quiet --set ON_ERROR_STOP=1 "$3"`,
		server.Program("pg_dump"), db.url, server.Program("psql"), other.url).CombinedOutput()
	if err != nil {
		db.t.Fatalf("%v: %s", err, output)
	}
}

func TestACopyByPgDumpIsComparedAndKept(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	db.fillOrders()
	db.dumpInto(copied)

	takeOverInPostgres(db, copied)
}

func TestACopyByDebeziumsSinkIsComparedAndKept(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	db.fillOrders()
	s := startEventServer(db, "java")
	folder, err := testenv.DebeziumJars("jdbc")
	must(t, err)
	jars, _ := filepath.Glob(filepath.Join(folder, "*.jar"))
	s.AddJavaPlugin(t, "jdbc", jars...)

	address, _ := url.Parse(copied.url)
	s.file.Targets["jdbc"] = api.PipelineTarget{Connector: map[string]string{
		"connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector", "penstock.plugin": "java",
		"connection.url": "jdbc:postgresql://" + address.Host + "/" + copied.name, "connection.username": "postgres",
		"connection.password": "secret", "insert.mode": "upsert", "primary.key.mode": "record_key", "schema.evolution": "basic",
	}}
	s.apply()
	s.awaitIDs(copied.DB, "orders", comparedRows, comparedRows*(comparedRows+1)/2)
	_, err = s.Client().PausePipeline(t.Context(), s.file.Name)
	must(t, err)
	s.await("the pipeline is paused", func(status api.PipelineStatus) bool { return status.Targets[0].State == api.Paused })

	takeOverInPostgres(db, copied)
}

// pyIcebergCopy writes the table orders in two files, and names its last version as a folder of Penstock does.
const pyIcebergCopy = `
import datetime, decimal, shutil, sys
import pyarrow as pa
from pyiceberg.catalog.sql import SqlCatalog

folder, count = sys.argv[1], int(sys.argv[2])
schema = pa.schema([("id", pa.int32()), ("v", pa.int32()), ("note", pa.string()), ("price", pa.decimal128(6, 2)), ("day", pa.date32())])
rows = [dict(id=i + 1, v=0, note="first", price=decimal.Decimal("1.25"), day=datetime.date(2024, 2, 29)) for i in range(count)]
catalog = SqlCatalog("own", uri="sqlite:///:memory:")
catalog.create_namespace("public")
table = catalog.create_table("public.orders", schema, location=folder)
for half in rows[: count // 2], rows[count // 2 :]:
    table.append(pa.Table.from_pylist(half, schema))
shutil.copy(table.metadata_location, folder + "/metadata/v1.metadata.json")
open(folder + "/metadata/version-hint.text", "w").write("1")
`

func TestACopyByPyIcebergIsComparedAndKept(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.fillOrders()
	p := newPipeline(db, iceberg)
	folder := filepath.Join(strings.TrimPrefix(p.targets[0].url, "iceberg://"), "public", "orders")
	python, err := testenv.Python("pyiceberg")
	must(t, err)
	if output, err := exec.Command(python, "-c", pyIcebergCopy, folder, fmt.Sprint(comparedRows)).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}

	db.changeElevenRows()
	p.adoptOnce()

	expectEqual(db, p.targets...)
	expectReadable(db, p)
	stored, err := testenv.DuckDB("SELECT sum(record_count) FROM iceberg_metadata('" + folder + "') " +
		"WHERE manifest_content = 'DATA' AND status != 'DELETED'")
	must(t, err)
	if want := fmt.Sprint(comparedRows + len(changedIDs)); stored.Rows[0][0] != want {
		t.Errorf("the data files have %s rows, and not the %s of the copy and its repairs", stored.Rows[0][0], want)
	}

	db.exec("ALTER TABLE orders ADD size INT", "UPDATE orders SET size = 1 WHERE id = 7", "DELETE FROM orders WHERE id = 8")
	p.adoptOnce()
	expectEqual(db, p.targets...)
}

// pyIcebergLeftovers writes a table for each of its arguments, as another tool may have left it. All have the columns of the source.
const pyIcebergLeftovers = `
import shutil, sys
import pyarrow as pa, pyarrow.parquet as pq
from pyiceberg.catalog.sql import SqlCatalog

catalog = SqlCatalog("own", uri="sqlite:///:memory:")
catalog.create_namespace("public")
for name in sys.argv[2:]:
    folder, ids = sys.argv[1] + "/public/" + name, list(range(1, 201)) * (2 if name == "repeated" else 1)
    rows = pa.table({"id": pa.array(ids, "int32"), "secret": ["zzclear"] * len(ids)})
    if name != "hidden":
        rows = rows.append_column(pa.field("__op", pa.string(), nullable=name != "required"), [["c"] * len(ids)])
    table = catalog.create_table("public." + name, rows.schema, location=folder)
    if name.startswith("imported"):
        paths = [folder + "/import.parquet", sys.argv[1] + "/" + name + ".parquet"]
        pq.write_table(rows[:100], paths[0])
        pq.write_table(pa.table(rows[100:].columns, schema=table.schema().as_arrow()), paths[1])  # with field ids
        table.add_files(paths)
    else:
        table.append(rows)
    shutil.copy(table.metadata_location, folder + "/metadata/v1.metadata.json")
    open(folder + "/metadata/version-hint.text", "w").write("1")
`

func TestIcebergTablesOfOtherToolsAreAdoptedAsThePlanSays(t *testing.T) {
	tier.In(t, tier.Full)
	const emptied = "the columns that the pipeline does not write (%s) become null, and the rows of the existing table are replaced, since %s"
	cases := map[string]struct{ plan, counts string }{ // the counts are those of rows, secrets and values of __op
		"extra":           {"the existing table is compared", "200|200|199"},
		"repeated":        {"the existing table is compared", "200|200|0"},
		"imported":        {fmt.Sprintf(emptied, "__op", "it has files without field ids"), "200|200|0"},
		"hidden":          {fmt.Sprintf(emptied, "secret", "its rules hide"), "200|0"},
		"imported_hidden": {fmt.Sprintf(emptied, "secret, __op", "its rules hide"), "200|0|0"},
		"required":        {"column __op is required, but the source lacks it or a rule excludes it", "200|200|200"},
	}
	db := newDatabase(t, postgres)
	p := newPipeline(db, iceberg)
	warehouse, names := strings.TrimPrefix(p.targets[0].url, "iceberg://"), slices.Sorted(maps.Keys(cases))
	for _, name := range names {
		db.exec("CREATE TABLE "+name+" (id INT PRIMARY KEY, secret TEXT)", "INSERT INTO "+name+" SELECT generate_series(1, 200), 'zzclear'")
	}
	db.exec("UPDATE extra SET secret = 'changed' WHERE id = 7")
	python, err := testenv.Python("pyiceberg")
	must(t, err)
	if output, err := exec.Command(python, append([]string{"-c", pyIcebergLeftovers, warehouse}, names...)...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	p.useFile(db, "name: shop\nsource: {url: 'SOURCE'}\ntables: [{match: '*hidden', exclude: [secret]}, {match: '*', allow: [secret]}]\n"+
		"targets: {lake: {url: 'TARGET0', adopt: true}}")

	_, plan := p.run("plan", "-f", p.args[1])
	p.expectFailure("required is paused", cases["required"].plan)

	for name, c := range cases {
		if !strings.Contains(strings.Join(strings.Fields(plan), " "), c.plan) {
			t.Errorf("the plan lacks %q:\n%s", c.plan, plan)
		}
		counted, err := testenv.DuckDB("SELECT count(COLUMNS(*)) FROM iceberg_scan('" + filepath.Join(warehouse, "public", name) + "')")
		if err != nil || counted.Lines()[0] != c.counts {
			t.Errorf("table %s has the counts %v, want %s: %v", name, counted.Lines(), c.counts, err)
		}
	}

	if printed := p.output.String(); strings.Contains(printed, "the table is new") || strings.Contains(printed, "hidden is paused") {
		t.Error("a table is said to be new, or is paused against its plan")
	}
	for path, stays := range map[string]bool{"public/imported_hidden/import.parquet": false, "imported_hidden.parquet": true} {
		if _, err := os.Stat(filepath.Join(warehouse, path)); (err == nil) != stays {
			t.Errorf("the file %s stays: %t, want %t", path, err == nil, stays)
		}
	}

	must(t, os.RemoveAll(filepath.Join(warehouse, "public", "required")))
	db.exec("UPDATE imported SET secret = 'later' WHERE id = 8",
		"ALTER TABLE hidden ADD flag BOOLEAN DEFAULT random() < 0.5") // which takes another load
	p.once()
	p.expectVerified()
}

func TestACopyWithOtherColumnsOrUnmaskedValuesIsReplaced(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	db.exec("CREATE TABLE narrow (id INT PRIMARY KEY, v INT); INSERT INTO narrow VALUES (1, 1)",
		"CREATE TABLE secret (id INT PRIMARY KEY, v TEXT); INSERT INTO secret VALUES (1, 'a')")
	copied.exec("CREATE TABLE narrow (id INT PRIMARY KEY); INSERT INTO narrow VALUES (1)",
		"CREATE TABLE secret (id INT PRIMARY KEY, v TEXT); INSERT INTO secret VALUES (1, 'a')")
	p := newPipelineOf(t, db.url, postgres, targetIn(copied))
	p.useFile(db, "name: shop\nsource: {url: 'SOURCE'}\ntables: [{match: secret, mask: {v: 'null'}}, {match: '*', allow: [v]}]\n"+
		"targets: {copy: {url: 'TARGET0', adopt: ['*']}}")

	_, plan := p.run("plan", "-f", p.args[1])
	p.once()

	for _, why := range []string{"replaced, since it has other columns", "replaced, since its rules hide"} {
		if !strings.Contains(strings.Join(strings.Fields(plan), " "), why) {
			t.Errorf("the plan lacks %q:\n%s", why, plan)
		}
	}
	expectRows(t, copied.DB, "SELECT v FROM narrow UNION ALL SELECT count(v) FROM secret", "1 0")
}
