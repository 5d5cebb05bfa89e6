package sink

import (
	"bytes"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// ofShard returns a change event of the table fruit as one of another table, whose name has five letters too.
func ofShard(name string, r record) record {
	data := bytes.Replace(r.value.Encoded(), []byte("fruit"), []byte(name), 1)
	r.value = connectapi.NewValue(r.value.Schema(), data)
	return r
}

func TestTwoTablesOfTheSourceInOneTableAreReported(t *testing.T) {
	r := newDatabase(t, sqldb.SQLite).start(keepsCopy + "table.name.format=${source.table}")
	r.write(inTopic("eu.fruit", inEnvelope("c", row(1, "eu"))), inTopic("eu.fruit", numbers(2, "v n")))
	r.expectNoWarning()
	r.task.forgetTables()

	r.write(inTopic("us.fruit", inEnvelope("c", row(1, "us"))))

	expectText(t, r.activity, "data-loss: keys-merged: the rows of topics eu.fruit and us.fruit go into table fruit")
}

func TestTopicsThatShareATableWithoutHarmAreNotReported(t *testing.T) {
	keyWithTopic := structOf("id", integer, "topic", connectapi.StringSchema)
	event := func(topic string) record {
		r := inTopic(topic, inEnvelope("c", row(1, "a")))
		r.key = encoded(keyWithTopic, fieldsOf(keyWithTopic, int64(1), topic))
		return r
	}

	for _, keys := range []string{keepsCopy, "auto.create=true ", "auto.create=true pk.mode=kafka "} {
		db := newDatabase(t, sqldb.SQLite)
		r := db.start(keys + "table.name.format=fruit")

		r.write(event("eu"), event("us"))

		db.Expect("SELECT count(*) FROM fruit", "2")
		r.expectNoWarning()
	}
}

func TestShardsThatAreAlteredOneByOneAreNotCompared(t *testing.T) {
	r := newDatabase(t, sqldb.SQLite).start(keepsCopy)

	r.write(ofShard("part0", numbers(1, "v")), ofShard("part0", numbers(1, "v note")), ofShard("part1", numbers(2, "v")))
	r.write(ofShard("part0", numbers(1, "v note")))
	r.expectNoWarning()

	r.write(ofShard("part0", numbers(1, "v")))
	expectText(t, r.activity, "column note was dropped")
}
