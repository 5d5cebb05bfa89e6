package pipelines

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func TestSyncedAtGrowsInTheRowsThatHaveChanged(t *testing.T) {
	tier.In(t, tier.Full)
	expectSyncedAtToGrow(t, postgres, sqlite, iceberg)
}

func TestSyncedAtGrowsInTheOtherTargets(t *testing.T) {
	tier.In(t, tier.Oracle)
	expectSyncedAtToGrow(t, mySQL, delta, hudi, clickHouse, elasticsearch, mongoDB, redis)
}

func expectSyncedAtToGrow(t *testing.T, kinds ...string) {
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, v INT); INSERT INTO t SELECT generate_series(1, 4), 0")
	p, file := newPipeline(db, kinds...), "name: shop\nsource: {url: 'SOURCE'}\ntargets:\n"
	for i := range kinds {
		file += fmt.Sprintf("  t%d: {url: 'TARGET%[1]d', mode: soft_delete, synced_at: false}\n", i)
	}
	p.useFile(db, file)
	p.once()
	p.useFile(db, strings.ReplaceAll(file, "false", "true"))

	highest := make([]string, len(kinds))
	expectNew := func(want string) {
		t.Helper()
		p.once()
		for i, target := range p.targets {
			var ids []string
			before := highest[i]
			_, rows := target.read(db.tables()[0])
			for _, r := range rows {
				if stamp := r["_synced_at"]; stamp > before {
					ids, highest[i] = append(ids, r["id"]), max(highest[i], stamp)
				}
			}
			if slices.Sort(ids); strings.Join(ids, " ") != want {
				t.Errorf("in %s the rows %s are above %s, want %s: %v", target.kind, ids, before, want, rows)
			}
		}
	}

	expectNew("1 2 3 4")
	db.exec("UPDATE t SET v = 1 WHERE id = 1; DELETE FROM t WHERE id = 2")
	expectNew("1 2")
	db.exec("ALTER TABLE t ADD w INT DEFAULT 7; INSERT INTO t VALUES (5)")
	expectNew("1 3 4 5")
	db.exec("TRUNCATE t")
	expectNew("1 3 4 5")
}

func TestTheVersionsOfAHistory(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied, lake := newDatabase(t, postgres), newDatabase(t, postgres), t.TempDir()
	db.exec(`CREATE TABLE t (id INT PRIMARY KEY, n INT, "it's" TEXT, doc JSON DEFAULT '{}'); ALTER TABLE t ALTER "it's" SET STORAGE EXTERNAL;
		INSERT INTO t SELECT generate_series(1, 4), 0, repeat('x', 9000)`)
	s := startEventServer(db, "jdbc", iceberg)
	s.file.Targets["copy"] = api.PipelineTarget{URL: copied.url, Mode: "history"}
	s.file.Targets["lake"] = api.PipelineTarget{URL: "iceberg://" + lake, Mode: "history", HasSyncedAt: true}
	maria := newDatabase(t, mariaDB)
	s.file.Targets["maria"] = api.PipelineTarget{URL: maria.url, Mode: "history"}
	s.apply()
	s.awaitBarrier()

	db.exec("UPDATE t SET n = 1 WHERE id = 1", "DELETE FROM t WHERE id = 2", `ALTER TABLE t RENAME "it's" TO body`,
		"UPDATE t SET body = NULL WHERE id = 3")
	s.awaitBarrier()
	s.Kill()
	db.exec("DELETE FROM t WHERE id = 4", "UPDATE t SET n = 2 WHERE id = 3")
	db.dropSlots()
	s.Start(t)
	s.awaitValue(copied.DB, "SELECT count(*) FROM t WHERE _op = 'r'", 6)
	s.awaitBarrier()
	db.exec("TRUNCATE t", "INSERT INTO t VALUES (3, 2)")
	s.awaitBarrier()

	const want = "1:0:9000 1:1:9000:gap 2:0:9000 3:0:9000 3:0:gap 3:2 3:2:open 4:0:9000:gap"
	const summary = `SELECT string_agg(concat_ws(':', id, n, length(body), CASE WHEN _has_gap THEN 'gap' END,
		CASE WHEN _valid_to IS NULL THEN 'open' WHEN _valid_to < _valid_from THEN 'backward' END), ' ' ORDER BY id, _version) FROM (%s) v`
	expectRows(t, copied.DB, fmt.Sprintf(summary, s.command("pipeline", "versions", "shop", "t", "--target", "copy")), want)
	inMariaDB := strings.NewReplacer("string_agg", "group_concat", ", ' ' ORDER BY id, _version", " ORDER BY id, _version SEPARATOR ' '")
	expectRows(t, maria.DB, fmt.Sprintf(inMariaDB.Replace(summary), s.command("pipeline", "versions", "shop", "t", "--target", "maria")), want)
	inLake := s.command("pipeline", "versions", "shop", "t", "--target", "lake", "--from", "iceberg_scan('"+lake+"/public/t')")
	if got := inDuckDB(t, fmt.Sprintf(summary, inLake))[0]; got != want {
		t.Errorf("DuckDB finds the versions %s, want %s", got, want)
	}
}

func TestAnIncrementalModelOfDbtEqualsItsSource(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "dbt")
	g, server, db := newGuideWithShop(t, "jdbc")
	warehouse := newDatabaseAt(t, postgres, server.Port, "analytics")
	g.replace("cdc@db", "postgres@"+server.Addr(), "loader@warehouse", "postgres@"+server.Addr())
	g.exports += "export DO_NOT_TRACK=1 PATH=$PATH:" + filepath.Join(testenv.Cache(), "dbt/bin") + "\n"
	g.exports += "export PGPASSWORD=" + testenv.PostgresPassword + "\n"
	blocks := g.blocks("pipelines/dbt.md", "Incremental models with dbt and a scheduler")
	must(t, os.Mkdir(filepath.Join(g.folder, "models"), 0o700))
	for name, text := range map[string]string{
		"shop.yaml":              blocks[0],
		"models/order_facts.sql": blocks[1],
		"dbt_project.yml":        "{name: shop, profile: shop, flags: {send_anonymous_usage_stats: false}}",
		"profiles.yml": fmt.Sprintf("shop: {outputs: {default: {type: postgres, host: 127.0.0.1, port: %d, user: postgres, "+
			"password: %q, dbname: analytics, schema: marts}}}", server.Port, testenv.PostgresPassword),
	} {
		must(t, os.WriteFile(filepath.Join(g.folder, name), []byte(text), 0o600))
	}
	g.mustRun("penstock sync -f shop.yaml --once --data-dir state\n")
	job := strings.Replace(blocks[2], "--within", "--data-dir state --within", 1)

	g.mustRun(job)
	db.exec("UPDATE orders SET total = 11 WHERE id = 1; DELETE FROM orders WHERE id = 2; INSERT INTO orders VALUES (3, 5), (4, 6)")
	g.mustRun(job)
	const facts = "SELECT id, total::int FROM marts.order_facts WHERE NOT _is_deleted ORDER BY id"
	expectRows(t, warehouse.DB, facts, "1,11 3,5 4,6")

	t.Log("Only a resync finds the changes that a lost slot had.")
	db.exec("DELETE FROM orders WHERE id = 3; UPDATE orders SET total = 7 WHERE id = 4")
	db.dropSlots()
	if printed, err := g.run(job); err == nil || nameIfOnlyGaps(printed) == "" {
		t.Fatalf("the job does not stop at the gap: %v\n%s", err, printed)
	}
	g.mustRun("penstock pipeline acknowledge shop --data-dir state\n")
	g.mustRun(job)
	expectRows(t, warehouse.DB, facts, "1,11 4,7")
}
