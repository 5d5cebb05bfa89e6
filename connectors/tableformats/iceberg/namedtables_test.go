package iceberg

import "testing"

func TestKeysOfATableThatGetsNoRecordAreReported(t *testing.T) {
	wrong := newLake(t, config{"iceberg.table.db.fruit.partition-by": "n"}).start()
	right := newLake(t, config{"iceberg.table." + tableName + ".partition-by": "n"}).start()

	wrong.commit(numbers(0, 1)...)
	right.commit(numbers(0, 1)...)

	wrong.wantWarning("no effect so far for db.fruit")
	right.wantNoWarning()
}
