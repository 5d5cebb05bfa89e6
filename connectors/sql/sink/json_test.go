package sink

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

//tier:long It runs a hand-written connector with real servers.
func TestDocumentsWithoutASchemaAreWrittenAsTheyAre(t *testing.T) {
	documents := []string{ // as jsonb prints them
		`[]`, `{}`, `[{"a": 1}, {"b": 2}]`, `[1, 2.50]`, `[1, "a", true, null, [[]]]`, `{"": 1, "a": {}, "b": null}`,
		`[18446744073709551615, 0.12345678901234567890]`, `{"op": "c", "after": {"a": [1.0]}, "source": {}}`,
	}
	inEvent := func(document string) record {
		return jsonRecord(`{"id":1}`, `{"op":"c","before":{"v":[1,"a"]},"after":{"v":`+document+`},"source":{}}`)
	}

	onEach(t, func(t *testing.T, db *database) {
		r := db.start(keepsCopy)
		for _, document := range documents {
			for _, record := range []record{jsonRow(document), inEvent(document)} {
				r.write(record)
				db.Expect("SELECT v FROM t", document)
			}
		}
	}, sqldb.PostgreSQL, sqldb.MariaDB, sqldb.SQLite)
}

func TestRowThatOnlyResemblesAnEnvelopeKeepsItsDocuments(t *testing.T) {
	db := newDatabase(t, sqldb.SQLite)

	db.start(keepsCopy).write(jsonRecord(`{"id":1}`, `{"op":"c","source":{"b":[],"a":1.0}}`))

	db.Expect("SELECT op, source FROM t", `c,{"b":[],"a":1.0}`)
}

//tier:long It runs a hand-written connector with real servers.
func TestNumbersAndArraysWithoutASchemaFitTheirColumns(t *testing.T) {
	const large = "18446744073709551615"
	deep := func(levels int) string { return strings.Repeat("[", levels) + "1" + strings.Repeat("]", levels) }

	onEach(t, func(t *testing.T, db *database) {
		db.expectCells("", "DECIMAL(30)", cellCase{jsonRow(large), large})
		db.expectCells("", "BIGINT",
			cellCase{jsonRow("1e3"), "1000"}, cellCase{jsonRow("1e-400"), refused}, cellCase{jsonRow(large), refused})
		db.expectCells("", "DOUBLE PRECISION", cellCase{jsonRow("1e400"), refused})
		if db.Dialect != sqldb.PostgreSQL {
			db.expectCells("", "BIGINT UNSIGNED", cellCase{jsonRow(large), large})
			db.expectCells("", "JSON", cellCase{jsonRow(deep(9000)), refused})
			return
		}

		db.expectCells("", "jsonb",
			cellCase{jsonRow("1.0"), "1.0"},
			cellCase{jsonRow(deep(9000)), deep(9000)},
			cellCase{jsonRow(`["\u0000"]`), "[\"\uFFFD\"]"})
		db.expectCells("", "numeric[]",
			cellCase{jsonRow(`[]`), "{}"},
			cellCase{jsonRow(`[[1, 2.5], [null, ` + large + `]]`), "{{1,2.5},{NULL," + large + "}}"},
			cellCase{jsonRow(deep(7)), refused},
			cellCase{jsonRow(`[1, "a"]`), refused})
		db.expectCells("", "jsonb[]", cellCase{jsonRow(`[{"a":1},{}]`), `{"{\"a\": 1}","{}"}`})
	}, servers...)
}

func TestArrayWithoutASchemaMayBeLeftOut(t *testing.T) {
	db := newDatabase(t, sqldb.SQLite)
	r := db.start(keepsCopy + "unavailable.value.placeholder=gone")

	r.write(jsonRow(`[1]`), jsonRow(`["gone"]`), jsonRow(`[103,111,110,101]`))

	db.Expect("SELECT v FROM t", "[1]")
}

//tier:long It runs a hand-written connector with real servers.
func TestNullReplacesAValueWhoseColumnWasAddedAfterTheFirstNull(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		withNull, withValue := jsonRecord(`{"id":1}`, `{"n":1,"a":null}`), jsonRecord(`{"id":1}`, `{"n":1,"a":"x"}`)

		db.start(keepsCopy).write(withNull, withValue, withNull)

		db.Expect("SELECT count(*) FROM t WHERE a IS NULL", "1")
	})
}
