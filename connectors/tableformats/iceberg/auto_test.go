package iceberg

import (
	"fmt"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/tier"
)

var (
	unwrap   = config{"transforms": "u", "transforms.u.type": "io.debezium.transforms.ExtractNewRecordState"}
	plainKey = structOf("", "id", integer)
	plainRow = structOf("Fruit", "id", integer, "name", text)
)

// rowMaker returns the record for a row of the table fruit.
type rowMaker func(id int, name string) record

// withSchemas makes records of two schemas. Those without a schema for the key have none.
func withSchemas(key, row *connectapi.Schema) rowMaker {
	return func(id int, name string) record {
		r := record{value: valueOf(row, id, name)}
		if key != nil {
			r.key = valueOf(key, id)
		}
		return r
	}
}

// asJSON makes records without schemas, whose values also have these members.
func asJSON(more string) rowMaker {
	return func(id int, name string) record {
		r := jsonRecord(fmt.Sprintf(`{"id":%d,"name":%q%s}`, id, name, more))
		r.key = connectapi.NewValue(nil, fmt.Appendf(nil, `{"id":%d}`, id))
		return r
	}
}

// wantWaitingRows checks how many rows the next commit adds. That is much quicker than to read the table.
func (s *sinkTask) wantWaitingRows(want int) {
	s.Helper()
	if got := len(s.Writers[tableName].Buffer.NewRows()); got != want {
		s.Fatalf("%d rows wait for their commit, want %d", got, want)
	}
}

func TestAutoUpsertsWhereTheIntentIsClear(t *testing.T) {
	withType := structOf("", "id", integer, "name", connectapi.NewSchema(connectapi.TypeString).Name("io.debezium.data.Enum").MustBuild())
	for name, c := range map[string]struct {
		config config
		row    rowMaker
	}{
		"ValueToKey":          {nil, withSchemas(plainKey, fruit.row)},
		"SetSchemaMetadata":   {nil, withSchemas(fruit.key, plainRow)},
		"Debezium's types":    {nil, withSchemas(plainKey, withType)},
		"transform":           {unwrap, asJSON("")},
		"__deleted":           {nil, asJSON(`,"__deleted":"false"`)},
		"__op":                {nil, asJSON(`,"__op":"u"`)},
		"id columns":          {config{"iceberg.tables.default-id-columns": "id"}, asJSON("")},
		"id columns of table": {config{"iceberg.table.shop.fruit.id-columns": "id"}, withSchemas(plainKey, plainRow)},
	} {
		t.Run(name, func(t *testing.T) {
			task := newLake(t, c.config).start()

			task.write(numbered(0, c.row(1, "one"), c.row(2, "two"), c.row(1, "uno"), record{key: c.row(2, "").key})...)

			task.wantWaitingRows(1)
			task.wantNoWarning()
		})
	}
}

func TestRewrittenDeletesNeedNoKeyBesideIDColumns(t *testing.T) {
	tier.In(t, tier.Full)
	l := newLake(t, config{"iceberg.tables.default-id-columns": "id"})
	row := func(id int, deleted bool) record {
		return jsonRecord(fmt.Sprintf(`{"id":%d,"__deleted":"%t"}`, id, deleted))
	}
	task := l.start()
	task.commit(numbered(0, row(1, false), row(2, false))...)

	task.commit(numbered(2, row(1, false), row(2, true), record{})...)

	l.wantRows("false|1")
	task.wantNoWarning()
}

func TestAutoWarnsIfAppendedRowsSeemToChange(t *testing.T) {
	plain, keyless := withSchemas(plainKey, plainRow), withSchemas(nil, plainRow)
	withHeader := plain(1, "one")
	withHeader.header = "__op"
	forSome := withTransform("ExtractNewRecordState", "predicate=p")

	for words, c := range map[string]struct {
		config  config
		records []record
	}{
		"names of Debezium's events":     {nil, []record{withSchemas(nil, fruit.row)(1, "one")}},
		"has the transform":              {unwrap, []record{keyless(1, "one")}},
		"ExtractNewRecordState. An":      {forSome, []record{plain(1, "one")}},
		"the header __op":                {nil, []record{withHeader}},
		"a key has come twice":           {nil, []record{plain(1, "one"), plain(1, "uno")}},
		"since its records are appended": {nil, []record{plain(1, "one"), {key: valueOf(plainKey, 1)}}},
		"earlier ones were appended":     {nil, []record{plain(1, "one"), fruit.tombstone(1)}},
		"earlier ones have changed rows": {nil, []record{fruit.tombstone(1), plain(1, "one")}},
		"since they have no key":         {config{"iceberg.tables.default-id-columns": "id"}, []record{keyless(1, "one"), {}}},
	} {
		t.Run(words, func(t *testing.T) {
			task := newLake(t, c.config).start()

			task.write(numbered(0, c.records...)...)

			task.wantWarning(words)
		})
	}
}

func TestAppendsThatAreAskedForOrHaveNoSignGetNoWarning(t *testing.T) {
	row := withSchemas(plainKey, plainRow)
	for name, c := range map[string]struct {
		config config
		second record
	}{
		"other keys": {nil, row(2, "two")},
		"append":     {config{"iceberg.tables.write-mode": "append"}, row(1, "uno")},
		"Apache's class": {config{
			"connector.class":                    "org.apache.iceberg.connect.IcebergSinkConnector",
			"iceberg.tables.auto-create-enabled": "true",
			"iceberg.tables.default-id-columns":  "id",
		}, row(1, "uno")},
	} {
		t.Run(name, func(t *testing.T) {
			task := newLake(t, c.config).start()

			task.write(numbered(0, row(1, "one"), c.second)...)

			task.wantWaitingRows(2)
			task.wantNoWarning()
		})
	}
}

func TestTombstonesDeleteOnceRowsAreUpserted(t *testing.T) {
	row := withSchemas(plainKey, fruit.row)
	task := newLake(t, config{"iceberg.tables": tableName}).start()
	task.write(row(1, "one").in("other"))

	task.write(numbered(0, record{key: row(2, "").key}, row(2, "two"), record{key: row(2, "").key})...)

	task.wantWaitingRows(1)
}
