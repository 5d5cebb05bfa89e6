package pipelines

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// createFamily creates tables with cascades through three levels, composite keys, a key that is not primary, and a self-reference.
func (m *model) createFamily() {
	const both = "ON DELETE CASCADE ON UPDATE CASCADE"
	m.db.exec(
		"CREATE TABLE shops (id INT PRIMARY KEY, n INT)",
		`CREATE TABLE orders (shop INT, id INT, code INT UNIQUE, PRIMARY KEY (shop, id),
			FOREIGN KEY (shop) REFERENCES shops (id) `+both+")",
		`CREATE TABLE items (shop INT, sale INT, id INT, n INT, PRIMARY KEY (shop, sale, id),
			FOREIGN KEY (shop, sale) REFERENCES orders (shop, id) `+both+")",
		"CREATE TABLE notes (id INT PRIMARY KEY, code INT, FOREIGN KEY (code) REFERENCES orders (code) ON DELETE SET NULL ON UPDATE CASCADE)",
		`CREATE TABLE staff (id INT PRIMARY KEY, boss INT, shop INT, FOREIGN KEY (boss) REFERENCES staff (id) ON DELETE CASCADE,
			FOREIGN KEY (shop) REFERENCES shops (id) ON DELETE CASCADE ON UPDATE SET NULL)`,
	)
	for range 12 {
		m.growFamily()
	}
}

func (m *model) growFamily() {
	shop, order, code, person := m.IntN(5), m.IntN(3), m.IntN(20), m.IntN(20)
	m.try("INSERT INTO shops (id, n) VALUES (%d, 0)", shop)
	m.try("INSERT INTO orders VALUES (%d, %d, %d)", shop, order, code)
	m.try("INSERT INTO items (shop, sale, id, n) VALUES (%d, %d, %d, %d)", shop, order, m.IntN(3), m.IntN(100))
	m.try("INSERT INTO notes VALUES (%d, %d)", m.IntN(50), code)
	for _, boss := range []string{strconv.Itoa(m.IntN(20)), strconv.Itoa(m.IntN(20)), "NULL"} {
		m.try("INSERT INTO staff (id, boss, shop) VALUES (%d, %s, %d)", person, boss, shop)
	}
}

func (m *model) changeFamily() {
	switch n := m.IntN(14); n {
	case 0:
		m.try("DELETE FROM shops WHERE id = %d", m.IntN(6))
	case 1, 2:
		m.try("UPDATE shops SET id = %d WHERE id = %d", m.IntN(6), m.IntN(6))
	case 3:
		m.try("DELETE FROM orders WHERE code = %d", m.IntN(20))
	case 4:
		m.try("UPDATE orders SET %s = %d WHERE shop = %d AND id = %d", pick(m, "id", "shop", "code"), m.IntN(5), m.IntN(5), m.IntN(3))
	case 5:
		m.try("DELETE FROM staff WHERE id = %d", m.IntN(20))
	case 6:
		m.try("UPDATE staff SET boss = %d WHERE id = %d", m.IntN(20), m.IntN(20))
	default:
		m.growFamily()
	}
}

func TestRandomCascadesAndKills(t *testing.T) {
	tier.In(t, tier.Full)
	runCascades(t, testenv.Seed(t), 12, sqlite, parquet)
}

func TestRandomCascadesAndKillsWithAllTargets(t *testing.T) {
	tier.In(t, tier.Chaos)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			first := []string{sqlite, iceberg, postgres, elasticsearch, mySQL}[seed%5] // in which the rows are found
			runCascades(t, seed, 100, first, parquet)
		})
	}
}

// runCascades changes rows while earlier cascades are being repaired.
func runCascades(t *testing.T, seed uint64, bursts int, targets ...string) {
	db := newDatabase(t, mariaDB)
	m, p := &model{Rand: rand.New(rand.NewPCG(seed, 0)), db: db}, newPipeline(db, targets...)
	defer func() {
		if t.Failed() {
			t.Logf("the statements were:\n%s", strings.Join(m.story, "\n"))
		}
	}()
	m.createFamily()
	p.start()
	p.awaitStreaming()

	for range bursts {
		for range 1 + m.IntN(12) {
			m.changeFamily()
		}
		time.Sleep(time.Duration(m.IntN(1000)) * time.Millisecond)
		m.mayKill(p, bursts)
	}

	p.once()
	expectEqual(db, p.targets...)
}

func TestCascadesWithUnusualKeysAndStatements(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE names (name VARCHAR(40) PRIMARY KEY);
		CREATE TABLE words (id INT PRIMARY KEY, name VARCHAR(40) REFERENCES names (NAME) ON DELETE CASCADE ON UPDATE CASCADE);
		CREATE TABLE tags (name VARCHAR(40), FOREIGN KEY (name) REFERENCES names (name) ON DELETE CASCADE);
		INSERT INTO names VALUES ('Müller'), ('ab-12'), ('x'); INSERT INTO tags VALUES ('x'), ('x'), ('ab-12');
		INSERT INTO words VALUES (1, 'muller '), (2, 'AB-12'), (3, 'x'), (4, 'Müller');
		INSERT INTO names VALUES ('cafe'), ('0123456789abcdef'); INSERT INTO words VALUES (5, 'café'), (6, '0123456789ABCDEF');
		CREATE TABLE codes (code VARCHAR(9) COLLATE utf8mb4_bin PRIMARY KEY); INSERT INTO codes VALUES ('k');
		CREATE TABLE uses (id INT PRIMARY KEY, code VARCHAR(9) COLLATE utf8mb4_bin REFERENCES codes (code) ON DELETE CASCADE);
		INSERT INTO uses VALUES (1, 'k ');
		CREATE TABLE a (id INT PRIMARY KEY); CREATE TABLE b (id INT PRIMARY KEY, a INT);
		INSERT INTO a VALUES (1), (2), (3); INSERT INTO b VALUES (1, 1), (2, 2), (3, 3)`)
	p := newPipeline(db, iceberg)
	p.once()

	for _, statements := range []string{
		"UPDATE names SET name = 'Meier' WHERE name = 'Müller'; DELETE FROM names WHERE name = 'cafe'; DELETE FROM codes",
		"DELETE FROM names WHERE name = '0123456789abcdef'",
		`DELETE FROM names WHERE name = 'x'; ALTER TABLE b ADD CONSTRAINT brief FOREIGN KEY (a) REFERENCES a (id) ON DELETE CASCADE;
			DELETE FROM a WHERE id = 1; ALTER TABLE b DROP FOREIGN KEY brief`,
		`ALTER TABLE b ADD FOREIGN KEY (a) REFERENCES a (id) ON DELETE SET NULL; DELETE FROM a WHERE id = 2;
			DELETE FROM names; RENAME TABLE names TO former_names`,
	} {
		db.exec(statements)
		p.once()
		expectEqual(db, p.targets...)
	}
}

func TestCascadesReachRowsBelowThoseThatNoTargetHasSeen(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	(&model{Rand: rand.New(rand.NewPCG(1, 0)), db: db}).createFamily()
	db.exec("INSERT INTO shops VALUES (10, 0), (20, 0); INSERT INTO orders VALUES (10, 1, 100), (20, 1, 200)")
	p := newPipeline(db, sqlite)
	p.once()

	db.exec(`UPDATE shops SET id = 11 WHERE id = 10; INSERT INTO items VALUES (11, 1, 1, 0); DELETE FROM shops WHERE id = 11;
		INSERT INTO items VALUES (20, 1, 1, 0); DELETE FROM shops WHERE id = 20;
		INSERT INTO shops VALUES (21, 0); INSERT INTO orders VALUES (21, 1, 200); UPDATE shops SET id = 20 WHERE id = 21`)
	p.once()

	expectEqual(db, p.targets...)
}

// The loads read the rows between two cascades. The target in which the repair finds the rows never has that state.
func TestTargetsThatAreLoadedBetweenTwoCascadesBecomeEqual(t *testing.T) {
	tier.In(t, tier.Full)
	for name, second := range map[string]string{
		"the parent is deleted":       "DELETE FROM shops WHERE id = 11",
		"the parent gets its old key": "UPDATE shops SET id = 10 WHERE id = 11",
		"the child is deleted":        "DELETE FROM orders WHERE shop = 11",
		"another parent is deleted":   "DELETE FROM products",
	} {
		t.Run(name, func(t *testing.T) {
			db, witness, mirror := newDatabase(t, mariaDB), newDatabase(t, postgres), newTarget(t, sqlite)
			(&model{Rand: rand.New(rand.NewPCG(1, 0)), db: db}).createFamily()
			db.exec("INSERT INTO shops VALUES (10, 0); INSERT INTO orders VALUES (10, 1, 100); INSERT INTO items VALUES (10, 1, 1, 0)",
				"CREATE TABLE products (id INT PRIMARY KEY); INSERT INTO products SELECT DISTINCT n FROM items",
				"ALTER TABLE items ADD FOREIGN KEY (n) REFERENCES products (id) ON DELETE CASCADE")
			s, copied := startServer(db), openTarget(t, mirror)
			s.file.Targets["first"] = api.PipelineTarget{URL: witness.url}
			s.file.Targets["mirror"] = api.PipelineTarget{URL: mirror.url}
			s.apply()
			s.awaitBarrier()

			lock, err := witness.Begin() // it delays the repairs
			must(t, err)
			_, err = lock.Exec("LOCK TABLE " + db.name + ".orders")
			must(t, err)
			db.exec("UPDATE shops SET id = 11 WHERE id = 10")
			s.await("the repair waits for the lock", func(api.PipelineStatus) bool {
				_, waiting := query(t, witness.DB, "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'relation'")
				return len(waiting) > 0
			})
			_, err = s.Client().ResyncPipeline(t.Context(), s.file.Name, api.PipelineRequest{Tables: []string{"items"}, Targets: []string{"mirror"}})
			must(t, err)
			s.awaitIDs(copied, "items WHERE shop = 11", 1, 1)
			db.exec(second)
			must(t, lock.Rollback())
			s.awaitBarrier()

			expectEqual(db, targetIn(witness), mirror)
		})
	}
}

func TestCascadesPassThroughWhatIsNotReplicated(t *testing.T) {
	tier.In(t, tier.Full)
	db, target := newDatabase(t, mariaDB), newTarget(t, sqlite)
	db.exec(`CREATE TABLE hidden (id INT PRIMARY KEY); CREATE TABLE masked (id INT PRIMARY KEY);
		CREATE TABLE filtered (id INT PRIMARY KEY, hidden INT REFERENCES hidden (id) ON DELETE CASCADE,
			masked INT REFERENCES masked (id) ON DELETE CASCADE);
		CREATE TABLE leaves (id INT PRIMARY KEY, filtered INT REFERENCES filtered (id) ON DELETE CASCADE);
		INSERT INTO hidden VALUES (1), (2), (3); INSERT INTO masked SELECT id FROM hidden;
		INSERT INTO filtered SELECT id, id, id FROM hidden; INSERT INTO leaves SELECT id, id FROM hidden`)
	s, copied := startServer(db), openTarget(t, target)
	s.file.Targets["copy"] = api.PipelineTarget{URL: target.url}
	s.file.Tables = []api.TableRule{
		{Match: "masked", Mask: map[string]string{"id": "hash"}},
		{Match: "filtered", Where: "row.id > 2", Allow: []string{"id"}},
		{Match: "leaves", Allow: []string{"id"}},
	}
	s.apply()
	s.awaitIDs(copied, "leaves", 3, 1+2+3)

	db.exec("DELETE FROM hidden WHERE id = 1")
	s.awaitIDs(copied, "leaves", 2, 2+3)
	db.exec("DELETE FROM masked WHERE id = 2")
	s.awaitIDs(copied, "leaves", 1, 3)
}

func TestRandomCascadesAndKillsWithAHistoryAlone(t *testing.T) {
	tier.In(t, tier.Full)
	runCascades(t, testenv.Seed(t), 12, parquet)
}

func TestAHistoryAloneGetsCascadesWithoutALoad(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE a (id INT PRIMARY KEY); INSERT INTO a VALUES (1), (2), (3);
		CREATE TABLE b (id INT PRIMARY KEY, a INT REFERENCES a (id) ON DELETE CASCADE ON UPDATE CASCADE, n INT);
		INSERT INTO b VALUES (1, 1, 7), (2, 2, 8), (3, 3, 9)`)
	p := newPipeline(db, sqlite)
	p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, targets: {past: {url: 'TARGET0', mode: history}}}`)
	p.once()

	db.exec("DELETE FROM a WHERE id = 1; UPDATE a SET id = 4 WHERE id = 2")
	p.once()
	must(t, os.RemoveAll(filepath.Join(p.folder, "state", "hashes"))) // as on another worker
	db.exec("DELETE FROM a WHERE id = 4")
	p.once()

	expectRows(t, openTarget(t, p.targets[0]), "SELECT id, _op FROM b ORDER BY _row_number", "1,r 2,r 3,r 1,d 2,u 2,d")
}

func TestAHistoryAloneIsResyncedWhereItsSourceLacksTheKeys(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE a (id INT PRIMARY KEY); INSERT INTO a VALUES (1), (2), (3);
		CREATE TABLE keyless (a INT REFERENCES a (id) ON DELETE CASCADE); INSERT INTO keyless SELECT id FROM a;
		CREATE TABLE late (id INT PRIMARY KEY, a INT); INSERT INTO late SELECT id, id FROM a`)
	p := newPipeline(db, parquet)
	p.once()

	for _, statements := range []string{
		"ALTER TABLE late ADD FOREIGN KEY (a) REFERENCES a (id) ON DELETE CASCADE ON UPDATE SET NULL; DELETE FROM a WHERE id = 1",
		"DELETE FROM keyless; UPDATE a SET id = 4 WHERE id = 2; ALTER TABLE late ADD n INT",
	} {
		db.exec(statements)
		p.once()
		expectEqual(db, p.targets...)
	}
}

func TestANewForeignKeyCausesNoVerification(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec(`CREATE TABLE media (id INT PRIMARY KEY); INSERT INTO media VALUES (1);
		CREATE TABLE products (id INT PRIMARY KEY, cover INT); INSERT INTO products VALUES (1, 1), (2, NULL);
		CREATE TABLE prices (id INT PRIMARY KEY, product INT REFERENCES products (id) ON DELETE CASCADE); INSERT INTO prices VALUES (1, 1)`)
	p := newPipeline(db, sqlite)
	p.once()
	copied := openTarget(t, p.targets[0])
	_, err := copied.Exec("UPDATE prices SET product = 9") // a verification would repair that
	must(t, err)

	db.exec("ALTER TABLE products ADD FOREIGN KEY (cover) REFERENCES media (id) ON DELETE SET NULL")
	p.once()
	db.exec("DELETE FROM media")
	p.once()

	expectRows(t, copied, "SELECT product FROM prices", "9")
	expectRows(t, copied, "SELECT count(cover) FROM products", "0")
}

func TestManyDeletesOfParentsCostFewScans(t *testing.T) {
	tier.In(t, tier.Full)
	const parents = 10_000
	db := newDatabase(t, mariaDB)
	db.fill("parents", parents+1)
	db.exec(`CREATE TABLE children (id INT PRIMARY KEY, parent INT REFERENCES parents (id) ON DELETE CASCADE);
		INSERT INTO children SELECT id, id FROM parents`)
	p, copied := newPipeline(db, postgres), newDatabase(t, postgres)
	p.args[1] = copied.url
	p.once()

	db.exec(strings.ReplaceAll(listOf(parents, "DELETE FROM parents WHERE id = %d"), ",", ";"))
	p.once()

	expectEqual(db, targetIn(copied))
	var scans, deleted int
	testenv.Eventually(t, patience, "the server has counted the deletes", func() bool {
		const counts = "SELECT seq_scan, n_tup_del FROM pg_stat_user_tables WHERE relname = 'children'"
		return copied.QueryRow(counts).Scan(&scans, &deleted) == nil && deleted == parents
	})
	if scans > 20 {
		t.Errorf("the table was scanned %d times", scans)
	}
	t.Logf("%d scans, with those of the test", scans)
}

func TestTheTablesBelowAnUnreadableParentFailUntilItIsGranted(t *testing.T) {
	tier.In(t, tier.Full)
	db, user := newDatabase(t, mariaDB), newName()+"@'127.0.0.1'"
	db.exec(`CREATE TABLE a (id INT PRIMARY KEY); INSERT INTO a VALUES (1), (2);
		CREATE TABLE b (id INT PRIMARY KEY, a INT REFERENCES a (id) ON DELETE CASCADE); INSERT INTO b SELECT id, id FROM a;
		CREATE TABLE c (id INT PRIMARY KEY, b INT REFERENCES b (id) ON DELETE CASCADE); INSERT INTO c SELECT id, id FROM a`,
		"CREATE USER "+user, "GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO "+user,
		"GRANT SELECT ON a TO "+user, "GRANT SELECT ON c TO "+user)
	p, url := newPipeline(db, sqlite), strings.Replace(db.url, "root", strings.TrimSuffix(user, "@'127.0.0.1'"), 1)
	p.useFile(db, `{name: shop, source: {url: '`+url+`'}, tables: [{match: a}, {match: c}], targets: {copy: {url: 'TARGET0'}}}`)
	grant := "GRANT SELECT ON `" + db.name + "`.`b`"

	p.expectFailure(grant)
	db.exec(grant + " TO " + user)
	p.once()
	db.exec("DELETE FROM a WHERE id = 1")
	p.once()
	expectRows(t, openTarget(t, p.targets[0]), "SELECT id FROM c", "2")

	db.exec("REVOKE SELECT ON b FROM " + user)
	p.expectFailure(grant)
}
