package pipelines

import (
	"cmp"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// pageTouches returns how often each page of a table was used, when all other sessions have ended and so have reported that.
func (db *database) pageTouches(table string) (touches float64) {
	db.SetMaxIdleConns(0)
	testenv.Eventually(db.t, time.Minute, "the other sessions have ended", func() bool {
		var others int
		must(db.t, db.QueryRow("SELECT count(*) - 1 FROM pg_stat_activity WHERE datname = current_database()").Scan(&others))
		return others == 0
	})
	must(db.t, db.QueryRow(`SELECT (heap_blks_hit + heap_blks_read) * 8192.0 / pg_relation_size(relid) FROM pg_statio_user_tables
		WHERE relname = $1`, table).Scan(&touches))
	return touches
}

func TestALoadTouchesEachPageOnlyAFewTimes(t *testing.T) {
	tier.In(t, tier.Full)
	const rows = "repeat('x', 250) AS filler FROM generate_series(1, 40000) n"
	tables := map[string]struct {
		query, after string
		maxTouches   float64
	}{
		"random":   {"md5(n::text)::uuid AS id, n, " + rows, "ADD PRIMARY KEY (id)", 4},
		"texts":    {"md5(n::text) AS id, (n % 9)::text AS region, n, " + rows, "ADD PRIMARY KEY (region, id)", 4},
		"updated":  {"n, " + rows + " ORDER BY n % 2, n", "ADD PRIMARY KEY (n); ANALYZE updated", 4},
		"serial":   {"n, " + rows, "ADD PRIMARY KEY (n)", 4},
		"small":    {"md5(n::text) AS id, n, " + rows + " LIMIT 5000", "ADD PRIMARY KEY (id)", 1.1},
		"keyless":  {"n, " + rows, "REPLICA IDENTITY FULL", 1.1},
		"filtered": {"n, " + rows, "ADD PRIMARY KEY (n); ANALYZE filtered", 0.03},
	}
	db := newDatabase(t, postgres)
	for name, table := range tables {
		db.exec(fmt.Sprintf("CREATE TABLE %s WITH (autovacuum_enabled = off) AS SELECT %s; ALTER TABLE %[1]s %[3]s", name, table.query, table.after))
	}

	for _, command := range []string{"sync", "copy"} {
		p, targets := newSQLPipeline(db, postgres)
		p.useFile(db, `{name: shop, source: {url: 'SOURCE'}, targets: {a: {url: 'TARGET0'}},
			tables: [{match: filtered, where: "row.n <= 400"}, {match: "*"}]}`)
		p.args = append(p.args, "--log-level", "info")
		before := map[string]float64{}
		for name := range tables {
			before[name] = db.pageTouches(name)
		}

		if command == "sync" {
			p.once()
		} else {
			p.copy(0, "")
		}

		for name, table := range tables {
			touches := db.pageTouches(name) - before[name]
			if t.Logf("%s has touched each page of %s %.2f times", command, name, touches); touches > table.maxTouches {
				t.Errorf("that is more than %v", table.maxTouches)
			}
			count := cmp.Or(map[string]int{"small": 5000, "filtered": 400}[name], 40000)
			targets[0].expectRows("SELECT sum(n) FROM @"+name, fmt.Sprint(count*(count+1)/2))
		}
		if !regexp.MustCompile(`ranges=([2-9]|\d\d) .*table=public.keyless`).MatchString(p.output.String()) {
			t.Errorf("%s has read the table without a key as one range", command)
		}
	}
}

func TestLargeRangesAndSharedSnapshotsFollowChangesAndGiveWayToDDL(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE random AS SELECT md5(n::text) AS id, n, 0 AS v, repeat('x', 500) AS filler FROM generate_series(1, 18000) n;
		CREATE TABLE keyless (LIKE random) PARTITION BY HASH (id);
		CREATE TABLE part0 PARTITION OF keyless FOR VALUES WITH (MODULUS 2, REMAINDER 0);
		CREATE TABLE part1 PARTITION OF keyless FOR VALUES WITH (MODULUS 2, REMAINDER 1);
		INSERT INTO keyless TABLE random; ALTER TABLE random ADD PRIMARY KEY (id); CREATE INDEX ON random (n); CREATE INDEX ON keyless (n);
		ALTER TABLE keyless REPLICA IDENTITY FULL; ALTER TABLE part0 REPLICA IDENTITY FULL; ALTER TABLE part1 REPLICA IDENTITY FULL`)
	p, _ := newSQLPipeline(db, postgres, postgres)
	const file = `{name: shop, source: {url: 'SOURCE'}, loads: {rows_per_second: %d, readers: 2},
		targets: {a: {url: 'TARGET0'}, b: {url: 'TARGET1', mode: soft_delete}}}`
	p.useFile(db, fmt.Sprintf(file, 200))
	source, changes := &sqlTarget{DB: db.DB, t: t}, 0
	stop := db.keepWriting(100, func() string {
		changes++
		return fmt.Sprintf("UPDATE %s SET v = v + 1, id = md5(id) WHERE n = %d", []string{"random", "keyless"}[changes%2], changes*97%18000)
	})

	p.start()
	source.awaitCount(`SELECT least(count(*), 1) FROM pg_stat_activity WHERE datname = current_database() AND xact_start < now() - interval '1s'
		AND query LIKE '%FROM ONLY "public"."random" WHERE%'`, 1)
	db.exec("BEGIN; SET LOCAL lock_timeout = '45s'; LOCK random; COMMIT") // the range would take 180 s
	p.kill()
	p.useFile(db, fmt.Sprintf(file, 0))
	p.once()
	stop()
	p.once()

	p.expectVerified()
	source.awaitCount("SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND state = 'idle in transaction'", 0)
}
