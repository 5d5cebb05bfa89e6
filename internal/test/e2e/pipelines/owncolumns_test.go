package pipelines

import (
	"net/http"
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/testenv/mongotest"
	"github.com/penstockio/penstock/internal/test/tier"
)

func newZipTable(t *testing.T) *database {
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, zip INT); INSERT INTO t VALUES (1, 10), (2, 20)")
	return db
}

// rewriteZips changes the table in a way that takes a load.
const rewriteZips = "ALTER TABLE t ALTER zip TYPE TEXT USING 'z' || zip; DELETE FROM t WHERE id = 2; INSERT INTO t VALUES (3, 'new')"

func TestAResyncKeepsTheValuesOfAnAddedColumnOrPausesFirst(t *testing.T) {
	tier.In(t, tier.Full)
	db := newZipTable(t)
	p, targets := newSQLPipeline(db, postgres, mariaDB, sqlite, postgres)
	p.useFile(db, `{name: shop, source: {url: 'SOURCE'},
		targets: {kept: {url: 'TARGET0'}, maria: {url: 'TARGET1'}, file: {url: 'TARGET2'}, full: {url: 'TARGET3', schema: full}}}`)
	p.once()
	for _, g := range targets {
		g.run("ALTER TABLE @t ADD remark TEXT; ALTER TABLE @t ADD unused TEXT; UPDATE @t SET remark = 'mine' WHERE id = 1")
	}

	db.exec(rewriteZips)
	p.expectFailure("has added in the target: remark.")
	for _, g := range targets {
		g.expectRows("SELECT id FROM @t WHERE remark = 'mine'", "1")
	}
	for _, g := range targets[1:] {
		g.run("ALTER TABLE @t DROP remark")
	}
	p.once()

	targets[0].expectRows("SELECT id, zip, remark FROM @t ORDER BY id", "1,z10,mine 3,new,NULL")
	for _, g := range targets[1:] {
		g.expectRows("SELECT id, zip FROM @t ORDER BY id", "1,z10 3,new")
	}
}

func TestAResyncPausesBeforeItLosesAnAddedColumnOfOtherTargets(t *testing.T) {
	tier.In(t, tier.Oracle)
	expectPause := func(t *testing.T, g *target, add, drop func()) {
		db := newZipTable(t)
		p := newPipelineOf(t, db.url, postgres, g)
		p.once()
		add()

		db.exec(rewriteZips)
		p.expectFailure("has added in the target: remark.")
		drop()
		p.once()
		expectEqual(db, g)
	}

	t.Run(clickHouse, func(t *testing.T) {
		server := testenv.SharedClickHouse(t)
		g := clickHouseTarget(t, server)
		alter := func(clauses string) { server.MustQuery(t, "ALTER TABLE "+databaseOf(g)+".t "+clauses) }
		expectPause(t, g, func() {
			alter("ADD COLUMN remark String, ADD COLUMN unused Nullable(Int8), ADD COLUMN seen DateTime DEFAULT now(), ADD COLUMN one Int8 DEFAULT 1")
			alter("UPDATE remark = 'mine' WHERE id = 1 SETTINGS mutations_sync = 1")
		}, func() { alter("DROP COLUMN remark") })
	})
	t.Run(mongoDB, func(t *testing.T) {
		server := mongotest.Start(t, mongotest.Options{})
		g := mongoTarget(t, server)
		update := func(operator string) {
			_, err := server.Client.Database(databaseOf(g)).Collection("t").UpdateByID(t.Context(), 2, bson.M{operator: bson.M{"remark": "mine"}})
			must(t, err)
		}
		expectPause(t, g, func() { update("$set") }, func() { update("$unset") })
	})
}

// databaseOf returns the path of a target's URL.
func databaseOf(g *target) string {
	address, _, _ := strings.Cut(g.url, "?")
	return address[strings.LastIndexByte(address, '/')+1:]
}

func TestAnEmptiedIndexOrCollectionIsLoadedAgain(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, columns, documents := newZipTable(t), testenv.SharedClickHouse(t), mongotest.Start(t, mongotest.Options{})
	targets := []*target{clickHouseTarget(t, columns), mongoTarget(t, documents), newTarget(t, elasticsearch)}
	p := newPipelineOf(t, db.url, postgres, targets...)
	p.once()

	columns.MustQuery(t, "TRUNCATE TABLE "+databaseOf(targets[0])+".t")
	_, err := documents.Client.Database(databaseOf(targets[1])).Collection("t").DeleteMany(t.Context(), bson.M{})
	must(t, err)
	for _, id := range []string{"1", "2"} {
		if status, response, err := targets[2].server.Do("DELETE", "/t/_doc/"+id+"?refresh", ""); status != http.StatusOK {
			t.Fatalf("deleting document %s: %d %s %v", id, status, response, err)
		}
	}
	p.once()

	expectEqual(db, targets...)
}

func TestATableThatWasEmptiedInItsTargetIsLoadedAgain(t *testing.T) {
	tier.In(t, tier.Full)
	db := newZipTable(t)
	db.exec("CREATE TABLE drained (id INT PRIMARY KEY); INSERT INTO drained VALUES (1)",
		"CREATE TABLE cut (id INT PRIMARY KEY); INSERT INTO cut VALUES (1)")
	p, targets := newSQLPipeline(db, postgres, mariaDB, sqlite)
	p.once()
	db.exec("DELETE FROM t WHERE id = 2; DELETE FROM drained; TRUNCATE cut")
	p.once()

	for _, g := range targets {
		g.run("DELETE FROM @t")
	}
	p.args = append(p.args, "--log-level", "info")
	_, printed := p.tryOnce()

	expectEqual(db, p.targets...)
	for line := range strings.Lines(printed) {
		if strings.Contains(line, "has emptied") && (strings.Contains(line, "drained") || strings.Contains(line, ".cut")) {
			t.Errorf("a table that the source has emptied is loaded again: %s", line)
		}
	}
}
