package pipelines

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

func TestARowThatCannotBeSentFailsItsTableInsteadOfItsComparison(t *testing.T) {
	tier.In(t, tier.Full)
	const file = `{name: shop, source: {url: 'SOURCE', config: {replica.max.row.bytes: 5000}}, targets: {a: {url: 'TARGET0'}},
  tables: [{match: ratios, where: "10 / row.n > 0"}, {match: "*"}]}`
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE texts (id INT PRIMARY KEY, s TEXT); INSERT INTO texts SELECT n, 'small' FROM generate_series(1, 100) n",
		"CREATE TABLE ratios (id INT PRIMARY KEY, n INT); INSERT INTO ratios SELECT n, 1 FROM generate_series(1, 100) n")
	p, targets := newSQLPipeline(db, postgres)
	p.useFile(db, file)
	p.args = append(p.args, "--log-level", "info")
	p.once()

	db.exec("INSERT INTO texts VALUES (101, repeat('x', 6000)); INSERT INTO ratios VALUES (102, 0)")
	for range 2 { // the second run begins with the comparisons
		p.expectFailure("the row id=101 has 600", "replica.max.row.bytes is 5000", "in the row id=102")
	}
	if strings.Contains(p.output.String(), "since its comparison fails") {
		t.Error("a comparison was repeated until it was given up")
	}

	db.exec("UPDATE texts SET s = 'small' WHERE id = 101; UPDATE ratios SET n = 1")
	p.once()
	targets[0].expectRows("SELECT count(*), sum(length(s)) FROM @texts", "101,505")
	targets[0].expectRows("SELECT count(*) FROM @ratios", "101")
}
