package iceberg

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/status"
)

// withIntegers returns a source with the key id, and with optional integers of these names.
func withIntegers(names string) source {
	fields := []any{"id", integer}
	for name := range strings.FieldsSeq(names) {
		fields = append(fields, name, connectapi.OptionalInt32Schema)
	}
	return newSource(1, fields...)
}

// insertInto returns an insert whose envelope names its connector.
func (s source) insertInto(connector string, row ...any) record {
	place := structOf("source", "connector", text, "ts_ms", long, "lsn", long)
	envelope := structOf("fruit.Envelope", "before", s.row, "after", s.row, "source", place, "op", connectapi.StringSchema)
	origin := namedValues(place, []any{connector, 1700000000000, logPosition.Add(1)})
	return record{key: valueOf(s.key, row...), value: valueOf(envelope, nil, namedValues(s.row, row), origin, "c")}
}

func (s *sinkTask) wantLastingWarning(words string) {
	s.Helper()
	s.wantWarning(dataLoss + status.OlderRowsWarning(tableName))
	s.wantWarning(words)
}

func TestColumnTakesOverANameInPostgreSQL(t *testing.T) {
	const pg = "postgresql"
	l := newLake(t, nil)
	first, late := withIntegers("price n").insertInto(pg, 1, 10, 0), withIntegers("price n").insertInto(pg, 4, 40, 0)
	both := withIntegers("price n cents")
	filled, lateFilled := both.insertInto(pg, 1, 10, 0, 1000), both.insertInto(pg, 2, 20, 0, 2000)
	l.start().commit(numbered(0, first, filled)...)
	task := l.start()

	task.commit(numbered(2, withIntegers("n price").insertInto(pg, 3, 0, 3000), late, lateFilled)...)

	l.wantColumns("id int!, n int, price int")
	l.wantRows("1|0|1000", "2|0|2000", "3|0|3000", "4|0|NULL")
	task.wantLastingWarning("column cents was taken to be renamed to price")
}

func TestColumnTakesOverTheNameOfOneThatIsRenamed(t *testing.T) {
	l := newLake(t, nil)

	l.start().commit(numbered(0,
		withIntegers("price n cents").insertInto("postgresql", 1, 10, 0, 1000),
		withIntegers("old n price").insertInto("postgresql", 2, 20, 0, 2000))...)

	l.wantColumns("id int!, old int, n int, price int")
	l.wantRows("1|10|0|1000", "2|20|0|2000")
}

func TestDoubtfulNamesKeepTheirValuesWithAWarning(t *testing.T) {
	for name, c := range map[string]struct {
		config        config
		first, second record
		rows          []string
		warning       string
	}{
		"MySQL can move columns": {
			nil, withIntegers("price n cents").insertInto("mysql", 1, 10, 0, 1000), withIntegers("n price").insertInto("mysql", 2, 0, 2000),
			[]string{"1|0|10", "2|0|2000"},
			"may be the former cents",
		},
		"swap": {
			nil, withIntegers("a b").insertInto("postgresql", 1, 5, 6), withIntegers("b a").insertInto("postgresql", 2, 7, 8),
			[]string{"1|6|5", "2|7|8"},
			"column a now comes after b",
		},
		"neighbor": {
			nil, withIntegers("price cents").insertInto("postgresql", 1, 10, 1000), withIntegers("price").insertInto("postgresql", 2, 2000),
			[]string{"1|10", "2|2000"},
			"column cents was dropped, or has taken over the name price",
		},
		"no drops": {
			config{"iceberg.tables.drop-columns-enabled": "false"},
			withIntegers("price n cents").insertInto("postgresql", 1, 10, 0, 1000), withIntegers("n price").insertInto("postgresql", 2, 0, 2000),
			[]string{"1|10|0|1000", "2|2000|0|NULL"},
			"may be the former cents",
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLake(t, c.config)
			task := l.start()

			task.commit(numbered(0, c.first, c.second)...)

			l.wantRows(c.rows...)
			task.wantLastingWarning(c.warning)
		})
	}
}

func TestDoubtfulNamesOfFlattenedEventsAreReported(t *testing.T) {
	flattened := func(r record) record {
		r.value = must1(r.value.Field("after"))
		return r
	}
	task := newLake(t, nil).start()

	task.write(numbered(0, flattened(withIntegers("price cents").insert(1, 10, 1000)), flattened(withIntegers("price").insert(2, 2000)))...)

	task.wantLastingWarning("column cents was dropped, or has taken over the name price")
}

func TestOrdinaryDropsAndRepeatedEventsGiveNoWarning(t *testing.T) {
	old := newSource(1, "id", integer, "n", integer, "name", text).insert(1, 5, "kiwi")
	added := newSource(1, "id", integer, "n", integer, "name", text, "color", text).insert(2, 6, "plum", "blue")
	dropped := newSource(1, "id", integer, "name", text, "color", text).insert(3, "fig", "brown")
	task := newLake(t, nil).start()

	task.write(numbered(0, old, added, old, added, dropped)...)

	if strings.Contains(task.worker.activity, dataLoss) {
		t.Errorf("the task has the warning %q", task.worker.activity)
	}
}

func TestOlderRowsDoNotGetTheDefaultOfANewColumn(t *testing.T) {
	l := newLake(t, nil)
	consent := connectapi.NewSchema(connectapi.TypeBoolean).Optional().Default(true).MustBuild()
	task := l.start()

	task.commit(numbered(0, fruit.insert(1, "kiwi"), newSource(1, "id", integer, "name", text, "consent", consent).insert(2, "fig", true))...)

	l.wantRows("1|kiwi|NULL", "2|fig|true")
	task.wantWarning("column consent was added, and is null in older rows")
}
