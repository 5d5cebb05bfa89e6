package pipelines

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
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

// damageIndex deletes a document of a table, or takes a field from it.
func damageIndex(t *testing.T, m *model, table sourceTable) string {
	call := func(method, path, body string) []byte {
		status, answer, err := testenv.SharedElasticsearch(t).Do(method, "/"+strings.ToLower(table.name)+path, body)
		if err != nil || status >= http.StatusMultipleChoices {
			t.Fatalf("%s %s: %d %s %v", method, path, status, answer, err)
		}
		return answer
	}

	var page struct {
		Hits struct {
			Hits []struct {
				ID     string                     `json:"_id"`
				Source map[string]json.RawMessage `json:"_source"`
			}
		}
	}
	call("POST", "/_refresh", "")
	must(t, json.Unmarshal(call("GET", "/_search", ""), &page))
	if len(page.Hits.Hits) == 0 {
		return "nothing"
	}

	hit, field := pick(m, page.Hits.Hits...), pick(m, table.columns...).name
	if m.IntN(2) == 0 {
		call("DELETE", "/_doc/"+url.PathEscape(hit.ID), "")
		return fmt.Sprintf("%s loses the document %s", table.name, hit.ID)
	}
	delete(hit.Source, field)
	source, _ := json.Marshal(hit.Source)
	call("PUT", "/_doc/"+url.PathEscape(hit.ID), string(source))
	return fmt.Sprintf("document %s of %s loses %s", hit.ID, table.name, field)
}
