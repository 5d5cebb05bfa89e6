package pipelines

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

func TestARuleNamesAKeyThatPostgreSQLCannotCompare(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	keys := map[string][3]string{
		"json[]": {"ARRAY['[1]'::json]", "ARRAY['[2]'::json]", `ARRAY['{"b":1,"a":2}'::json]`},
		"json":   {"'[1]'", "'[2]'", `'{"b":1,"a":2}'`},
		"xml":    {"'<a/>'", "'<b/>'", "'<c/>'"},
		"xml[]":  {"ARRAY['<a/>'::xml]", "ARRAY['<b/>'::xml]", "ARRAY['<c/>'::xml]"},
		"point":  {"'(1,1)'", "'(2,2)'", "'(3,3)'"},
	}
	nameOf := func(keyType string) string { return "of_" + strings.Replace(keyType, "[]", "s", 1) }
	for keyType, values := range keys {
		db.exec(fmt.Sprintf(`CREATE TABLE %s (id INT, x %s); ALTER TABLE %[1]s REPLICA IDENTITY FULL;
			INSERT INTO %[1]s VALUES (1, %[3]s), (2, %s)`, nameOf(keyType), keyType, values[0], values[1]))
	}
	p := newPipeline(db, postgres, postgres)
	p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, tables: [{match: "*", key: [x]}],
  targets: {a: {url: 'TARGET0'}, b: {url: 'TARGET1', schema: full}}}`)
	p.once()

	for keyType, values := range keys {
		db.exec(fmt.Sprintf("DELETE FROM %s WHERE id = 1; UPDATE %[1]s SET id = 4; INSERT INTO %[1]s VALUES (3, %s)", nameOf(keyType), values[2]))
	}
	p.once()

	for _, g := range p.targets {
		copied := openTarget(t, g)
		for keyType := range keys {
			expectRows(t, copied, "SELECT id FROM "+nameOf(keyType)+" ORDER BY id", "3 4")
		}
	}
	p.expectVerified()
}
