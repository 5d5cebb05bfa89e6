package iceberg

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestStatusWarnsOfIDColumnsThatAreAPartOfTheKey(t *testing.T) {
	key := structOf("", "id", integer, "name", text)
	row := record{key: valueOf(key, 1, "one"), value: valueOf(plainRow, 1, "one")}
	part := newLake(t, config{"iceberg.tables.default-id-columns": "id"}).start()
	whole := newLake(t, config{"iceberg.tables.default-id-columns": "name,id"}).start()
	other := newLake(t, config{"iceberg.tables.default-id-columns": "name"}).start()

	part.write(row)
	whole.write(row)
	other.write(withSchemas(plainKey, plainRow)(1, "one"))

	part.wantWarning("leave name out of the key")
	part.wantWarning("iceberg.table.shop.fruit.id-columns=id,name,")
	whole.wantNoWarning()
	other.wantNoWarning()
}

func TestApachesClassWarnsIfItAppendsChangesDespiteIDColumns(t *testing.T) {
	start := func(key, value string) *sinkTask {
		return newLake(t, config{
			"connector.class":                    "org.apache.iceberg.connect.IcebergSinkConnector",
			"iceberg.tables.auto-create-enabled": "true",
			"iceberg.tables.default-id-columns":  "id",
			key:                                  value,
		}).start()
	}
	byDefault, askedFor := start("tasks.max", "1"), start("iceberg.tables.write-mode", "append")

	byDefault.write(withSchemas(fruit.key, fruit.row)(1, "one"))
	askedFor.write(withSchemas(fruit.key, fruit.row)(1, "one"))

	byDefault.wantWarning("id columns don't ask for upserts")
	askedFor.wantNoWarning()
}

// jsonRow returns a record without schemas.
func jsonRow(key, value string) record {
	r := record{key: connectapi.NewValue(nil, []byte(key))}
	if value != "" {
		r.value = connectapi.NewValue(nil, []byte(value))
	}
	return r
}

func TestANullInAKeyWithoutASchemaIsAPartOfTheKey(t *testing.T) {
	forEachDeleteMode(t, func(l *lake) {
		row := func(key, v string) record { return jsonRow("{"+key+"}", "{"+key+`,"v":"`+v+`"}`) }
		task := l.start(config{"iceberg.tables.write-mode": "upsert"})

		task.commit(numbered(0, row(`"a":1,"b":1`, "x"), row(`"a":2,"b":1`, "y"), row(`"a":2,"b":null`, "gone"))...)
		task.commit(numbered(3, jsonRow(`{"a":2,"b":null}`, ""), row(`"a":1,"b":null`, "old"))...)
		task.commit(numbered(5, row(`"a":1,"b":null`, "new"), row(`"a":null,"b":null`, "none"))...)

		l.compact() // DuckDB misses equality deletes for keys that are null
		l.wantRows("1|1|x", "2|1|y", "1|NULL|new", "NULL|NULL|none")
		task.wantNoWarning()
	})
}

func TestANullInTheKeyOfTheFirstRecordIsExplained(t *testing.T) {
	task := newLake(t, config{"iceberg.tables.write-mode": "upsert"}).start()

	task.refuse(jsonRow(`{"a":1,"b":null}`, `{"a":1,"b":null}`), "field b is null", "give the records a schema")
}

func TestARowThatDiffersFromItsKeyFails(t *testing.T) {
	users := newSource(1, "email", connectapi.StringSchema, "name", text)
	hashed := func(r record) record {
		r.key = valueOf(users.key, "ann@example.com")
		return r
	}
	byKey, byColumn := newLake(t, nil), newLake(t, config{"iceberg.tables.default-id-columns": "email"})

	byKey.start().refuse(hashed(users.insert("0dde", "Ann")), "other values in email", "default-id-columns")
	task := byColumn.start()
	task.commit(numbered(0, hashed(users.insert("0dde", "Ann")), users.insert("2f7c", "Bob"))...)
	task.commit(numbered(2, hashed(users.delete("0dde", "Ann")), users.tombstone("ann@example.com"))...)

	byColumn.wantRows("2f7c|Bob")
}

func TestStatusWarnsOfIDColumnsWhoseChangeFlattenedEventsHide(t *testing.T) {
	start := func(columns string) *sinkTask {
		return newLake(t, config{"iceberg.tables.default-id-columns": columns}).start()
	}
	flattened, inKey, withEnvelope := start("name"), start("id"), start("name")

	flattened.write(withSchemas(fruit.key, fruit.row)(1, "one"))
	inKey.write(withSchemas(fruit.key, fruit.row)(1, "one"))
	withEnvelope.write(fruit.insert(1, "one"))

	flattened.wantWarning("twice if its id column name changes")
	inKey.wantNoWarning()
	withEnvelope.wantNoWarning()
}

func TestATombstoneDoesNotDeleteByAKeyThatIsNotTheIDColumn(t *testing.T) {
	l := newLake(t, config{"iceberg.tables.default-id-columns": "no"})
	l.start().commit(numbered(0, jsonRow("1", `{"id":1,"no":2}`), jsonRow("2", `{"id":2,"no":1}`))...)

	task := l.start()
	task.refuse(jsonRow("1", "").at(0, 2, 0), "not the values of the id columns")
	task.commit(jsonRow("1", `{"id":1,"no":2,"__deleted":"true"}`).at(0, 3, 0), jsonRow("1", "").at(0, 4, 0))

	l.wantRows("2|1")
}

func TestStatusWarnsOfUpdatesThatDoNotSayWhatTheRowWas(t *testing.T) {
	byColumn := newLake(t, config{"iceberg.tables.default-id-columns": "name"}).start()
	byField := newLake(t, config{"iceberg.tables.dynamic-enabled": "true", "iceberg.tables.route-field": "after.name"}).start()

	for _, task := range []*sinkTask{byColumn, byField} {
		task.write(numbered(0, fruit.insert(1, "a.b"), fruit.event("u", []any{1, "a.b"}, []any{1, "a.c"}))...)
		task.wantNoWarning()
		task.write(fruit.update(1, "a.d").at(0, 2, 0))
		task.wantWarning("do not say what")
	}
}

func TestIDColumnsTakeRowsWhateverTheKeyOfTheirRecordIs(t *testing.T) {
	l := newLake(t, config{"iceberg.tables.default-id-columns": "id"})
	task := l.start()

	for i, key := range []connectapi.Value{
		{},
		encode(text, "1"),
		encode(long, 1),
		encode(connectapi.BytesSchema, []byte("1")),
		connectapi.NewValue(nil, []byte(`[1]`)),
		connectapi.NewValue(nil, []byte(`{"id":"one"}`)),
		connectapi.NewValue(nil, []byte(`{"other":null}`)),
	} {
		row := jsonRecord(`{"id":1,"v":"a"}`).at(0, int64(i), 0)
		row.key = key
		task.commit(row)
	}

	l.wantRows("1|a")
}

func TestARecordThatOnlyResemblesAnEventIsAppended(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()

	task.commit(numbered(0,
		jsonRecord(`{"op":"login","source":{"ip":"x"},"ts_ms":1}`),
		jsonRecord(`{"op":"t","source":{"ip":"x"},"ts_ms":2}`),
		jsonRecord(`{"op":"m","source":{"ip":"x"},"ts_ms":3}`),
	)...)

	if got := l.table(tableName).Total("total-records"); got != 3 {
		t.Fatalf("the table has %d rows", got)
	}
}
