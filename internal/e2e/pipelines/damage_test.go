package pipelines

import (
	"database/sql"
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/testenv"
)

// withSQL lets a test change the tables of a target behind its sink's back.
func (g *target) withSQL(t *testing.T, open func() (db *sql.DB, done func())) *target {
	run := func(statements string) error {
		db, done := open()
		defer done()
		_, err := db.Exec(statements)
		return err
	}

	g.exec = func(statements string) { must(t, run(statements)) }
	g.damage = func(m *model, table sourceTable) string {
		name, c, first := table.name, pick(m, table.columns...), table.columns[0]
		if g.kind == postgres {
			name = table.namespace + "." + name
		}

		some := fmt.Sprintf("%s %s %s", first.name, pick(m, "=", "<", ">"), m.value(first.dataType))
		statement := pick(m,
			fmt.Sprintf("DELETE FROM %s WHERE %s", name, some),
			fmt.Sprintf("UPDATE %s SET %s = NULL WHERE %s", name, c.name, some),
			fmt.Sprintf("UPDATE %s SET %s = %s WHERE %s", name, c.name, damagedValue(c), some))
		return fmt.Sprint(statement, " -- ", run(statement)) // one that the target refuses is as good as any other
	}
	return g
}

// damagedValue returns an expression for a column that has the column's type in each target.
func damagedValue(c column) string {
	switch kindOf(c) {
	case numberKind, floatKind:
		return c.name + " + 1000"
	case textKind:
		return "'damaged'"
	}
	return "NULL"
}

// damageIndex deletes or changes some documents of a table.
func damageIndex(t *testing.T, m *model, table sourceTable) string {
	c := pick(m, table.columns...)
	script := pick(m, "ctx.op = 'delete'", "ctx._source.remove('"+c.name+"')")
	body := fmt.Sprintf(`{"max_docs": %d, "script": %q}`, 1+m.IntN(3), script)

	index := "/" + strings.ToLower(table.name)
	for _, request := range [][2]string{{index + "/_refresh", ""}, {index + "/_update_by_query?refresh", body}} {
		if status, answer, err := testenv.SharedElasticsearch(t).Do("POST", request[0], request[1]); err != nil || status >= 300 {
			t.Fatalf("%s: %d %s %v", request[0], status, answer, err)
		}
	}
	return index + " " + body
}
