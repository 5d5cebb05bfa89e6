package pipelines

import (
	"encoding/json"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// bucketTarget returns a target in the bucket lake of a store, which the test does not read.
func bucketTarget(store *testenv.MinIO, format, prefix string) *target {
	user := url.UserPassword(store.AccessKey, store.SecretKey)
	return &target{kind: format, plugin: iceberg, url: fmt.Sprintf("%s+s3://%s@lake/%s?endpoint=%s", format, user, prefix, store.URL)}
}

// awaitStatus returns the first status of the running pipeline that meets a condition.
func (p *pipeline) awaitStatus(what string, isMet func(api.PipelineStatus) bool) (status api.PipelineStatus) {
	p.t.Helper()
	var text []byte
	defer func() {
		if p.t.Failed() {
			p.t.Logf("the last status is %s", text)
		}
	}()

	testenv.Eventually(p.t, patience, what, func() bool {
		time.Sleep(300 * time.Millisecond) // each attempt starts a process
		status = api.PipelineStatus{}
		text, _ = p.command(p.t.Context(), "pipeline", "status", "-o", "json").Output()
		return json.Unmarshal(text, &status) == nil && isMet(status)
	})
	return status
}

func stateOfTable(status api.PipelineStatus, table, target string) api.TableState {
	for _, t := range status.Tables {
		if strings.HasSuffix(t.Name, "."+table) {
			return t.Targets[target]
		}
	}
	return api.TableState{}
}

func (p *pipeline) expectWaitToEnd() {
	p.t.Helper()
	if code, printed := p.run("pipeline", "wait", "shop", "--timeout", "90s"); code != 0 {
		p.t.Fatalf("wait has exited with %d: %s", code, printed)
	}
}

func TestTablesInABucketWaitAsTheirFreshnessSaysUntilSomebodyNeedsThem(t *testing.T) {
	tier.In(t, tier.Full)
	db, store := newDatabase(t, postgres), testenv.StartMinIO(t, "lake")
	db.exec("CREATE TABLE notes (id INT PRIMARY KEY)", "CREATE TABLE logs (id INT PRIMARY KEY)", "INSERT INTO notes VALUES (0)")
	p := newPipelineOf(t, db.url, postgres, bucketTarget(store, delta, "a"), bucketTarget(store, iceberg, "b"), bucketTarget(store, hudi, "c"))
	p.useFile(db, `{name: shop, source: {url: "SOURCE"}, tables: [{match: logs, freshness: 1h}, {match: notes}], targets: {
  auto: {url: "TARGET0"}, poor: {url: "TARGET1", config: {replica.writes.per.minute: "1"}}, fixed: {url: "TARGET2", freshness: 2s}}}`)
	p.start()
	p.awaitStreaming()

	db.exec("INSERT INTO notes VALUES (1)", "INSERT INTO logs VALUES (1)")
	want := map[[2]string]time.Duration{
		{"notes", "auto"}: 10 * time.Second, {"notes", "poor"}: 5 * time.Minute, {"notes", "fixed"}: 2 * time.Second,
		{"logs", "auto"}: time.Hour, {"logs", "poor"}: time.Hour, {"logs", "fixed"}: time.Hour,
	}
	p.awaitStatus("only the tables with long intervals still wait", func(status api.PipelineStatus) bool {
		for key, interval := range want {
			state := stateOfTable(status, key[0], key[1])
			isWaiting := state.LagMillis > 12_000
			if state.CommitIntervalMillis != interval.Milliseconds() || isWaiting != (interval > time.Minute) || !isWaiting && state.LagMillis > 0 {
				return false
			}
		}
		return true
	})
	p.expectWaitToEnd()
	p.awaitStatus("nothing waits, and the files and requests show", func(status api.PipelineStatus) bool {
		files := stateOfTable(status, "logs", "auto").Files
		return status.LagMillis == 0 && files != nil && files.DataFiles > 0 && status.Targets[0].Traffic.Writes > 0
	})
	if _, printed := p.run(append([]string{"plan"}, p.args...)...); !strings.Contains(printed, "a minute with freshness: auto") {
		t.Errorf("the plan is:\n%s", printed)
	}

	metrics := metricsOf(t, "http://"+p.running.Args[slices.Index(p.running.Args, "--rest-listen")+1])
	for _, series := range []string{
		`table_commit_interval_seconds\{[^}]*logs",target="poor"\} 3600`, `table_files\{kind="data"[^}]*logs",target="poor"\} [1-9]`,
		`table_deleted_rows_ratio\{[^}]*target="poor"\} 0`, `table_maintained_timestamp_seconds\{[^}]*target="poor"\}`,
		`store_requests_total\{kind="write"[^}]*target="auto"\} [1-9]`, `store_bytes_total\{kind="write"[^}]*target="fixed"\} [1-9]`,
	} {
		if !regexp.MustCompile("penstock_pipeline_" + series).MatchString(metrics) {
			t.Errorf("the metrics lack %s", series)
		}
	}

	db.exec("INSERT INTO logs VALUES (2)")
	p.expectVerified()
	db.exec("INSERT INTO logs VALUES (3)")
	p.once()
	p.expectVerified()
}

func TestATagAndACutoverCommitTheChangesThatWait(t *testing.T) {
	tier.In(t, tier.Full)
	db, lake := newDatabase(t, postgres), newTarget(t, iceberg)
	db.exec("CREATE TABLE logs (id INT PRIMARY KEY)", "INSERT INTO logs VALUES (1)")
	p := newPipelineOf(t, db.url, postgres, lake, targetIn(newDatabase(t, postgres)))
	p.useFile(db, `{name: shop, source: {url: "SOURCE"}, targets: {lake: {url: "TARGET0", freshness: 1h}, copy: {url: "TARGET1"}}}`)
	p.start()
	p.awaitStreaming()

	db.exec("INSERT INTO logs VALUES (2)")
	if code, printed := p.run("pipeline", "tag", "shop", "first"); code != 0 {
		t.Fatalf("tag has exited with %d: %s", code, printed)
	}
	expectEqual(db, lake)

	db.exec("INSERT INTO logs VALUES (3)")
	p.cutOver(0, "", "--allow-missing")
	expectEqual(db, lake)
}

func TestAResyncLeavesTheChangesOfOtherTablesWaiting(t *testing.T) {
	tier.In(t, tier.Full)
	db, lake := newDatabase(t, mariaDB), newTarget(t, iceberg)
	db.exec("CREATE TABLE logs (id INT PRIMARY KEY)", "INSERT INTO logs VALUES (1)",
		`CREATE TABLE events (id INT PRIMARY KEY) PARTITION BY RANGE (id)
			(PARTITION p1 VALUES LESS THAN (2), PARTITION p2 VALUES LESS THAN (3), PARTITION p3 VALUES LESS THAN (4))`,
		"INSERT INTO events VALUES (1), (2), (3)")
	p := newPipelineOf(t, db.url, mySQL, lake)
	p.useFile(db, `{name: shop, source: {url: "SOURCE"}, targets: {lake: {url: "TARGET0", freshness: 1h}}}`)
	p.start()
	p.awaitStreaming()

	countRows := func(table string) string {
		return inDuckDB(t, fmt.Sprintf("SELECT count(*) FROM iceberg_scan('%s/%s/%s')", lake.folder(), db.namespace, table))[0]
	}
	dropPartition := func(name, rowsLeft string) {
		db.exec("ALTER TABLE events DROP PARTITION " + name)
		p.awaitStatus("the resync has ended", func(status api.PipelineStatus) bool {
			return status.State == api.TableStreaming && countRows("events") == rowsLeft
		})
	}

	dropPartition("p1", "2") // after that, no barrier of the pipeline's start is on its way
	db.exec("INSERT INTO logs VALUES (2)")
	dropPartition("p2", "1")
	if got := countRows("logs"); got != "1" {
		t.Errorf("the other table has %s rows, although its change should wait for an hour", got)
	}

	p.expectWaitToEnd()
	expectEqual(db, lake)
}

func TestRepairsOfCascadesWaitWithTheirTablesUntilSomebodyNeedsThem(t *testing.T) {
	tier.In(t, tier.Full)
	const children = 10 // more than are repaired at once
	db, store := newDatabase(t, mariaDB), testenv.StartMinIO(t, "lake")
	db.exec("CREATE TABLE parents (id INT PRIMARY KEY)", "INSERT INTO parents VALUES (1), (2), (3)")
	for i := range children {
		db.exec(fmt.Sprintf("CREATE TABLE child%d (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES parents (id) ON DELETE CASCADE)", i),
			fmt.Sprintf("INSERT INTO child%d VALUES (1), (2), (3)", i))
	}
	p := newPipelineOf(t, db.url, mySQL, bucketTarget(store, iceberg, "a"))
	p.useFile(db, `{name: shop, source: {url: "SOURCE"}, tables: [{match: "*", freshness: 1h}], targets: {lake: {url: "TARGET0"}}}`)
	p.start()
	p.awaitStreaming()
	db.exec("DELETE FROM parents WHERE id = 1")
	p.expectWaitToEnd()

	db.exec("DELETE FROM parents WHERE id = 2")
	p.awaitStatus("the lag shows the repair that waits", func(status api.PipelineStatus) bool {
		return stateOfTable(status, "child0", "lake").LagMillis > 8000
	})
	p.expectWaitToEnd()

	p.awaitStatus("nothing waits", func(status api.PipelineStatus) bool { return status.LagMillis == 0 })
	p.expectVerified()
}
