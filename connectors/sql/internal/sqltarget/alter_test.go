package sqltarget

import (
	"errors"
	"slices"
	"testing"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
)

func TestAnAlterThatMySQLHasFinishedAfterAStopIsNotRepeated(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		if !db.Dialect.IsMySQL() { // the others alter a table and store its state in one transaction
			return
		}
		l := beginRangeLoad(t, db)
		l.end(t)
		alter := func(serverHasRun string, change func([]replica.Column) []replica.Column) error {
			if serverHasRun != "" {
				_, err := db.Exec("ALTER TABLE t " + serverHasRun)
				must(t, err)
			}
			next := *l.table
			next.Columns = change(slices.Clone(next.Columns))
			s := l.step(false)
			s.From, s.Table, l.table = l.table, &next, &next
			return l.target.Alter(t.Context(), s)
		}
		adding := func(name string, role replica.Role) func([]replica.Column) []replica.Column {
			return func(columns []replica.Column) []replica.Column {
				return append(columns, replica.Column{ID: name, Name: name, Native: "BIGINT", Type: table.TypeOf(integer), Role: role})
			}
		}
		must(t, alter("", adding("_deleted", replica.RoleDeleted)))

		must(t, alter("ADD COLUMN a BIGINT", adding("a", "")))
		must(t, alter("RENAME COLUMN a TO b", func(columns []replica.Column) []replica.Column {
			columns[2].Name = "b"
			return columns
		}))
		must(t, alter("DROP COLUMN b", func(columns []replica.Column) []replica.Column { return columns[:2] }))

		streaming := l.table
		for byHand, change := range map[string]func([]replica.Column) []replica.Column{
			"ADD COLUMN c BIGINT": func(columns []replica.Column) []replica.Column { return adding("d", "")(adding("c", "")(columns)) },
			"ADD COLUMN e INT":    adding("e", ""),
			"ADD COLUMN f BIGINT": func(columns []replica.Column) []replica.Column {
				columns[1].Native = "DECIMAL(30)"
				return adding("f", "")(columns)
			},
		} {
			if err := alter(byHand, change); !errors.Is(err, replica.ErrNeedsLoad) {
				t.Errorf("got %v after %s, which is only a part of the change, want a load", err, byHand)
			}
			l.table, l.revision = streaming, l.revision-1
		}
	})
}

func TestColumnsThatMySQLHasSwappedBeforeAStopAreNotSwappedBack(t *testing.T) {
	t.Run("rows", func(t *testing.T) { testRepeatedSwapOfNames(t, false) })
	t.Run("full schema", func(t *testing.T) { testRepeatedSwapOfNames(t, true) })
}

func testRepeatedSwapOfNames(t *testing.T, isFull bool) {
	onEach(t, func(t *testing.T, db *database) {
		if !db.Dialect.IsMySQL() {
			return
		}
		l := beginRangeLoad(t, db)
		l.end(t)
		alter := func(from, to replica.Table) {
			s := l.step(false)
			from.IsFull, to.IsFull = isFull, isFull
			s.From, s.Table = &from, &to
			must(t, l.target.Alter(t.Context(), s))
		}
		withNames := func(first, second string) replica.Table {
			next := *l.table
			next.Columns = append(slices.Clone(next.Columns),
				replica.Column{ID: "7", Name: "_deleted", Native: "BIGINT", Type: table.TypeOf(integer), Role: replica.RoleDeleted},
				replica.Column{ID: "8", Name: first, Native: "BIGINT", Type: table.TypeOf(integer)},
				replica.Column{ID: "9", Name: second, Native: "BIGINT", Type: table.TypeOf(integer)})
			return next
		}
		alter(*l.table, withNames("a", "b"))
		_, err := db.Exec("INSERT INTO t (" + l.table.Columns[0].Name + ", a, b) VALUES (-1, 8, 9)")
		must(t, err)

		for _, names := range [][2]string{{"b", "a"}, {"a", "b"}, {"b", "a"}} {
			for range 2 { // the second step is that of the next task
				alter(withNames(names[1], names[0]), withNames(names[0], names[1]))

				var got int
				must(t, db.QueryRow("SELECT "+names[0]+" FROM t WHERE a IS NOT NULL").Scan(&got))
				if got != 8 {
					t.Fatalf("column %s has the value %d of the other column", names[0], got)
				}
			}
		}
	})
}
