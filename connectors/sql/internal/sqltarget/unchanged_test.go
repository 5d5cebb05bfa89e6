package sqltarget

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// largeUpdate returns an upsert of rows with a key, a number that is the key plus 1, and a JSON text of 2 KB that counts as
// unchanged.
func largeUpdate(columns []replica.Column, ids ...int) *replica.Batch {
	b := &replica.Batch{Op: replica.Upsert, Columns: columns, Schema: schemaOf(columns)}
	for _, id := range ids {
		row := connectapi.AppendInt(connectapi.AppendInt(nil, int64(id)), int64(id+1))
		b.Rows = append(b.Rows, connectapi.AppendString(row, `["`+strings.Repeat("x", 2000)+`"]`))
		b.Unchanged = append(b.Unchanged, []int{2})
	}
	return b
}

// The stored documents differ from those in the batch, so that the test sees which of them were written.
func TestAnUpdateIntoMySQLLeavesOutUnchangedValues(t *testing.T) {
	const usual = "id INT PRIMARY KEY, n INT, doc JSON"
	cases := []struct {
		name, columns, then string
		rows, step          int // of the keys
		isPrepared          bool
		wantWhole           int
	}{
		{name: "ranges", columns: usual, rows: 1200, step: 1},
		{name: "scattered", columns: usual, rows: 1200, step: 7},
		{name: "required", columns: usual + " NOT NULL", rows: 600, step: 1, isPrepared: true},
		{name: "few", columns: usual, rows: 3, step: 1, wantWhole: 3},
		{name: "missing", columns: usual, then: "DELETE FROM @ WHERE id = 590", rows: 600, step: 1, wantWhole: 600},
		{name: "checked", columns: usual + " NOT NULL, CHECK (JSON_TYPE(doc) = 'ARRAY')", rows: 50, step: 1, wantWhole: 50},
		{
			name: "triggered", columns: usual, rows: 50, step: 1, wantWhole: 50,
			then: "CREATE TRIGGER counting BEFORE UPDATE ON @ FOR EACH ROW SET NEW.n = NEW.n",
		},
	}

	onEach(t, func(t *testing.T, db *database) {
		l := newFirstLoad(db)
		target := l.newTask(t)
		for _, c := range cases {
			var ids []int
			var values []string
			for i := range c.rows {
				ids, values = append(ids, i*c.step), append(values, fmt.Sprintf("(%d, 0, '[]')", i*c.step))
			}
			columns := []replica.Column{keyField("id", integer), field("n", integer), field("doc", textSchema)}
			l.table, l.revision = &replica.Table{Name: replica.Name{Table: c.name}, Columns: columns, Key: []int{0}, IsPrepared: c.isPrepared}, 0
			db.MustExec("CREATE TABLE "+c.name+" ("+c.columns+")", "INSERT INTO "+c.name+" VALUES "+strings.Join(values, ", "))
			if c.then != "" {
				db.MustExec(strings.ReplaceAll(c.then, "@", c.name))
			}
			must(t, target.Define(t.Context(), l.step(false), doNothing))

			must(t, target.Write(t.Context(), l.step(false), []*replica.Batch{largeUpdate(columns, ids...)}))

			db.Expect("SELECT SUM(n = id + 1) FROM "+c.name, fmt.Sprint(c.rows))
			db.Expect("SELECT SUM(LENGTH(doc) > 2000) FROM "+c.name, fmt.Sprint(c.wantWhole))
			db.Expect("SELECT SUM(LENGTH(doc) = 2) FROM "+c.name, fmt.Sprint(c.rows-c.wantWhole))
		}
	}, sqldb.MySQL, sqldb.MariaDB)
}

func doNothing(*batches.Transaction) error { return nil }

func TestRowsWithUnchangedValuesKeepTheirOrderForAUniqueIndex(t *testing.T) {
	db := newDatabase(t, sqldb.MariaDB)
	l := newFirstLoad(db)
	target, columns := l.newTask(t), []replica.Column{keyField("id", integer), field("n", integer), field("doc", textSchema)}
	l.table.Columns = columns
	db.MustExec("CREATE TABLE t (id INT PRIMARY KEY, n INT UNIQUE, doc JSON)", "INSERT INTO t SELECT seq, seq, '[]' FROM seq_1_to_60")
	must(t, target.Define(t.Context(), l.step(false), doNothing))

	// Each row takes the number that the row before it has given up. One in the middle also changes its document.
	ids := upTo(60)
	slices.Reverse(ids)
	b := largeUpdate(columns, ids...)
	b.Unchanged[30] = nil
	must(t, target.Write(t.Context(), l.step(false), []*replica.Batch{b}))

	db.Expect("SELECT SUM(n = id + 1) FROM t", "60")
	db.Expect("SELECT id FROM t WHERE doc <> '[]'", "30")
}
