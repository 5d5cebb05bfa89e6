package pipelines

import (
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

func TestARuleThatFailsOnARowStopsItsTable(t *testing.T) {
	tier.In(t, tier.Full)
	const rules = `tables:
  - {match: sales, where: row.total / row.qty > 1}
  - {match: notes, extract: {n: {from: doc, path: n, type: int}, p: {from: doc, path: p, type: "decimal(8,2)"}}}`

	forEachSource(t, func(t *testing.T, kind string) {
		db, p := newHidingShop(t, kind, rules,
			"CREATE TABLE sales (id INT PRIMARY KEY, total INT, qty INT)", "INSERT INTO sales VALUES (1, 9, 3), (2, 9, NULL), (3, 9, 0)",
			"CREATE TABLE notes (id INT PRIMARY KEY, doc TEXT)", `INSERT INTO notes VALUES (1, '{"n": "7"}')`)
		p.expectFailure("in the row id=3, where has failed (division by zero)", "on_error: set_null")
		copied := openTarget(t, p.targets[0])
		expectRows(t, copied, "SELECT n, p FROM notes", "7,NULL")

		db.exec("UPDATE sales SET qty = 1 WHERE id = 3", `INSERT INTO notes VALUES (2, '{"p": 19.999}')`)
		p.expectFailure("in the row id=2, column doc", "the type decimal(8,2) of column p")
		expectRows(t, copied, "SELECT id FROM sales ORDER BY id", "1 3")

		p.editFile("{match: notes,", "{match: notes, on_error: set_null,")
		p.once()
		expectRows(t, copied, "SELECT id, p FROM notes ORDER BY id", "1,NULL 2,NULL")
		p.expectVerified()
	})
}

func TestExtractReadsARepeatedMemberAsItsSourceDoes(t *testing.T) {
	tier.In(t, tier.Full)
	const rules = `tables:
  - {match: notes, extract: {n: {from: doc, path: n, type: int}}}`

	forEachSource(t, func(t *testing.T, kind string) {
		db, p := newHidingShop(t, kind, rules,
			"CREATE TABLE notes (id INT PRIMARY KEY, doc JSON)", `INSERT INTO notes VALUES (1, '{"n": 1, "n": 2}')`)
		p.once()
		db.exec(`INSERT INTO notes VALUES (2, '{"n": 1, "n": 2}')`)
		p.once()

		want := "1 1"
		if kind == postgres {
			want = "2 2"
		}
		expectRows(t, openTarget(t, p.targets[0]), "SELECT n FROM notes ORDER BY id", want)
	})
}
