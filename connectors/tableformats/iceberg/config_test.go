package iceberg

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
	"github.com/penstockio/penstock/internal/test/keypage"
	"github.com/penstockio/penstock/internal/test/shapetest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// wantFinding checks that the validation blames a key.
func wantFinding(t *testing.T, values config, key, words string) {
	t.Helper()
	err := settings.Validate(t.Context(), decode(t, values))

	wantError(t, err, words)
	if blamed, ok := errors.AsType[*connectapi.Error](err); !ok || blamed.Key != key {
		t.Fatalf("the error %q blames %+v, want %s", err, blamed, key)
	}
	if strings.Contains(err.Error(), "hunter2") {
		t.Fatalf("the error %q has a password", err)
	}
}

func TestWrongConfigurationsNameTheirKey(t *testing.T) {
	for _, c := range []struct {
		key, value, words string
		more              config
	}{
		{key: "iceberg.catalog.warehouse", value: "relative", words: "absolute path"},
		{key: "iceberg.catalog.warehouse", value: "/data/my lake", words: "blanks"},
		{key: "iceberg.catalog.warehouse", value: "/dev/null/lake", words: "writing a test file"},
		{key: "iceberg.catalog.warehouse", value: "azure://account", words: "azure://account/container/prefix"},
		{key: "iceberg.catalog.uri", value: "", words: "can't hold the catalog", more: config{"iceberg.catalog.warehouse": "s3://b"}},
		{key: "iceberg.catalog.uri", value: "postgresql://u:hunter2@db/x", words: "jdbc.password"},
		{key: "iceberg.catalog.uri", value: "jdbc:postgresql://db/x?password=hunter2", words: "jdbc.password"},
		{key: "iceberg.catalog.uri", value: "thrift://hive:9083", words: "neither"},
		{key: "iceberg.catalog.uri", value: "http://127.0.0.1:1", words: "connection refused"},
		{key: "iceberg.catalog.catalog-impl", value: "org.apache.iceberg.aws.glue.GlueCatalog", words: "REST interface"},
		{key: "iceberg.tables", value: "orders", words: "namespace.table"},
		{key: "iceberg.tables", value: "a.../../etc", words: "namespace.table"},
		{key: "iceberg.tables", value: "a.b", words: "route-regex", more: config{"iceberg.tables.route-field": "kind"}},
		{key: "iceberg.tables", value: "a.b", words: "does not exist", more: config{"connector.class": "IcebergSinkConnector"}},
		{key: "iceberg.tables.route-field", value: "", words: "needs the field", more: config{"iceberg.tables.dynamic-enabled": "true"}},
		{key: "iceberg.tables.default-partition-by", value: "day(at), week(at)", words: `"week(at)"`},
		{key: "iceberg.table.a.b.partition-by", value: "bucket(id)", words: "bucket(column, count)"},
		{key: "iceberg.table.emp.id-columns", value: "ip", words: "not in iceberg.tables", more: config{"iceberg.tables": "y.emp"}},
		{key: "iceberg.table.emp.partition-by", value: "qty", words: "namespace.table"},
		{key: "iceberg.table.a.emp.id-columns", value: "ip", words: "namespace b", more: config{"iceberg.tables.namespace": "b"}},
		{key: "iceberg.tables.write-mode", value: "append", words: "contradicts", more: config{"iceberg.tables.upsert-mode-enabled": "true"}},
		{key: "iceberg.index.dir", value: "/dev/null/index", words: "writing a test file"},
	} {
		warehouse := filepath.Join(t.TempDir(), "warehouse")
		values := config{"iceberg.catalog.warehouse": warehouse, "iceberg.index.dir": t.TempDir(), c.key: c.value}
		maps.Copy(values, c.more)

		wantFinding(t, values, c.key, c.words)
		if _, err := os.Stat(warehouse); err == nil {
			t.Errorf("the validation of %s=%s has created the warehouse", c.key, c.value)
		}
	}
}

func TestTablesAreNamedAfterTopics(t *testing.T) {
	l := newLake(t, nil)

	l.start().commit(jsonRecord(`{"n":1}`).in("db1.shop.Orders"), jsonRecord(`{"n":2}`).in("clicks"))
	l.start(config{"iceberg.tables.namespace": "raw"}).commit(jsonRecord(`{"n":3}`).in("db1.shop.Orders"))

	l.wantRowsIn("db1_shop.Orders", "1")
	l.wantRowsIn("default.clicks", "2")
	l.wantRowsIn("raw.Orders", "3")
}

func TestRecordsAreRoutedByAField(t *testing.T) {
	l := newLake(t, nil)
	l.config["iceberg.tables.route-field"] = "to"
	listed := l.start(config{"iceberg.tables": "x.a,x.all", "iceberg.table.x.a.route-regex": "a", "iceberg.table.x.all.route-regex": "a|b"})
	dynamic := l.start(config{"iceberg.tables.dynamic-enabled": "true"})

	listed.commit(numbered(0, jsonRecord(`{"to":"a"}`), jsonRecord(`{"to":"b"}`))...)
	listed.refuse(jsonRecord(`{"to":"c"}`).at(0, 2, 0), "no route-regex")
	dynamic.commit(jsonRecord(`{"to":"X.Named"}`))
	dynamic.refuse(jsonRecord(`{"to":"../x.y"}`).at(0, 1, 0), "not the name of a table")

	l.wantRowsIn("x.a", "a")
	l.wantRowsIn("x.all", "a", "b")
	l.wantRowsIn("x.named", "X.Named")
}

func TestARoutedRowLeavesItsOldTable(t *testing.T) {
	l := newLake(t, nil)
	task := l.start(config{
		"iceberg.tables": "x.k,x.p", "iceberg.tables.route-field": "after.name",
		"iceberg.table.x.k.route-regex": "k.*", "iceberg.table.x.p.route-regex": "p.*",
	})

	task.commit(numbered(0, fruit.insert(1, "kiwi"), fruit.insert(2, "kaki"), fruit.insert(3, "kumquat"))...)
	task.commit(numbered(3,
		fruit.event("u", []any{1, "kiwi"}, []any{1, "plum"}), fruit.event("u", []any{3, "kumquat"}, []any{3, "kiwano"}),
		fruit.delete(2, "kaki"), fruit.tombstone(2),
	)...)

	l.wantRowsIn("x.k", "3|kiwano")
	l.wantRowsIn("x.p", "1|plum")
	task.wantNoWarning()
}

func TestTheStatusWarnsOfUpsertsThatCannotBeRouted(t *testing.T) {
	task := newLake(t, nil).start(config{
		"iceberg.tables.dynamic-enabled": "true", "iceberg.tables.route-field": "to",
		"iceberg.tables.write-mode": "upsert", "iceberg.tables.default-id-columns": "id",
	})

	task.commit(jsonRecord(`{"id":1,"to":"x.a"}`))
	task.wantWarning("will also stay in its old table")
	task.commit(fruit.tombstone(1).at(0, 1, 0))
	task.wantWarning(dataLoss + "the tables keep rows that topic shop.fruit has deleted")
}

func TestANameThatIsAlsoAPathFailsOnlyItsRecord(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()

	task.refuse(jsonRecord(`{"a.b":1,"a":{"b":2}}`), "ReplaceField")
	task.commit(jsonRecord(`{"a.b":1}`).at(0, 1, 0))
	task.refuse(jsonRecord(`{"a":{"b":2}}`).at(0, 2, 0), "ReplaceField")
	task.commit(jsonRecord(`{"a.b":3}`).at(0, 3, 0))
	l.wantRows("1", "3")
}

func TestBranchLeavesMainAlone(t *testing.T) {
	l := newLake(t, nil)
	l.start().commit(fruit.insert(1, "kiwi"))

	staging := l.start(config{"iceberg.tables.default-commit-branch": "staging"})
	staging.commit(fruit.update(1, "plum"))
	staging.commit(fruit.insert(2, "fig").at(0, 1, 0))

	l.wantRows("1|kiwi")
	table := l.table(tableName)
	result, err := testenv.DuckDB(fmt.Sprintf("FROM iceberg_scan('%s', snapshot_from_id => %d)",
		table.MetadataLocation(), table.SnapshotByName("staging").SnapshotID))
	if err != nil || fmt.Sprint(result.Lines()) != "[1|plum 2|fig]" {
		t.Fatalf("the branch has %v, %v", result.Lines(), err)
	}
}

func TestPageListsTheKeys(t *testing.T) {
	keypage.CompareConnector(t, Sink, "go test -C connectors/tableformats ./iceberg -run PageLists -update")
}

func TestAcceptance(t *testing.T) {
	tier.In(t, tier.Full)
	l := newLake(t, config{"iceberg.catalog.type": "sql", "errors.tolerance": "none"})
	wrong := maps.Clone(l.config)
	wrong["iceberg.tables"] = "nameless"

	acceptance.Run(t, acceptance.Sink{
		Binary:    filepath.Join(must1(testenv.Build("iceberg")), "plugins", "penstock-connector-iceberg"),
		Connector: "iceberg",
		Config:    l.config,
		Wrong:     wrong,
		WrongKey:  "iceberg.tables",
		Record: func(i int) (key, value connectapi.Value) {
			return connectapi.Value{}, jsonRecord(fmt.Sprintf(`{"n":%d}`, i)).value
		},
		Bad: func() (key, value connectapi.Value) {
			return connectapi.Value{}, jsonRecord(`{"n":["no number"]}`).value
		},
		Check: func(t *testing.T, n int) {
			result, err := testenv.DuckDB(fmt.Sprintf("SELECT count(*), count(DISTINCT n) FROM iceberg_scan('%s') WHERE n < %d",
				l.table("default.acceptance").MetadataLocation(), n))
			if want := fmt.Sprintf("[%d|%[1]d]", n); err != nil || fmt.Sprint(result.Lines()) != want {
				t.Fatalf("rows and distinct rows are %v, %v; want %s", result.Lines(), err, want)
			}
		},
	})
}

func TestTablesThatCouldNotBeWrittenAreNotCreated(t *testing.T) {
	const key = "iceberg.tables.auto-create-props.format-version"
	for version, isRefused := range map[string]bool{"1": true, "2": false, "3": false, "4": true} {
		values := config{key: version, "topics": topic, "iceberg.catalog.warehouse": t.TempDir(), "iceberg.index.dir": t.TempDir()}

		if err := settings.Validate(t.Context(), decode(t, values)); (err != nil) != isRefused {
			t.Errorf("version %s: %v", version, err)
		}
	}
}

func TestKeysWithoutEffectGetAWarning(t *testing.T) {
	for key, values := range map[string]config{
		"iceberg.table.shop.fruits.partition-by":                {"iceberg.table.shop.fruits.partition-by": "name"},
		"iceberg.tables.auto-create-props.write.format.default": {"iceberg.tables.auto-create-props.write.format.default": "orc"},
		"iceberg.tables.delete-mode":                            {"iceberg.tables.delete-mode": "equality", "iceberg.tables.write-mode": "append"},
		"iceberg.tables.on-type-change":                         {"iceberg.tables.on-type-change": "replace", "transforms": "u", "transforms.u.type": "ExtractNewRecordState"},
		"iceberg.catalog.s3.access-key-id":                      {"iceberg.catalog.s3.access-key-id": "key"},
		"iceberg.catalog.token":                                 {"iceberg.catalog.token": "secret"},
		"iceberg.catalog.jdbc.user":                             {"iceberg.catalog.jdbc.user": "me"},
		"transforms.u.delete.tombstone.handling.mode": {
			"transforms": "u", "transforms.u.delete.tombstone.handling.mode": "drop", "transforms.u.type": "ExtractNewRecordState",
		},
	} {
		maps.Copy(values, config{"topics": topic, "iceberg.table.shop.fruit.id-columns": "id"})
		maps.Copy(values, config{"iceberg.catalog.warehouse": t.TempDir(), "iceberg.index.dir": t.TempDir()})

		findings, err := connectapi.FindingsOf(settings.Validate(shapetest.Context(t.Context(), values), decode(t, values)))

		if err != nil || len(findings) != 1 || findings[0].Key != key || len(findings[0].Warnings) != 1 {
			t.Errorf("want a warning for %s, got %+v, %v", key, findings, err)
		}
	}
}

func TestWhichAccessKeysAreIdle(t *testing.T) {
	const rest, postgres = "http://127.0.0.1:1", "jdbc:postgresql://127.0.0.1:1/db"
	for _, c := range []struct {
		uri, warehouse, keys, idle string
	}{
		{rest, "/w", "token s3.endpoint header.x rest.sigv4-enabled", ""},
		{rest, "w", "credential scope", ""},
		{rest, "w", "token credential scope jdbc.user", "credential scope jdbc.user"},
		{rest, "w", "scope", "scope"},
		{postgres, "s3://b/p", "jdbc.user jdbc.password s3.region token prefix", "token prefix"},
		{postgres, "file:///w", "client.region s3.session-token credential", "client.region s3.session-token credential"},
	} {
		values := config{"iceberg.catalog.uri": c.uri, "iceberg.catalog.warehouse": c.warehouse, "iceberg.index.dir": "/i"}
		for key := range strings.FieldsSeq(c.keys) {
			values["iceberg.catalog."+key] = "http://x"
		}
		s := must1(settings.New(decode(t, values), shapetest.Of(values)))

		idle := slices.DeleteFunc(strings.Fields(c.keys), func(key string) bool { return s.WhyIdle("iceberg.catalog."+key) == "" })

		if strings.Join(idle, " ") != c.idle {
			t.Errorf("%+v: these are idle: %v", c, idle)
		}
	}
}

func TestFlattenedEventWithAnotherTypeGetsARemedy(t *testing.T) {
	task := newLake(t, nil).start()
	changed := newSource(1, "id", integer, "name", integer)
	task.commit(record{key: valueOf(fruit.key, 1), value: valueOf(fruit.row, 1, "kiwi")})

	task.refuse(record{key: valueOf(changed.key, 2), value: valueOf(changed.row, 2, 7), offset: 1}, "drop the table", "--to latest --topic shop.fruit")
}

func TestWritePropertiesCountInPlaceOfTheTables(t *testing.T) {
	l := newLake(t, config{
		"iceberg.tables.auto-create-props.write.parquet.compression-codec": "snappy",
		"iceberg.tables.write-props.write.parquet.compression-codec":       "GZIP",
		"iceberg.tables.write-props.write.metadata.metrics.default":        "counts",
	})

	l.start().commit(jsonRecord(`{"n":1}`))

	file := l.contents().All()[0]
	result, err := testenv.DuckDB(fmt.Sprintf("SELECT compression FROM parquet_metadata('%s')", file.FilePath()))
	must(t, err)
	if got := result.Lines(); len(got) != 1 || got[0] != "GZIP" || len(file.LowerBoundValues()) > 0 {
		t.Errorf("the file has the codecs %q and the bounds %v, want GZIP and none", got, file.LowerBoundValues())
	}
}
