package pipelines

import (
	"fmt"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestPollingKeepsARowWhoseNewKeyTheTargetTakesForTheOldOne(t *testing.T) {
	tier.In(t, tier.Full)
	db, into := newDatabase(t, mariaDB), newDatabase(t, mariaDB)
	p, tables := newPipeline(db, sqlite), []string{"compared", "followed"}
	useCursor := func(cursor string) {
		p.useFile(db, fmt.Sprintf(`{name: shop, source: {url: "SOURCE", changes: poll}, tables: [{match: followed%s}, {match: "*"}],
			targets: {copy: {url: "%s", schema: full}, audit: {url: "TARGET0", mode: history}}}`, cursor, into.url))
	}
	for _, name := range tables { // in this collation, ß equals s, and all emoji are equal
		db.exec("CREATE TABLE "+name+" (id VARCHAR(9) COLLATE utf8mb4_general_ci PRIMARY KEY, n INT)",
			"INSERT INTO "+name+" VALUES ('ß', 1), ('😀', 2), ('x', 3)")
	}
	useCursor(", cursor: n")
	p.once()

	for _, name := range tables {
		db.exec("UPDATE " + name + " SET id = IF(n = 1, 's', '🙂'), n = n + 3 WHERE n < 3")
	}
	p.once()
	useCursor("") // that makes a comparison due
	p.once()

	for _, name := range tables {
		expectRows(t, into.DB, "SELECT id, n FROM "+name+" ORDER BY n", "x,3 s,4 🙂,5")
	}
	expectRows(t, openTarget(t, p.targets[0]), "SELECT _op FROM compared ORDER BY _row_number", "r r r d d c c")
}
