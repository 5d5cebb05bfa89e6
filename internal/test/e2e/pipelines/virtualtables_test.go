package pipelines

import (
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

func TestVirtualTablesOfSQLiteAreCopied(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newSQLiteSource(t, newTarget(t, sqlite))
	db.exec(`CREATE TABLE plain (id INTEGER PRIMARY KEY);
		CREATE VIRTUAL TABLE notes USING fts5(title, body); INSERT INTO notes VALUES ('007', 'only-here');
		CREATE VIRTUAL TABLE boxes USING rtree(id, low, high); INSERT INTO boxes VALUES (1, 0.5, 2.5)`)

	p.copy(0, "Copied 3 tables")

	copied := openTarget(t, p.targets[0])
	expectRows(t, copied, "SELECT title, body FROM notes", "007,only-here")
	expectRows(t, copied, "SELECT id, low, high FROM boxes", "1,0.5,2.5")
}

func TestAVirtualTableThatCannotBeReadFailsTheCopyUntilItIsExcluded(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newSQLiteSource(t, newTarget(t, sqlite))
	db.exec(`CREATE TABLE plain (id INTEGER PRIMARY KEY); PRAGMA writable_schema = ON;
		INSERT INTO sqlite_schema VALUES ('table', 'vectors', 'vectors', 0, 'CREATE VIRTUAL TABLE vectors USING vec0(v float[3])')`)

	p.copy(1, "--exclude-tables")
	p.copy(0, "Copied 1 table", "--exclude-tables", "vectors")
}

// A full-text index may show the column that a rule hides in another table.
func TestAVirtualTableOfSQLiteShowsNoHiddenColumn(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newSQLiteSource(t, newTarget(t, sqlite))
	db.exec(`CREATE TABLE users (id INTEGER PRIMARY KEY, email TEXT); INSERT INTO users VALUES (1, 'secret');
		CREATE VIRTUAL TABLE search USING fts5(words); INSERT INTO search SELECT email FROM users`)
	p.useFile(db, `{name: shop, source: {url: 'SOURCE', changes: poll}, targets: {copy: {url: 'TARGET0'}},
  tables: [{match: users, mask: {email: hash}}, {match: '*'}]}`)

	p.once()

	p.expectOutput("main.search is not replicated")
	expectRows(t, openTarget(t, p.targets[0]), "SELECT count(*) FROM sqlite_schema WHERE name LIKE 'search%'", "0")
}
