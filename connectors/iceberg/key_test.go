package iceberg

import "testing"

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
