package iceberg

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/status"
)

func forEachDeleteMode(t *testing.T, test func(l *lake)) {
	for _, mode := range []string{"position", "equality"} {
		t.Run(mode, func(t *testing.T) { test(newLake(t, config{"iceberg.tables.delete-mode": mode})) })
	}
	t.Run("vectors", func(t *testing.T) { test(newLake(t, format3)) })
}

// It holds case C059.
func TestLastChangeOfAKeyCounts(t *testing.T) {
	forEachDeleteMode(t, func(l *lake) {
		first := numbered(0,
			fruit.insert(1, "kiwi"), fruit.delete(1, "kiwi"), fruit.tombstone(1), fruit.insert(1, "plum"),
			fruit.event("r", nil, []any{2, "a"}), fruit.update(2, "b"), fruit.update(2, "c"),
			fruit.insert(3, "x"), fruit.delete(3, "x"), fruit.tombstone(3))
		second := numbered(10, fruit.update(1, "fig"))
		task := l.start()

		task.commit(first...)
		l.wantRows("1|plum", "2|c")
		task.commit(second...)
		l.wantRows("1|fig", "2|c")

		replay := l.start()
		replay.commit(first...)
		replay.commit(second...)
		l.wantRows("1|fig", "2|c")
		if count := len(l.table(tableName).Metadata().Snapshots()); count != 2 {
			l.Fatalf("the table has %d snapshots after the replay, want 2", count)
		}
	})
}

func TestTombstoneDeletesWhenCompactionHasRemovedTheDelete(t *testing.T) {
	l := newLake(t, nil)
	l.start().commit(numbered(0, fruit.insert(1, "kiwi"), fruit.insert(2, "plum"))...)

	l.start().commit(numbered(3, fruit.tombstone(1))...)

	l.wantRows("2|plum")
}

func TestCompositeKeysWithNulls(t *testing.T) {
	l := newLake(t, nil)
	s := newSource(2, "a", text, "b", text, "n", integer)
	task := l.start()
	task.commit(numbered(0, s.insert("x", nil, 1), s.insert("x", "", 2), s.insert(nil, "x", 3), s.insert("", "x", 4))...)

	task.commit(numbered(4, s.update("x", nil, 5), s.delete("", "x", 4))...)

	l.wantRows("x|NULL|5", "x||2", "NULL|x|3")
}

func TestRowMovesBetweenPartitionsWithoutItsBeforeImage(t *testing.T) {
	l := newLake(t, config{"iceberg.tables.default-partition-by": "name"})
	task := l.start()
	task.commit(numbered(0, fruit.insert(1, "a/b"), fruit.insert(2, nil), fruit.insert(3, "a/b"))...)

	task.commit(numbered(3, fruit.update(1, nil), fruit.update(2, ".."))...)

	l.wantRows("1|NULL", "2|..", "3|a/b")
}

func TestRowMovesBetweenPartitionsWithItsBeforeImage(t *testing.T) {
	l := newLake(t, config{"iceberg.tables.default-partition-by": "name"})
	task := l.start()
	task.commit(numbered(0, fruit.insert(1, "kiwi"), fruit.insert(2, "kiwi"))...)

	task.commit(fruit.event("u", []any{1, "kiwi"}, []any{1, "plum"}).at(0, 2, 0))

	l.wantRows("1|plum", "2|kiwi")
}

// The table is read after a compaction, since DuckDB misses a row with a null key behind any equality delete.
func TestRowsWithANullKeySurviveTheChangesOfOthers(t *testing.T) {
	forEachDeleteMode(t, func(l *lake) {
		s := newSource(1, "code", text, "n", integer)
		task := l.start()
		task.commit(numbered(0, s.insert(nil, 0), s.insert("a", 0), s.insert("b", 0))...)

		tombstoneWithoutKey := record{}
		for _, r := range numbered(3, s.update("a", 1), s.delete("b", 0), tombstoneWithoutKey, s.update("a", 2), s.update("a", 3)) {
			task.commit(r)
		}
		if l.compact().RemovedFiles == 0 {
			l.Fatal("nothing was compacted")
		}

		l.wantRows("NULL|0", "a|3")
	})
}

func TestRowsAreFoundAfterTheirKeyWasWidened(t *testing.T) {
	forEachDeleteMode(t, func(l *lake) {
		wide := newSource(1, "id", long, "name", text)
		task := l.start()
		task.commit(numbered(0, fruit.insert(1, "kiwi"), fruit.insert(2, "plum"), fruit.insert(-3, "fig"))...)
		if l.config["iceberg.tables.delete-mode"] == "equality" { // some readers would miss the deletes after a widening
			l.wantColumns("id long!, name string")
		}

		task.commit(numbered(3, wide.update(1, "lime"), wide.delete(-3, nil), wide.insert(1<<40, "pear"))...)

		l.wantRows("1|lime", "2|plum", "1099511627776|pear")
	})
}

func TestPlaceholderIsAValueIfTheKeyIsEmpty(t *testing.T) {
	l := newLake(t, config{"unavailable.value.placeholder": ""})
	task := l.start()
	task.commit(numbered(0, fruit.insert(1, "kiwi"), fruit.insert(2, "plum"))...)

	task.commit(numbered(2, fruit.update(1, "__debezium_unavailable_value"), fruit.update(2, ""))...)

	l.wantRows("1|__debezium_unavailable_value", "2|")
}

func TestEqualityDeletesNeedPartitionsOfTheKey(t *testing.T) {
	l := newLake(t, config{"iceberg.tables.default-partition-by": "name", "iceberg.tables.delete-mode": "equality"})

	l.start().refuse(fruit.insert(1, "kiwi"), "partition field name", "delete-mode=position")
}

func TestChangeOfAConfiguredIDDeletesTheOldRow(t *testing.T) {
	l := newLake(t, config{"iceberg.tables.default-id-columns": "name"})
	task := l.start()
	task.commit(numbered(0, fruit.insert(1, "kiwi"), fruit.insert(2, "fig"))...)

	task.commit(numbered(2, fruit.event("u", []any{1, "kiwi"}, []any{1, "plum"}), fruit.delete(2, "fig"), fruit.tombstone(2))...)

	l.wantRows("1|plum")
}

func TestTableWithoutAKeyTakesOnlyInserts(t *testing.T) {
	l := newLake(t, nil)
	s := newSource(0, "n", integer)
	task := l.start()

	task.commit(numbered(0, s.insert(1), s.insert(1))...)
	task.wantWarning("has rows twice if the source sends them again")
	task.refuse(s.update(2).at(0, 2, 0), "has no key", "message.key.columns")
	task.refuse(s.delete(1).at(0, 3, 0), "has no key")

	l.wantRows("1", "1")
}

func TestColumnsThatTheSourceLeavesOutKeepTheirValues(t *testing.T) {
	const missing = "__debezium_unavailable_value"
	l := newLake(t, nil)
	s := newSource(1, "id", integer, "n", integer, "note", text, "image", connectapi.OptionalBytesSchema)
	task := l.start()
	task.commit(numbered(0, s.insert(1, 0, "long", []byte{1}), s.insert(2, 0, nil, []byte{2}))...)

	task.commit(numbered(2,
		s.update(1, 1, missing, []byte{9}), s.update(1, 2, missing, []byte(missing)), // from the table and from the buffer
		s.update(2, 1, missing, []byte(missing)),
		s.update(3, 1, missing, nil))...)

	l.wantRows("1|2|long|0x09", "2|1|NULL|0x02", "3|1|"+missing+"|NULL")
	task.wantWarning("no earlier value")
}

func TestColumnsThatTheHeaderListsKeepTheirValues(t *testing.T) {
	l := newLake(t, nil)
	s := newSource(1, "id", integer, "n", integer, "note", text, "size", long)
	task := l.start()
	task.commit(numbered(0, s.insert(1, 0, "long", 7), s.insert(2, 0, "long", 8), s.insert(3, 0, "long", 9))...)
	changes := numbered(3,
		s.update(1, 1, nil, 0).lacking(`["note","size"]`),
		s.update(1, 2, "newer", 0).lacking(`["size"]`),
		s.update(1, 3, nil, 0).lacking(`["note","size","excluded"]`),
		s.update(2, 1, nil, 0).lacking(`["size"]`), // this null is real
		s.update(2, 2, nil, 0).lacking(`["note","size"]`))

	task.commit(changes...)
	l.start().commit(changes...) // a replay

	l.wantRows("1|3|newer|7", "2|2|NULL|8", "3|0|long|9")
	if strings.Contains(task.worker.activity, "no earlier value") {
		t.Errorf("got the activity %q", task.worker.activity)
	}

	task.commit(numbered(8, s.delete(3, 0, nil, 0), s.insert(4, 0, nil, 9).lacking(`["note"]`))...) // a change of the key
	task.wantWarning("no earlier value")
}

func TestFlattenedJSONKeepsTheColumnsThatTheHeaderLists(t *testing.T) {
	l := newLake(t, config{"iceberg.tables.write-mode": "upsert", "iceberg.tables.default-id-columns": "id"})
	task := l.start()
	task.commit(jsonRecord(`{"id":1,"n":0,"note":"long"}`))

	task.commit(numbered(1, jsonRecord(`{"id":1,"n":1,"note":null}`).lacking(`["note"]`))...)

	l.wantRows("1|1|long")
}

func TestRowThatTakesTheKeyOfADeletedOneGetsNoneOfItsValues(t *testing.T) {
	const missing = "__debezium_unavailable_value"
	l := newLake(t, nil)
	task := l.start()
	task.commit(numbered(0, fruit.insert(1, "kiwi"), fruit.insert(2, "plum"))...)

	task.commit(numbered(2, fruit.delete(1, missing), fruit.delete(2, missing), fruit.insert(1, missing), fruit.update(1, missing))...)

	l.wantRows("1|" + missing)
	task.wantWarning("no earlier value")
}

func TestDeleteMayBeSpelledOutInTheCDCField(t *testing.T) {
	l := newLake(t, config{"iceberg.tables.cdc-field": "type", "iceberg.tables.default-id-columns": "id"})
	var records []record
	for id, op := range []string{"D", "delete", "DELETE", "insert"} {
		for _, op := range []string{"insert", op} {
			records = append(records, jsonRecord(fmt.Sprintf(`{"id":%d,"type":%q}`, id, op)))
		}
	}

	l.start().commit(numbered(0, records...)...)

	l.wantRows("3|insert")
}

func TestColumnThatAnotherProgramHasRenamedGivesAWarning(t *testing.T) {
	l := newLake(t, nil)
	l.start().commit(fruit.insert(1, "kiwi"))
	table := l.table(tableName)
	columns := table.Schema().Fields()
	columns[1].Name = "title"
	must(t, table.Alter(t.Context(), iceberg.NewSchemaWithIdentifiers(1, table.Schema().IdentifierFieldIDs, columns...), nil))

	task := l.start()
	task.commit(fruit.insert(2, "plum").at(0, 1, 0))

	task.wantWarning(dataLoss + status.OlderRowsWarning(tableName) + ": column name was missing")
}

func TestSnapshotOfRowsThatAreRoutedByAFieldGivesAWarning(t *testing.T) {
	task := newLake(t, config{"iceberg.tables.dynamic-enabled": "true", "iceberg.tables.route-field": "after.region"}).start()
	r := jsonRecord(`{"op":"r","after":{"id":1,"region":"a.eu"},"source":{"snapshot":"incremental"}}`)
	r.key = jsonRecord(`{"id":1}`).value

	task.commit(r)

	task.wantWarning("also stays in its old table")
}

func TestEncodedPlaceholdersKeepValuesToo(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()
	task.commit(numbered(0, fruit.insert(1, "kiwi"), fruit.insert(2, "plum"))...)

	task.commit(numbered(2,
		fruit.update(1, "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="),
		fruit.update(2, "5f5f646562657a69756d5f756e617661696c61626c655f76616c7565"))...)

	l.wantRows("1|kiwi", "2|plum")
}

func TestTruncationEmptiesTheTable(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()
	task.commit(numbered(0, fruit.insert(1, "kiwi"), fruit.insert(2, "plum"))...)
	task.commit(numbered(2, fruit.update(1, "fig"))...)

	task.commit(numbered(3, fruit.insert(3, "pear"), fruit.event("t", nil, nil), fruit.insert(2, "lime"))...)
	l.wantRows("2|lime")

	task.commit(fruit.insert(4, "date").at(1, 0, 1))
	task.refuse(fruit.event("t", nil, nil).at(0, 6, 0), "truncated", "several topics or partitions")
}

func TestFlattenedEventsAreUpserts(t *testing.T) {
	l := newLake(t, nil)
	schema := structOf("fruit.Value", "id", integer, "name", text, "__deleted", text)
	flat := func(id int, name, deleted string) record {
		return record{key: valueOf(fruit.key, id), value: valueOf(schema, id, name, deleted)}
	}
	task := l.start()
	task.commit(numbered(0, flat(1, "kiwi", "false"), flat(2, "plum", "false"), flat(3, "lime", "false"))...)

	task.commit(numbered(3, flat(1, "fig", "false"), flat(2, "plum", "true"), fruit.tombstone(3))...)

	l.wantRows("1|fig|false")
}

func TestOtherRecordsAreAppendedWhateverTheirKeys(t *testing.T) {
	l := newLake(t, nil)
	schema := structOf("Click", "user", integer, "page", text)
	key := valueOf(structOf("User", "user", integer), 1)

	l.start().commit(numbered(0,
		record{key: key, value: valueOf(schema, 1, "a")}, record{key: key, value: valueOf(schema, 1, "b")}, record{key: key})...)

	l.wantRows("1|a", "1|b")
}

func TestUpsertWithACDCFieldAndPlainKeys(t *testing.T) {
	l := newLake(t, config{"iceberg.tables.cdc-field": "op", "iceberg.tables.default-id-columns": "id"})
	task := l.start()
	task.commit(numbered(0, jsonRecord(`{"id":1,"op":"I"}`), jsonRecord(`{"id":2,"op":"I"}`), jsonRecord(`{"id":3,"op":"I"}`))...)

	task.commit(numbered(3, jsonRecord(`{"id":1,"op":"U"}`), jsonRecord(`{"id":2,"op":"D"}`), record{key: encode(integer, 3)})...)
	task.refuse(jsonRecord(`{"op":"U"}`).at(0, 6, 0), "id")

	l.wantRows("1|U")
}

func TestChangeEventsWithoutSchemas(t *testing.T) {
	l := newLake(t, nil)
	event := func(id int, op, before, after string) record {
		r := jsonRecord(fmt.Sprintf(`{"before":%s,"after":%s,"source":{"db":"shop"},"op":%q,"ts_ms":1}`, before, after, op))
		r.key = connectapi.NewValue(nil, fmt.Appendf(nil, `{"id":%d}`, id))
		return r
	}
	task := l.start()
	task.commit(numbered(0, event(1, "c", "null", `{"id":1,"name":"kiwi"}`), event(2, "c", "null", `{"id":2,"name":"fig"}`))...)

	task.commit(numbered(2, event(1, "u", "null", `{"id":1,"name":null}`), event(2, "d", `{"id":2,"name":"fig"}`, "null"))...)

	l.wantRows("1|NULL")
}

func TestDuplicatesFromAppendsAreAllReplaced(t *testing.T) {
	l := newLake(t, config{"iceberg.tables.default-id-columns": "id"})
	row := func(name string) record { return jsonRecord(`{"id":1,"name":"` + name + `"}`) }
	appender := l.start(config{"iceberg.tables.write-mode": "append"})
	appender.commit(numbered(0, row("a"), row("b"))...)
	appender.commit(numbered(2, row("c"))...)

	l.start(config{"iceberg.tables.write-mode": "upsert"}).commit(numbered(3, row("d"))...)

	l.wantRows("1|d")
}

func TestIndexIsBuiltAgain(t *testing.T) {
	damages := map[string]func(path string) error{
		"lost": os.Remove,
		"damaged": func(path string) error {
			content, err := os.ReadFile(path)
			if strings.HasSuffix(path, ".sst") {
				content[10] ^= 0xff
			}
			if err != nil {
				return err
			}
			return os.WriteFile(path, content, 0o600)
		},
	}

	for name, damage := range damages {
		t.Run(name, func(t *testing.T) {
			l := newLake(t, nil)
			task := l.start()
			task.commit(numbered(0, fruit.insert(1, "kiwi"), fruit.insert(2, "plum"))...)
			task.commit(numbered(2, fruit.update(1, "fig"))...)
			task.crash()

			files, _ := filepath.Glob(l.config["iceberg.index.dir"] + "/v*/*")
			for _, file := range files {
				must(t, damage(file))
			}

			task = l.start()
			task.write(numbered(3, fruit.update(2, "lime"))...)
			if _, err := task.Commit(t.Context(), true); name == "damaged" {
				wantError(t, err, "damaged, and will be built again")
			}
			task.commit()
			l.wantRows("1|fig", "2|lime")
		})
	}
}

func TestArraysAndMapsThatAreLeftOutAreKept(t *testing.T) {
	const placeholder = "__debezium_unavailable_value"
	arrayOf := func(s *connectapi.Schema) *connectapi.Schema { return connectapi.NewArray(s).MustBuild() }
	id := connectapi.NewSchema(connectapi.TypeString).Name("io.debezium.data.Uuid").MustBuild()
	s := newSource(1, "id", integer, "texts", arrayOf(text), "ids", arrayOf(id), "numbers", arrayOf(integer),
		"pairs", connectapi.NewMap(connectapi.StringSchema, text).MustBuild())
	var numbers []any
	for _, b := range []byte(placeholder) {
		numbers = append(numbers, int32(b))
	}
	l := newLake(t, nil)
	task := l.start()
	task.commit(numbered(0, s.insert(1, []any{"a"}, []any{}, []any{int32(7)}, map[string]any{}))...)

	task.commit(numbered(1, s.update(1, []any{placeholder}, []any{"b68a35a7-17ad-35b3-af2a-ae46edb4545a"}, numbers,
		map[string]any{placeholder: placeholder}))...)

	l.wantRows("1|[a]|[]|[7]|[]")
}

// The worker sends such an event in place of one that a transform has unwrapped.
func TestTruncationWithoutATableEmptiesATableOfFlattenedRows(t *testing.T) {
	l := newLake(t, nil)
	schema := structOf("fruit.Value", "id", integer, "name", text)
	flat := func(id int, name string) record {
		return record{key: valueOf(fruit.key, id), value: valueOf(schema, id, name)}
	}
	noRow := structOf("", "unused", text).AsOptional()
	event := structOf("Envelope", "before", noRow, "after", noRow, "source", structOf("", "name", text), "op", text)
	truncation := record{value: valueOf(event, nil, nil, map[string]any{"name": "p.shop.fruit"}, "t")}
	task := l.start()
	task.commit(numbered(0, truncation, flat(1, "kiwi"), flat(2, "plum"))...)

	task.commit(numbered(3, flat(3, "fig"), truncation, fruit.tombstone(1), flat(2, "lime"), flat(4, "date"), fruit.tombstone(4))...)

	l.wantRows("2|lime")
}
