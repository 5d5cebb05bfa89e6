package pipelines

import (
	"os"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func TestAScopeDoesNotRestartTheLoadOfItsTable(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	p := newPipelineOf(t, db.url, mySQL, newTargetsInAllModes(t)...)
	cases := []scopeCase{mySQLScopeCases(db)[0], mergedScopeCases(db)[0]}
	setUpScopeCases(db, p, cases)
	p.editFile("tables:", "loads: {rows_per_second: 20}\ntables:")

	p.start()
	history := openTargetFile(t, p.targets[2])
	testenv.Eventually(t, patience, "the load has begun", func() bool {
		return history.QueryRow("SELECT id FROM mergednew").Scan(new(int)) == nil
	})
	db.exec("ALTER TABLE dropped DROP PARTITION p1; DROP TABLE mergednew_1, mergednew_8;" +
		"CREATE TABLE mergednew_0 LIKE mergednew_2; INSERT INTO mergednew_0 VALUES (1, 1); UPDATE mergednew_2 SET v = 0")
	if code, printed := p.run("pipeline", "wait", "scopes", "--within", "1m"); code != 0 {
		t.Fatal(printed)
	}

	for _, c := range cases {
		expectScopeCase(db, c, p.targets...)
		if counts := countOperations(t, p.targets[2], c.name); counts["t"] != "0" {
			t.Errorf("the load of table %s has begun again: %v", c.name, counts)
		}
	}
}

func (p *pipeline) editFile(old, replacement string) {
	text, err := os.ReadFile(p.args[1])
	must(p.t, err)
	must(p.t, os.WriteFile(p.args[1], []byte(strings.Replace(string(text), old, replacement, 1)), 0o600))
}

func TestScopesWorkWithTheOptionsOfATarget(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	p, cases := newPipeline(db, postgres, postgres), postgresScopeCases(db)
	setUpScopeCases(db, p, cases)
	p.editFile("t0: {", "t0: {schema: full, consistency: transactional, ")
	p.editFile("t1: {", "t1: {synced_at: true, ")

	runScopeEvents(db, p, cases)
}

func TestEventsDeleteOnlyTheKeysOfAScope(t *testing.T) {
	tier.In(t, tier.Full)
	db, hook := newDatabase(t, postgres), startHook(t)
	db.exec(strings.ReplaceAll(postgresScopeCases(db)[0].setUp, "@", "a"))
	s := startEventServer(db)
	s.file.Targets["hook"] = hook.target
	s.apply()
	s.awaitBarrier()

	db.exec("DROP TABLE a_2; UPDATE a SET v = 1 WHERE id = 8")
	s.awaitBarrier()

	expectEqual(db, consumerOf("webhook", hook.eventsOf))
	if count := len(hook.eventsOf("a")); count != 80+10+1 {
		t.Errorf("there are %d events", count)
	}
}

func TestAScopeSendsNoRowsToConsumersWithoutALoad(t *testing.T) {
	tier.In(t, tier.Full)
	db, hook := newDatabase(t, postgres), startHook(t)
	db.exec(strings.ReplaceAll(mergedScopeCases(db)[0].setUp, "@", "a"),
		`CREATE TABLE b (id text PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE b_x PARTITION OF b FOR VALUES IN ('x');
		CREATE TABLE b_y PARTITION OF b DEFAULT; INSERT INTO b VALUES ('x'), ('y')`)
	s := startEventServer(db)
	hook.target.InitialLoad = new(false)
	s.file.Targets["hook"], s.file.Tables = hook.target, []api.TableRule{{Match: "a_*", To: "a"}, {Match: "b"}}
	s.apply()
	s.awaitBarrier()

	db.exec("ALTER TABLE a_2 ADD w INT DEFAULT 7; DROP TABLE b_x")
	s.awaitBarrier()
	db.exec("INSERT INTO a_2 VALUES (99); INSERT INTO b VALUES ('z')")
	s.awaitBarrier()

	if a, b := len(hook.eventsOf("a")), len(hook.eventsOf("b")); a != 1 || b != 1 {
		t.Errorf("there are %d and %d events, want one for each table", a, b)
	}
}
