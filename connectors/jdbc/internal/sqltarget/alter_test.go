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
