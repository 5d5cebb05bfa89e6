package pipelines

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

// looseKeys has for each kind of target a type that takes "bug" and "Bug" for equal.
var looseKeys = map[string]string{postgres: "citext", mariaDB: "VARCHAR(255)", sqlite: "TEXT COLLATE NOCASE"}

// newLoosePipeline returns a pipeline into prepared tables whose keys ignore case. The table tags has nothing but a key.
func newLoosePipeline(db *database) (*pipeline, []*sqlTarget) {
	db.exec("CREATE TABLE links (slug VARCHAR(99) PRIMARY KEY, url TEXT); INSERT INTO links VALUES ('bug', 'first'), ('gone', 'first')",
		"CREATE TABLE tags (n INT, slug VARCHAR(99), PRIMARY KEY (n, slug)); INSERT INTO tags VALUES (1, 'bug'), (1, 'gone'), (2, 'gone')")

	p, targets := newSQLPipeline(db, postgres, mariaDB, sqlite)
	targets[0].run("CREATE EXTENSION citext")
	for _, g := range targets {
		g.run(fmt.Sprintf("CREATE TABLE @links (slug %s PRIMARY KEY, url TEXT); "+
			"CREATE TABLE @tags (n INT, slug %[1]s, PRIMARY KEY (n, slug))", looseKeys[g.kind]))
	}
	p.useAdoption(db, 0)
	p.once()
	return p, targets
}

func TestAChangeLeavesTheRowWithASimilarKeyAlone(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	p, targets := newLoosePipeline(db)

	db.exec(`INSERT INTO links VALUES ('Bug', 'second'), ('new', 'first'); DELETE FROM links WHERE slug IN ('Bug', 'gone');
		INSERT INTO tags VALUES (1, 'Bug'); DELETE FROM tags WHERE slug <> 'bug'; UPDATE tags SET n = n;
		UPDATE links SET slug = 'New' WHERE slug = 'new'; UPDATE links SET url = 'kept' WHERE slug = 'bug'`)
	p.once()
	db.exec("INSERT INTO links VALUES ('BUG', 'third'); INSERT INTO tags VALUES (1, 'BUG')")
	code, printed := p.tryOnce()

	if code != 1 || !strings.Contains(printed, "does not fit the prepared table") {
		t.Errorf("sync --once has exited with %d", code)
	}
	for _, g := range targets {
		g.expectRows("SELECT slug, url FROM @links ORDER BY url DESC", "bug,kept New,first")
		g.expectRows("SELECT n, slug FROM @tags", "1,bug")
	}

	db.exec("DELETE FROM links WHERE slug = 'BUG'; DELETE FROM tags WHERE slug = 'BUG'")
	p.once()
	expectEqual(db, p.targets...)
}

func TestAKeyMayChangeItsCaseInATargetThatIgnoresCase(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	p, targets := newLoosePipeline(db)

	db.exec("UPDATE links SET slug = 'BUG' WHERE slug = 'bug'; DELETE FROM links WHERE slug = 'GONE'; UPDATE tags SET slug = UPPER(slug)",
		"INSERT INTO links SELECT CONCAT('x', seq), '' FROM "+db.series(700))
	p.once()
	db.exec("UPDATE links SET url = 'second'")
	p.once()
	db.exec("DELETE FROM links WHERE slug <> 'bug'")
	p.once()

	for _, g := range targets {
		g.expectRows("SELECT slug, url FROM @links", "BUG,second")
		g.expectRows("SELECT n, slug FROM @tags ORDER BY n, slug", "1,BUG 1,GONE 2,GONE")
	}
}

func TestOceanBaseMergesNoKeysThatDifferInTrailingSpaces(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE t (k TEXT PRIMARY KEY, v INT); INSERT INTO t VALUES ('a', 1), ('b', 1)")
	p := newPipeline(db, oceanBase)
	p.once()

	db.exec("INSERT INTO t VALUES ('a ', 2); DELETE FROM t WHERE k <> 'a'")
	p.once()
	expectEqual(db, p.targets...)
	db.exec("INSERT INTO t VALUES ('a ', 3)")
	code, _ := p.tryOnce()

	if _, rows := p.targets[0].read(db.tables()[0]); code != 1 || len(rows) != 1 || rows[0]["v"] != "1" {
		t.Errorf("sync --once has exited with %d, and the target has %v", code, rows)
	}
}

func TestAnInsertThatRepeatsTheKeyOfARulePausesItsTable(t *testing.T) {
	tier.In(t, tier.Full)
	testRepeatedRuleKey(t, postgres, iceberg, sqlite)
}

func TestAnInsertThatRepeatsTheKeyOfARulePausesItsTableInAllTargets(t *testing.T) {
	tier.In(t, tier.Oracle)
	testRepeatedRuleKey(t, mariaDB, clickHouse, elasticsearch, mongoDB, redis, "meilisearch")
}

func TestARepeatedKeyOfARuleIsNoticedInATransactionalTarget(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE visits (id TEXT, n INT); ALTER TABLE visits REPLICA IDENTITY FULL; INSERT INTO visits VALUES ('a', 1)")
	p, targets := newSQLPipeline(db, sqlite)
	p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, tables: [{match: visits, key: [id]}],
		targets: {copy: {url: 'TARGET0', consistency: transactional}}}`)
	p.once()

	db.exec("INSERT INTO visits VALUES ('a', 2), ('b', 3); DELETE FROM visits WHERE n = 2")
	p.start()

	targets[0].await("SELECT count(*) FROM visits WHERE id = 'b'")
	targets[0].expectRows("SELECT id, n FROM visits ORDER BY id", "a,1 b,3")
}

func testRepeatedRuleKey(t *testing.T, kinds ...string) {
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE visits (id TEXT, site INT, n INT); ALTER TABLE visits REPLICA IDENTITY FULL",
		"INSERT INTO visits VALUES ('a', 1, 1), ('b:', 1, 2), ('c', 1, 0)")
	var targets []*target
	var entries []string
	for i, kind := range kinds {
		targets, entries = append(targets, newEdgeTarget(t, kind)), append(entries, fmt.Sprintf("t%d: {url: 'TARGET%[1]d'}", i))
	}
	p := newPipelineOf(t, db.url, postgres, targets...)
	p.useFile(db, "{name: shop, source: {url: 'SOURCE'}, tables: [{match: visits, key: [site, id]}], targets: {"+strings.Join(entries, ", ")+"}}")
	expectVisits := func(want string) {
		t.Helper()
		for _, g := range targets {
			var got []string
			_, rows := g.read(db.tables()[0])
			for _, r := range rows {
				got = append(got, r["id"]+r["n"])
			}
			if slices.Sort(got); strings.Join(got, " ") != want {
				t.Errorf("%s has %v, want %s", g.kind, got, want)
			}
		}
	}
	p.once()

	db.exec("DELETE FROM visits WHERE id = 'c'", "INSERT INTO visits VALUES ('c', 1, 5), ('d', 1, 6)")
	if code, printed := p.tryOnce(); code != 0 || strings.Contains(printed, "the key of another") {
		t.Errorf("sync --once has exited with %d, or has taken a new key for a repeated one", code)
	}
	db.exec("INSERT INTO visits VALUES ('b:', 1, 4)", "DELETE FROM visits WHERE n = 4")
	p.once()
	expectVisits("a1 b:2 c5 d6")

	db.exec("INSERT INTO visits VALUES ('a', 1, 3)")
	p.expectFailure("is not unique")
	expectVisits("a1 b:2 c5 d6")
}

func TestAdoptionWithoutStatesLeavesCollidingTablesTheirNames(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE SCHEMA z; CREATE TABLE z.t (id INT PRIMARY KEY); INSERT INTO z.t VALUES (1)")
	p, targets := newSQLPipeline(db, sqlite)
	p.useFile(db, "{name: shop, source: {url: 'SOURCE'}, tables: [{match: '*.t'}], targets: {copy: {url: 'TARGET0'}}}")
	p.once()
	db.exec("CREATE SCHEMA a; CREATE TABLE a.t (id INT PRIMARY KEY); INSERT INTO a.t VALUES (2)")
	p.once()
	idsByTable := func() map[string]string {
		ids := map[string]string{}
		_, tables := query(t, targets[0].DB, "SELECT name FROM sqlite_schema WHERE type = 'table' AND name LIKE 't%'")
		for _, table := range tables {
			_, rows := query(t, targets[0].DB, "SELECT group_concat(id) AS ids FROM "+table["name"])
			ids[table["name"]] = rows[0]["ids"]
		}
		return ids
	}
	before := idsByTable()

	p.loseDataDirectory()
	db.dropSlots()
	targets[0].run("DROP TABLE _penstock_tables")
	p.adoptOnce()

	if after := idsByTable(); len(before) != 2 || !maps.Equal(before, after) {
		t.Errorf("the tables had the ids %v, and now have %v", before, after)
	}
}
