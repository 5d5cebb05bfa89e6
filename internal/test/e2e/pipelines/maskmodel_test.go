package pipelines

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/migrationtest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestRandomMigrationsRevealNoHiddenValue(t *testing.T) {
	tier.In(t, tier.Full, tier.Seeds)
	seed := testenv.Seed(t)
	for i, kind := range []string{postgres, mariaDB, sqlite} {
		t.Run(kind, func(t *testing.T) { runMaskModel(t, seed+uint64(i), kind, sqlite+", mode: history") })
	}
}

func TestRandomMigrationsRevealNoHiddenValueInAnyTarget(t *testing.T) {
	tier.In(t, tier.Chaos)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		kind := []string{postgres, mariaDB, mySQL, sqlite}[seed%4]
		t.Run(fmt.Sprint(seed, "-", kind), func(t *testing.T) {
			runMaskModel(t, seed, kind, sqlite+", mode: history", postgres+", mode: soft_delete", iceberg, delta, elasticsearch)
		})
	}
}

func TestAFileThatMayRenameAHiddenOrListedColumnRevealsAndLosesNothing(t *testing.T) {
	tier.In(t, tier.Full)
	copied := newTarget(t, sqlite)
	p := newPipelineOf(t, "", "files", copied)
	const first = "id,email\n1,ann@example.com\n"
	p.writeFiles("in/hidden/1.csv", first, "in/listed/1.csv", first, "in/wider/1.csv", first)
	p.useFile(&database{url: p.pathOf("in")}, `{name: shop, source: {url: "SOURCE"}, targets: {t: {url: "TARGET0"}},
  tables: [{match: listed, columns: [id, email]}, {match: hidden, mask: {email: hash}}, {match: wider, exclude: email}]}`)
	p.once()

	const renamed = "id,contact\n2,bob@example.com\n"
	p.writeFiles("in/hidden/2.csv", renamed, "in/listed/2.csv", renamed, "in/wider/2.csv", "id,email,city\n2,bob@example.com,Oslo\n")

	p.expectFailure("column contact of table", "lacks the listed column email", "column city of table")
	expectNowhere(t, filepath.Dir(copied.folder()), "bob@example.com")
	p.expectOf("approve shop wider city", 1, "approved")
	expectRows(t, openTarget(t, copied), "SELECT city FROM wider ORDER BY id", "NULL Oslo")
}

// runMaskModel runs each migration twice, on tables of their own: while the pipeline runs, and while it is stopped. SQLite is polled.
func runMaskModel(t *testing.T, seed uint64, kind string, targets ...string) {
	const listRule = "columns: [id, name]"
	db, p, file := newMaskedShop(t, kind, targets)
	p.mayHaveGaps = true
	m := &model{Rand: rand.New(rand.NewPCG(seed, 0)), db: db}
	defer func() {
		if t.Failed() {
			t.Logf("the rules and the statements were:\n%s\n%s", file, strings.Join(m.story, "\n"))
		}
	}()

	count := len(migrationtest.Migrations)
	migrations := make([][]string, 2*count)
	for i := range migrations {
		rule := pick(m, "mask: {email: hash}", `mask: {email: "null"}`, "exclude: [email]", listRule)
		file += fmt.Sprintf("  - {match: t%d, %s}\n", i, rule)
		migrations[i] = migrationtest.RandomMigration(m.Rand, i%count, rule == listRule)
		db.exec(fmt.Sprintf("CREATE TABLE t%d (id INT PRIMARY KEY, name TEXT, email TEXT, note TEXT)", i),
			fmt.Sprintf("INSERT INTO t%d VALUES (1, 'Ann', 'a Secret', 'plain'), (2, 'Bob', 'the secret', 'plain')", i))
	}
	db.exec("CREATE TABLE untouched (id INT PRIMARY KEY)")
	p.useFile(db, file+"  - {match: untouched}\n")
	p.once()

	p.start()
	p.letWork(patience)
	for i, statements := range migrations {
		if i == count {
			p.kill()
		}
		for _, statement := range statements {
			m.migrate(fmt.Sprint("t", i), statement)
			if i < count {
				p.letWork(time.Duration(m.IntN(30)) * time.Millisecond)
				m.mayKill(p, 100)
			}
		}
	}
	db.exec("INSERT INTO untouched VALUES (1)")
	p.tryOnce()

	for _, g := range p.targets {
		if _, rows := g.read(sourceTable{db.namespace, "untouched", []column{{"id", "int", true}}}); len(rows) == 0 {
			t.Fatalf("%s has not caught up", g.kind)
		}
		for i := range migrations {
			_, rows := g.read(sourceTable{db.namespace, fmt.Sprint("t", i), []column{{"id", "int", true}}})
			if text := strings.ToLower(fmt.Sprint(rows)); len(rows) == 0 || strings.Contains(text, "secret") {
				t.Errorf("table t%d has these rows in %s: %s", i, g.kind, text)
			}
		}
	}
}

// newMaskedShop returns a pipeline, and its file up to its rules. The targets are given as for newShopInto.
func newMaskedShop(t *testing.T, kind string, targets []string) (db *database, p *pipeline, file string) {
	var opened []*target
	for i, text := range targets {
		targetKind, _, _ := strings.Cut(text, ",")
		opened = append(opened, newTarget(t, targetKind))
		file += fmt.Sprintf("  t%d: {url: 'TARGET%[1]d'%s}\n", i, strings.TrimPrefix(text, targetKind))
	}

	const head = "name: shop\nsource: {url: 'SOURCE'%s}\ntargets:\n%stables:\n"
	if kind == sqlite {
		db, p = newSQLiteSource(t, opened...)
		db.namespace = "main"
		return db, p, fmt.Sprintf(head, ", changes: poll", file)
	}
	db = newDatabase(t, kind)
	return db, newPipelineOf(t, db.url, db.either(mySQL, postgres), opened...), fmt.Sprintf(head, "", file)
}

// migrate runs a statement in the words of [migrationtest.Migrations].
func (m *model) migrate(table, statement string) {
	words := strings.Fields(statement)
	text := map[string]string{
		"add":     "ALTER TABLE @ ADD $1 TEXT",
		"drop":    "ALTER TABLE @ DROP COLUMN $1",
		"rename":  "ALTER TABLE @ RENAME COLUMN $1 TO $2",
		"copy":    "UPDATE @ SET $2 = lower($1)",
		"convert": "UPDATE @ SET $2 = replace($1, ' ', '')",
		"move":    "UPDATE @ SET $2 = $1, $1 = NULL",
	}[words[0]]

	text = strings.NewReplacer("@", table, "$1", words[1], "$2", words[len(words)-1]).Replace(text)
	m.story = append(m.story, text+";")
	m.db.exec(text)
}
