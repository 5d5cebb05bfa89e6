package pipelines

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

// forEachLog runs a test for the sources with a log. Its pipeline has a history in SQLite that keeps past values, and has not run yet.
// useRules gives the file further keys.
func forEachLog(t *testing.T, test func(t *testing.T, db *database, p *pipeline, useRules func(string))) {
	for _, kind := range []string{postgres, mariaDB} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			db, p, file := newMaskedShop(t, kind, []string{sqlite + ", mode: history, past_values: keep"})
			test(t, db, p, func(rules string) { p.useFile(db, strings.TrimSuffix(file, "tables:\n")+rules) })
		})
	}
}

func TestANewRuleHidesTheChangesBeforeAnUnreadRename(t *testing.T) {
	tier.In(t, tier.Full)
	forEachLog(t, func(t *testing.T, db *database, p *pipeline, useRules func(string)) {
		db.exec("CREATE TABLE r (id INT PRIMARY KEY, tel TEXT, note TEXT)", "CREATE TABLE reused (id INT PRIMARY KEY, tel TEXT)",
			"CREATE TABLE grown (id INT PRIMARY KEY)", "CREATE TABLE a (id INT PRIMARY KEY, code TEXT, note TEXT)",
			"CREATE TABLE b (id INT PRIMARY KEY, remark TEXT, note TEXT)")
		useRules("tables: [{match: '*'}]")
		p.once()

		db.exec("INSERT INTO r VALUES (1, 'secret1', 'kept')", "ALTER TABLE r RENAME COLUMN tel TO mobile",
			"INSERT INTO r VALUES (2, 'secret2', 'kept')", "ALTER TABLE r RENAME COLUMN mobile TO phone",
			"ALTER TABLE r RENAME COLUMN note TO memo",
			"INSERT INTO reused VALUES (1, 'secret3')", "ALTER TABLE reused RENAME COLUMN tel TO phone",
			"ALTER TABLE reused ADD tel BOOLEAN",
			"ALTER TABLE grown ADD tel TEXT", "INSERT INTO grown VALUES (1, 'secret4')", "ALTER TABLE grown RENAME COLUMN tel TO phone",
			"INSERT INTO a VALUES (1, 'secret5', 'kept')", "ALTER TABLE a RENAME TO a2", "ALTER TABLE a2 RENAME COLUMN code TO pin",
			"INSERT INTO b VALUES (1, 'secret6', 'kept')", "ALTER TABLE b RENAME TO b2")
		useRules("mask: {phone: hash}\ntables: [{match: a2, exclude: [pin]}, {match: b2, columns: [id, note]}, {match: '*'}]")
		p.once()

		copied := openTarget(t, p.targets[0])
		expectNowhere(t, filepath.Dir(p.targets[0].folder()), "secret")
		expectRows(t, copied, "SELECT length(phone), memo FROM r WHERE _op = 'c'", "64,kept 64,kept")
		expectRows(t, copied, "SELECT note FROM a2 WHERE _op = 'c' UNION ALL SELECT note FROM b2 WHERE _op = 'c'", "kept kept")
	})
}

func TestUnreadRenamesChangeNothingUnderTheSameRules(t *testing.T) {
	tier.In(t, tier.Full)
	forEachLog(t, func(t *testing.T, db *database, p *pipeline, useRules func(string)) {
		db.exec("CREATE TABLE r (id INT PRIMARY KEY, tel TEXT, note TEXT)", "INSERT INTO r VALUES (1, 'secret', 'first')")
		useRules("mask: {tel: hash}")
		p.once()

		db.exec("INSERT INTO r VALUES (2, 'secret', 'before')", "ALTER TABLE r RENAME COLUMN tel TO phone",
			"ALTER TABLE r RENAME COLUMN note TO memo", "INSERT INTO r VALUES (3, 'secret', 'after')")
		p.once()

		expectRows(t, openTarget(t, p.targets[0]), "SELECT _op, length(phone), memo FROM r ORDER BY id", "r,64,first c,64,before c,64,after")
	})
}

func TestTheSuccessorOfARenamedTableLacksTheMasksOfItsLaterName(t *testing.T) {
	tier.In(t, tier.Full)
	forEachLog(t, func(t *testing.T, db *database, p *pipeline, useRules func(string)) {
		db.exec("CREATE TABLE r (id INT PRIMARY KEY, note TEXT)")
		useRules("tables: [{match: '*'}]")
		p.once()

		db.exec("INSERT INTO r VALUES (1, 'secret')", "ALTER TABLE r RENAME TO retired",
			"CREATE TABLE r (id INT, note TEXT, CONSTRAINT next_key PRIMARY KEY (id))", "INSERT INTO r VALUES (2, 'shown')")
		useRules("tables: [{match: retired, columns: [id]}, {match: r}]")
		p.onceWithGaps()

		expectNowhere(t, filepath.Dir(p.targets[0].folder()), "secret")
		expectRows(t, openTarget(t, p.targets[0]), "SELECT DISTINCT note FROM r WHERE id = 2", "shown")
	})
}

func TestARuleThatNamesItsTableHidesTheChangesBeforeAnUnreadRename(t *testing.T) {
	tier.In(t, tier.Full)
	forEachLog(t, func(t *testing.T, db *database, p *pipeline, useRules func(string)) {
		db.exec("CREATE TABLE r (id INT PRIMARY KEY, tel TEXT)")
		useRules("tables: [{match: r}]")
		p.once()

		db.exec("INSERT INTO r VALUES (1, 'secret')", "ALTER TABLE r RENAME COLUMN tel TO phone")
		useRules("tables: [{match: r, mask: {phone: hash}}]")
		p.onceWithGaps() // the source pauses the table until it has read the rename

		expectNowhere(t, filepath.Dir(p.targets[0].folder()), "secret")
		expectRows(t, openTarget(t, p.targets[0]), "SELECT DISTINCT length(phone) FROM r WHERE id = 1", "64")
	})
}
