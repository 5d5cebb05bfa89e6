package sink

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

const olderRowsWarning = table.CodeOlderRows + ": older rows of table t may differ from the source"

// numbers returns a change event with the key id, and with zeros in columns of these names.
func numbers(id int, names string) record {
	fields, values := []any{"id", integer}, []any{}
	for name := range strings.FieldsSeq(names) {
		fields, values = append(fields, name, connectapi.OptionalInt64Schema), append(values, int64(0))
	}
	return inEnvelope("c", rowOf(structOf(fields...), id, values...))
}

func (r *run) expectNoWarning() {
	r.t.Helper()
	if len(r.conditions) > 0 {
		r.t.Errorf("the task has the warning %q", r.activity)
	}
}

func TestColumnThatMayHaveTakenOverANameIsReported(t *testing.T) {
	for _, c := range []struct{ before, after, want string }{
		{"price n cents", "n price", "may be the former cents"},
		{"price cents", "price", "column cents was dropped, or has taken over the name price"},
		{"a b", "b a", "column a now comes after b"},
	} {
		r := newDatabase(t, sqldb.SQLite).start(keepsCopy)
		r.write(numbers(1, c.before))
		r.task.forgetTables()

		r.write(numbers(2, c.after))

		expectText(t, r.activity, olderRowsWarning, c.want, "Resync the table")
	}
}

func TestNameThatComesBackIsReported(t *testing.T) {
	r := newDatabase(t, sqldb.SQLite).start(keepsCopy)
	r.write(numbers(1, "price"), inEnvelope("c", row(2, "a")))
	r.expectNoWarning()

	r.write(numbers(3, "price"))

	expectText(t, r.activity, olderRowsWarning, "column price was gone and is back")
}

func TestOrdinaryChangesOfColumnsGiveNoWarning(t *testing.T) {
	r := newDatabase(t, sqldb.SQLite).start(keepsCopy)
	old, added, behind := numbers(1, "a"), numbers(2, "a b"), numbers(3, "a")
	behind.partition = 1

	r.write(old, added, behind)
	r.next = 0 // as when a batch is tried again
	r.write(old, added)
	r.write(inEnvelope("c", rowOf(structOf("id", integer, "v", optionalText), 4, "x")))
	r.write(rowOf(structOf("id", integer, "a", integer, "b", integer), 5, int64(0), int64(0)))
	r.write(rowOf(structOf("id", integer, "b", integer, "a", integer), 6, int64(0), int64(0))) // no change event

	r.expectNoWarning()
}

var withConsent = structOf("id", integer, "v", optionalText,
	"consent", connectapi.NewSchema(connectapi.TypeBoolean).Optional().Default(true).MustBuild())

//tier:long It runs a hand-written connector with real servers.
func TestDefaultForOlderRowsIsReported(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		db.start(keepsCopy).write(row(1, "a"))
		r := db.start(keepsCopy)

		r.write(rowOf(withConsent, 2, "b", false))

		db.Expect("SELECT id FROM t WHERE consent", "1")
		expectText(t, r.activity, olderRowsWarning, "the default of the new column consent")
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestDefaultIsNotReportedForAnEmptyTable(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, v TEXT)")
		r := db.start(keepsCopy)

		r.write(tombstone(1), rowOf(withConsent, 2, "b", false))

		r.expectNoWarning()
	})
}

func TestDefaultsAreReportedForRowsOfTheSameBatch(t *testing.T) {
	wide := structOf("id", integer, "v", optionalText,
		"n", connectapi.NewSchema(connectapi.TypeInt64).Default(int64(5)).MustBuild(),
		"data", connectapi.NewSchema(connectapi.TypeBytes).Optional().Default([]byte{1}).MustBuild())
	r := newDatabase(t, sqldb.SQLite).start(keepsCopy)

	r.write(inEnvelope("c", row(1, "a")), inEnvelope("c", rowOf(wide, 2, "b", int64(5), nil)))

	expectText(t, r.activity, "the default of the new column n", "null in the new column data")
}
