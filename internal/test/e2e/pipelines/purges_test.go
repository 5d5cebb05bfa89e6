package pipelines

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

func TestRecipeToKeepWhatTheSourcePurges(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newDatabaseAlone(t, mariaDB)
	p := newPipeline(db, iceberg)
	g := &guide{t: t}
	g.replace("iceberg:///var/lake", "TARGET0", "/var/lake/shop", p.targets[0].folder()+"/"+db.name)
	recipe := g.blocks("pipelines/erasure.md", "Keep what the source purges")
	p.useFile(db, "name: "+db.name+"\nsource: {url: 'SOURCE'}\n"+recipe[0])
	expectInView := func(when, want string) {
		t.Helper()
		view := strings.Replace(recipe[1], "CREATE VIEW", "CREATE OR REPLACE TEMPORARY VIEW", 1)
		if got := inDuckDB(t, view+"SELECT string_agg(id::TEXT, ' ' ORDER BY id) FROM orders"); got[0] != want {
			t.Errorf("%s, the view has the orders %s, want %s", when, got[0], want)
		}
	}

	// The id of an order is its age in days.
	db.exec("CREATE TABLE orders (id INT PRIMARY KEY, created_at TIMESTAMP(6) NOT NULL DEFAULT '2000-01-01')",
		"INSERT INTO orders SELECT seq, NOW(6) - INTERVAL seq DAY FROM seq_1_to_200 WHERE seq IN (1, 2, 3, 4, 89, 100, 200)")
	p.once()
	db.exec("DELETE FROM orders WHERE id = 200", "DELETE FROM orders WHERE id = 1")
	p.once()
	expectInView("after a purge and a real delete", "2 3 4 89 100 200")

	// The pipeline is down when a user deletes order 89, and until that order would be 90 days old.
	db.exec("UPDATE orders SET created_at = NOW(6) - INTERVAL 90 DAY + INTERVAL 1 SECOND WHERE id = 89",
		"DELETE FROM orders WHERE id IN (2, 89)", "DO SLEEP(1)")
	p.once()
	expectInView("after two late deletes", "3 4 89 100 200")

	db.exec("DELETE FROM orders WHERE id IN (3, 100)")
	db.loseLog()
	p.onceWithGaps()
	expectInView("after a purge and a real delete that only a comparison has found", "4 89 100 200")
	p.expect(0, []string{"pipeline", "resync", db.name, "orders"})
	expectInView("after a load", "4 89 100 200")

	for _, key := range []string{"id=89", "id=200"} {
		p.expect(0, []string{"pipeline", "forget", db.name, "orders", key, "--yes"})
	}
	expectInView("after forget", "4 100")
}
