package pipelines

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

const comparedRows = 1000

// comparedShop is a pipeline whose mirrors stamp each row that they write. So their own clients can tell which those are.
type comparedShop struct {
	*pipeline
	db      *database
	mirrors []*target
	stamps  []map[string]string // by the id of the row, for each mirror
}

// newComparedShop loads the table orders into some mirrors. others has further targets, as the text of a file.
func newComparedShop(db *database, kinds []string, others ...string) *comparedShop {
	db.exec("CREATE TABLE orders (id INT PRIMARY KEY, v INT, note VARCHAR(20))",
		"INSERT INTO orders SELECT seq, 0, 'first' FROM "+db.series(comparedRows))

	s := &comparedShop{pipeline: newPipeline(db, slices.Concat(kinds, slices.Repeat([]string{sqlite}, len(others)))...), db: db}
	s.mirrors = s.targets[:len(kinds)]
	var targets []string
	for i := range s.targets {
		options := "synced_at: true"
		if i >= len(kinds) {
			options = others[i-len(kinds)]
		}
		targets = append(targets, fmt.Sprintf("t%d: {url: 'TARGET%[1]d', %s}", i, options))
	}
	s.useFile(db, "name: shop\nsource: {url: 'SOURCE'}\ntables: [{match: '*'}]\ntargets: {"+strings.Join(targets, ", ")+"}")
	s.args = append(s.args, "--log-level", "info")

	s.once()
	s.writtenIDs()
	return s
}

func (s *comparedShop) orders() sourceTable {
	tables := s.db.tables()
	return tables[slices.IndexFunc(tables, func(t sourceTable) bool { return t.name == "orders" })]
}

// writtenIDs returns the rows that each mirror has written since the last call.
func (s *comparedShop) writtenIDs() (written [][]int) {
	earlier := s.stamps
	s.stamps = nil
	for i, target := range s.mirrors {
		stamps, ids := map[string]string{}, []int{}
		_, rows := target.read(s.orders())
		for _, r := range rows {
			if stamps[r["id"]] = r["_synced_at"]; earlier == nil || earlier[i][r["id"]] != r["_synced_at"] {
				id, err := strconv.Atoi(r["id"])
				must(s.t, err)
				ids = append(ids, id)
			}
		}
		s.stamps, written = append(s.stamps, stamps), append(written, slices.Sorted(slices.Values(ids)))
	}
	return written
}

// expectOnlyWritten fails the test unless the mirrors equal the source, and have written just some rows.
func (s *comparedShop) expectOnlyWritten(ids ...int) {
	s.t.Helper()
	expectEqual(s.db, s.mirrors...)
	for i, written := range s.writtenIDs() {
		if !slices.Equal(written, ids) {
			s.t.Errorf("%s has written %d rows, beginning with %v, and not %v", s.mirrors[i].kind, len(written), written[:min(len(written), 20)], ids)
		}
	}
}

// expectLoad fails the test unless the mirrors equal the source, and have written all rows.
func (s *comparedShop) expectLoad() {
	s.t.Helper()
	expectEqual(s.db, s.mirrors...)
	for i, written := range s.writtenIDs() {
		if len(written) != len(s.stamps[i]) {
			s.t.Errorf("%s has written %d of %d rows", s.mirrors[i].kind, len(written), len(s.stamps[i]))
		}
	}
}

// These are the rows that changeElevenRows leaves with new values, and those that it deletes.
var changedIDs, deletedIDs = []int{1, 2, 3, 500, 999, 2001, 2002, 2003}, []int{4, 501, 1000}

func (db *database) changeElevenRows() {
	db.exec("UPDATE orders SET v = 1 WHERE id IN (1, 2, 3, 500)", "UPDATE orders SET note = NULL WHERE id = 999",
		"DELETE FROM orders WHERE id IN (4, 501, 1000)", "INSERT INTO orders (id, v, note) VALUES (2001, 0, 'a'), (2002, 0, 'b'), (2003, 0, 'c')")
}

// loseLog makes the source forget the changes that the stopped pipeline has not read.
func (db *database) loseLog() {
	if db.kind == postgres {
		db.dropSlots()
	} else {
		purgeBinlog(db)
	}
}

// newDatabaseAlone returns a database whose log the test may lose.
func newDatabaseAlone(t *testing.T, kind string) *database {
	if kind == postgres {
		return newDatabase(t, kind)
	}

	server, err := testenv.StartMariaDB()
	must(t, err)
	t.Cleanup(server.Stop)
	return newDatabaseAt(t, kind, server.Port, newName())
}

func TestAfterALostLogOnlyTheRowsThatDifferAreWritten(t *testing.T) {
	tier.In(t, tier.Full)
	for _, kind := range []string{mariaDB, postgres} {
		t.Run(kind, func(t *testing.T) {
			db := newDatabaseAlone(t, kind)
			s := newComparedShop(db, []string{postgres, iceberg, elasticsearch}, "mode: history", "mode: soft_delete, synced_at: true")
			history, softDelete := s.targets[3], s.targets[4]
			deleting := &comparedShop{pipeline: s.pipeline, db: db, mirrors: []*target{softDelete}}
			deleting.writtenIDs()

			db.changeElevenRows()
			db.exec("ALTER TABLE orders ADD size INT")
			db.loseLog()
			code, printed := s.tryOnce()

			s.expectOnlyWritten(changedIDs...)
			if code != 1 || nameIfOnlyGaps(printed) == "" {
				t.Errorf("sync --once has exited with %d, and should have failed for the gaps", code)
			}
			if written := deleting.writtenIDs()[0]; !slices.Equal(written, slices.Sorted(slices.Values(slices.Concat(changedIDs, deletedIDs)))) {
				t.Errorf("the table with deleted rows has written %d rows: %v", len(written), written[:min(len(written), 20)])
			}
			_, events := history.read(s.orders())
			if slices.ContainsFunc(events, func(r row) bool { return r["_op"] != "r" && r["_op"] != "t" }) {
				t.Error("the history has got repairs")
			}
			history.read = func(table sourceTable) ([]string, []row) { return nil, fold(table, events) }
			_, kept := softDelete.read(s.orders())
			softDelete.read = func(sourceTable) ([]string, []row) {
				return nil, slices.DeleteFunc(slices.Clone(kept), func(r row) bool { return r["_is_deleted"] == "1" || r["_is_deleted"] == "true" })
			}
			expectEqual(db, history, softDelete)
			if len(kept) != comparedRows+3 {
				t.Errorf("the table with deleted rows has %d rows", len(kept))
			}
		})
	}
}

func TestOnlyTheRowsThatDifferAreWrittenAfterADataDirectoryIsLostOrRestored(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mySQL)
	s := newComparedShop(db, []string{postgres, iceberg, elasticsearch})
	db.changeElevenRows()
	db.exec("CREATE TABLE later (id INT PRIMARY KEY)", "INSERT INTO later VALUES (1)")

	s.loseDataDirectory()
	_, plan := s.run("plan", "-f", s.args[1], "--adopt")
	s.adoptOnce()

	s.expectOnlyWritten(changedIDs...)
	if !strings.Contains(plan, "is compared") {
		t.Errorf("the plan does not say that the tables are compared:\n%s", plan)
	}
	s.copyFolder("state", "backup")
	db.exec("UPDATE orders SET v = 2 WHERE id IN (2, 7)", "DELETE FROM orders WHERE id = 8")
	s.adoptOnce()
	s.expectOnlyWritten(2, 7)

	db.exec("UPDATE orders SET v = 3 WHERE id = 9")
	s.copyFolder("backup", "state")
	s.adoptOnce()
	s.expectOnlyWritten(9)
}

// The targets have positions of the third era, and a new data directory begins with the first.
func TestAnAdoptionAfterTwoFailoversSkipsNoChange(t *testing.T) {
	tier.In(t, tier.Oracle)
	servers := startPrimaryAndTwoReplicas(t)
	db := newDatabaseAt(t, mariaDB, servers[0].Port, newName())
	s := newComparedShop(db, []string{postgres, iceberg, elasticsearch})
	for next := 1; next <= 2; next++ {
		db.exec(fmt.Sprint("UPDATE orders SET v = 5 WHERE id = ", 10+next))
		awaitReplica(t, servers[0], servers[next])
		s.editFile(fmt.Sprint(":", servers[next-1].Port, "/"), fmt.Sprint(":", servers[next].Port, "/"))
		s.once()
		s.expectOnlyWritten(10 + next)
	}

	db.changeElevenRows()
	awaitReplica(t, servers[0], servers[2])
	s.loseDataDirectory()
	s.adoptOnce()
	s.expectOnlyWritten(changedIDs...)

	db.exec("UPDATE orders SET v = 6 WHERE id IN (1, 12)", "DELETE FROM orders WHERE id = 11")
	awaitReplica(t, servers[0], servers[2])
	s.adoptOnce()
	s.expectOnlyWritten(1, 12)
}

//tier:long It fills the budget for waiting changes while a server is down.
func TestABacklogThatIsGivenUpLeadsToAComparison(t *testing.T) {
	tier.In(t, tier.Full)
	db, targetServer := newDatabase(t, postgres), testenv.StartPostgresWith(t, testenv.PostgresOptions{})
	db.exec("CREATE TABLE orders (id INT PRIMARY KEY, content BYTEA)", "INSERT INTO orders SELECT seq FROM "+db.series(comparedRows))
	copied := newDatabaseAt(t, postgres, targetServer.Port, newName())
	copied.SetMaxIdleConns(0)
	s := startServer(db, "PENSTOCK_PIPELINE_BACKLOG_BUDGET_BYTES=4000000")
	s.file.Targets["copy"] = api.PipelineTarget{URL: copied.url}
	s.file.Source.MaxRetainedWAL, s.file.Source.Config = "2MB", map[string]string{"slot.check.interval.ms": "500"}
	s.apply()
	topic, admin := s.awaitBarrier().Tables[0].Topic, kadm.NewClient(s.kafkaClient())
	copied.exec("CREATE TABLE versions AS SELECT id, xmin::text AS version FROM orders")

	targetServer.Stop()
	db.exec("UPDATE orders SET content = 'only in the backlog' WHERE id = 900")
	for range 200 { // a row has about 1,000 random bytes
		db.exec("UPDATE orders SET content = (SELECT string_agg(uuid_send(gen_random_uuid()), '') FROM generate_series(id, id + 61)) " +
			"WHERE id <= 100")
	}
	s.await("the broker deletes changes", func(api.PipelineStatus) bool {
		starts, err := admin.ListStartOffsets(t.Context(), topic)
		committed, _ := admin.FetchOffsets(t.Context(), "connect-shop.copy")
		return err == nil && starts[topic][0].Offset > committed[topic][0].At
	})
	must(t, targetServer.Start())
	s.awaitValue(copied.DB, "SELECT count(content) FROM orders", 101)
	s.awaitBarrier()

	expectEqual(db, targetIn(copied))
	expectRows(t, copied.DB, "SELECT count(*) FROM orders o JOIN versions USING (id) WHERE o.xmin::text <> version", "101")
	if !strings.Contains(s.Log(), "a table is compared") {
		t.Error("the table was not compared")
	}
}

// moveTo lets the pipeline read another server, as if that had taken the address, and accepts it.
func (s *comparedShop) moveTo(other *database) {
	s.t.Helper()
	s.editFile(s.db.url, other.url)
	s.db = other
	if code, printed := s.tryOnce(); code == 0 || !strings.Contains(printed, "looks restored or replaced") {
		s.t.Fatalf("sync --once has exited with %d for a replaced source", code)
	}
	if code, _ := s.run("pipeline", "resume", "shop", "--accept-replaced-source"); code != 0 {
		s.t.Fatalf("pipeline resume has exited with %d", code)
	}
}

func TestAReplacedMySQLServerIsComparedOnceItIsAccepted(t *testing.T) {
	tier.In(t, tier.Oracle)
	var servers []*database
	for range 2 {
		server, err := testenv.StartMySQL()
		must(t, err)
		t.Cleanup(server.Stop)
		servers = append(servers, newDatabaseAt(t, mySQL, server.Port, "shop"))
	}
	blue, green := servers[0], servers[1]
	s := newComparedShop(blue, []string{postgres, iceberg, elasticsearch})

	green.exec("CREATE TABLE orders (id INT PRIMARY KEY, v INT, note VARCHAR(20))",
		"INSERT INTO orders SELECT seq, 0, 'first' FROM "+green.series(comparedRows))
	green.changeElevenRows()
	s.moveTo(green)
	s.expectOnlyWritten(changedIDs...)

	// The server is restored from a backup that lacks some of the changes, and its application writes again.
	green.exec("UPDATE orders SET v = 3 WHERE id = 20")
	s.once()
	s.expectOnlyWritten(20)
	green.exec("UPDATE orders SET v = 0 WHERE id = 20", "RESET BINARY LOGS AND GTIDS", "UPDATE orders SET v = 4 WHERE id = 21")
	s.moveTo(green)
	s.expectOnlyWritten(20, 21)
}

func TestAfterPgUpgradeNoRowIsWritten(t *testing.T) {
	tier.In(t, tier.Oracle)
	server := testenv.StartPostgresWith(t, testenv.PostgresOptions{Version: 15})
	s := newComparedShop(newDatabaseAt(t, postgres, server.Port, "shop"), []string{postgres, iceberg, elasticsearch})

	// Some builds of PostgreSQL give each column an option of their own, which version 18 refuses.
	s.db.exec("UPDATE pg_attribute SET attoptions = NULL WHERE attoptions IS NOT NULL")
	upgraded := server.Upgrade(t, 18)
	s.moveTo(openDatabaseAt(t, postgres, upgraded.Port, "shop"))

	s.expectOnlyWritten()
	s.db.exec("UPDATE orders SET v = 1 WHERE id = 5")
	s.once()
	s.expectOnlyWritten(5)
}

func TestALoadStaysTheAnswerWhereAComparisonIsNot(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	s := newComparedShop(db, []string{postgres})
	resync := func(args ...string) {
		t.Helper()
		if code, _ := s.run(append([]string{"pipeline", "resync", "shop"}, args...)...); code != 0 {
			t.Fatalf("pipeline resync has exited with %d", code)
		}
	}
	loseChange := func(statement string) {
		db.exec(statement)
		db.loseLog()
		s.once()
	}

	s.mirrors[0].exec("UPDATE orders SET v = 9 WHERE id = 6")
	resync("--compare")
	s.expectOnlyWritten(6)
	resync()
	s.expectLoad()

	db.exec("ALTER TABLE orders ALTER v TYPE BIGINT USING CASE id WHEN 7 THEN 5000000000 ELSE v END")
	s.once()
	s.expectOnlyWritten(7)

	loseChange("UPDATE orders SET v = 1 WHERE id <= 300")
	s.expectLoad()

	for _, object := range []struct{ create, drop string }{
		{"CREATE UNIQUE INDEX one ON orders (v, id)", "DROP INDEX one"},
		{"CREATE TABLE lines (o INT REFERENCES orders)", "DROP TABLE lines"},
		{"CREATE TRIGGER one BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()", "DROP TRIGGER one ON orders"},
	} {
		s.mirrors[0].exec(object.create)
		loseChange("UPDATE orders SET v = v + 1 WHERE id = 1")
		s.expectLoad()
		s.mirrors[0].exec(object.drop)
	}

	// Hardly any row differs after this mask, and its former values must still leave a lake's files.
	db.exec("UPDATE orders SET note = NULL WHERE id > 1")
	s.once()
	s.writtenIDs()
	s.editFile("match: '*'", "match: '*', mask: {note: 'null'}")
	db.exec("UPDATE orders SET note = NULL")
	s.once()
	s.expectLoad()
	loseChange("UPDATE orders SET v = v + 1 WHERE id = 1")
	s.expectOnlyWritten(1)

	s.editFile("synced_at: true", "synced_at: true, resyncs: load")
	loseChange("UPDATE orders SET v = v + 1 WHERE id = 1")
	s.expectLoad()
}

//tier:long It covers a rare reason for a load.
func TestARowThatIsRefusedDuringAComparisonLeadsToALoad(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	s := newComparedShop(db, []string{postgres})
	db.exec("UPDATE orders SET v = id WHERE id <= 2")
	s.once()
	s.writtenIDs()

	// Each of the two repairs collides with the other row, as long as that is outdated.
	s.mirrors[0].exec("ALTER TABLE orders ADD EXCLUDE (v WITH =) WHERE (v > 0)")
	db.exec("UPDATE orders SET v = 3 - id WHERE id <= 2")
	db.loseLog()
	s.once()

	s.expectLoad()
}

// The comparisons of the two mirrors take turns, and have to repair the same rows. So this also shows that a repair for one
// target does not count as a change for the other.
//
//tier:long It waits for two timeouts and a slow comparison.
func TestWaitATagAndACutoverWaitForComparisons(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	s := newComparedShop(db, []string{postgres, iceberg})
	db.changeElevenRows()
	db.loseLog()
	s.editFile("tables:", "loads: {rows_per_second: 1}\ntables:")

	s.start()
	testenv.Eventually(t, patience, "both mirrors are compared, and lag", func() bool {
		if !s.isListening() {
			return false
		}
		var status api.PipelineStatus
		text, _ := s.command(t.Context(), "pipeline", "status", "-o", "json").Output()
		lags := func(target string) bool {
			state := stateOf(status, "orders", target)
			return state.IsCompared && state.LagMillis > 0
		}
		return json.Unmarshal(text, &status) == nil && lags("t0") && lags("t1") && status.LagMillis > 0
	})
	s.expectOf("tag shop early --within 3s", 6, "no table has got the tag")

	// The command starts a server, in which the source runs before all plugins are described. The comparisons have to go on.
	s.kill()
	s.delayPlugin(iceberg)
	s.expectOf("wait shop --within 5s", 6, "orders in target t0", "orders in target t1")

	s.editFile("rows_per_second: 1", "rows_per_second: 400")
	s.start()
	s.cutOver(0, "", "--allow-missing")
	expectEqual(db, s.mirrors[0])
	s.mirrors, s.stamps = s.mirrors[1:], s.stamps[1:] // the cutover has dropped _synced_at in PostgreSQL
	s.expectOnlyWritten(changedIDs...)
}

// delayPlugin makes each process of a plugin start two seconds late.
func (p *pipeline) delayPlugin(name string) {
	path, moved := p.pathOf("plugins/penstock-connector-"+name), p.pathOf("penstock-connector-"+name)
	must(p.t, os.Rename(path, moved))
	must(p.t, os.WriteFile(path, fmt.Appendf(nil, "#!/bin/sh\nsleep 2\nexec %s \"$@\"\n", moved), 0o755))
}

func TestChangesFlowDuringAComparisonAndNobodyTakesItForComplete(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	db.exec("CREATE TABLE orders (id INT PRIMARY KEY, v INT, body TEXT)", "ALTER TABLE orders ALTER body SET STORAGE EXTERNAL",
		"INSERT INTO orders SELECT seq, 0, CASE WHEN seq IN (60, 61) THEN repeat('x', 9000) END FROM "+db.series(comparedRows))
	s := startServer(db)
	s.file.Targets["copy"] = api.PipelineTarget{URL: copied.url}
	s.file.Targets["past"] = api.PipelineTarget{URL: newTarget(t, sqlite).url, Mode: "history"}
	s.apply()
	hasState := func(target, state string) func(api.PipelineStatus) bool {
		return func(status api.PipelineStatus) bool {
			return len(status.Tables) == 1 && status.Tables[0].Targets[target].State == state
		}
	}
	s.await("the table streams", func(status api.PipelineStatus) bool { return status.State == api.TableStreaming })

	// At one row a second, the comparison does not reach the rows with TOAST values. The target lacks one, and has the other wrong.
	s.file.Loads.RowsPerSecond = 1
	s.apply()
	copied.exec("DELETE FROM orders WHERE id = 60", "UPDATE orders SET body = 'wrong' WHERE id = 61", "UPDATE orders SET v = 7 WHERE id = 900")
	_, err := s.Client().ResyncPipeline(t.Context(), "shop", api.PipelineRequest{Compares: true})
	must(t, err)
	status := s.await("the table is compared", func(status api.PipelineStatus) bool {
		return hasState("past", api.TableResyncing)(status) && status.Tables[0].Targets["copy"].IsCompared
	})
	if why := status.Tables[0].Targets["past"].WhyLoaded; why != "it is a history" {
		t.Errorf("the history is loaded, since %q", why)
	}

	db.exec("UPDATE orders SET v = 1 WHERE id IN (60, 61)")
	barrier, err := s.Client().SendBarrier(t.Context(), "shop")
	must(t, err)
	status = s.await("the changes have arrived as whole rows", func(api.PipelineStatus) bool {
		_, rows := query(t, copied.DB, "SELECT id FROM orders WHERE v = 1 AND length(body) = 9000")
		return len(rows) == 2
	})
	if !hasState("copy", api.TableResyncing)(status) {
		t.Errorf("the table counts as %s during its comparison", status.Tables[0].Targets["copy"].State)
	}

	copied.exec("ALTER DATABASE " + db.name + " ALLOW_CONNECTIONS false")
	s.await("the status shows why the comparison fails", func(status api.PipelineStatus) bool {
		cause := stateOf(status, "orders", "copy").Cause
		return strings.Contains(cause, "its comparison is retried") && strings.Contains(cause, "not currently accepting connections")
	})
	copied.exec("ALTER DATABASE " + db.name + " ALLOW_CONNECTIONS true")

	s.file.Loads.RowsPerSecond = 0
	s.apply()
	s.await("the table has passed the barrier", func(status api.PipelineStatus) bool {
		return hasState("copy", api.TableStreaming)(status) && status.Tables[0].Targets["copy"].Barrier >= barrier.Barrier
	})
	expectEqual(db, targetIn(copied))
}

func TestManySmallTablesAreComparedUnderWrites(t *testing.T) {
	tier.In(t, tier.Full)
	const tables = 40
	db := newDatabase(t, postgres)
	for i := range tables {
		db.exec(fmt.Sprintf("CREATE TABLE t%d (id INT PRIMARY KEY, v INT); INSERT INTO t%[1]d SELECT g, 0 FROM generate_series(1, 50) g", i))
	}
	p := newPipeline(db, postgres)
	p.args = append(p.args, "--log-level", "info")
	p.once()
	db.exec("DELETE FROM t3 WHERE id = 9", "UPDATE t17 SET v = 5 WHERE id = 9")
	db.loseLog()

	stop := make(chan struct{})
	var writing sync.WaitGroup
	writing.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			default:
				_, _ = db.Exec(fmt.Sprintf("UPDATE t%d SET v = v + 1 WHERE id = 1; SELECT pg_sleep(0.002)", i%tables))
			}
		}
	})
	code, printed := p.tryOnce()
	close(stop)
	writing.Wait()
	p.once()

	expectEqual(db, p.targets...)
	compared := map[string]bool{}
	for _, match := range regexp.MustCompile(`a table is compared.* table=(\S+)`).FindAllStringSubmatch(printed, -1) {
		compared[match[1]] = true
	}
	if code != 0 || len(compared) != tables || strings.Contains(printed, "a table is loaded") {
		t.Errorf("sync --once has exited with %d, and has compared only %v", code, slices.Sorted(maps.Keys(compared)))
	}
}

func TestAChangeInTheLastDigitOfALongJSONNumberIsNotLost(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE docs (id INT PRIMARY KEY, body JSONB)",
		`INSERT INTO docs SELECT seq, '{"i": 12345678901234567890123}' FROM `+db.series(100))
	p := newPipeline(db, iceberg)
	p.once()

	db.exec(`UPDATE docs SET body = '{"i": 12345678901234567890124}' WHERE id = 7`)
	db.loseLog()
	p.once()

	_, rows := p.targets[0].read(db.tables()[0])
	if i := slices.IndexFunc(rows, func(r row) bool { return r["id"] == "7" }); !strings.Contains(rows[i]["body"], "124") {
		t.Errorf("the lake has %v", rows[i])
	}
}

// eraseHistory leaves a table in a folder as other engines do that rewrite it, expire its snapshots and remove its earlier metadata.
func eraseHistory(t *testing.T, folder string, rollBackTo any) (snapshot any) {
	t.Helper()
	hint, err := os.ReadFile(filepath.Join(folder, "version-hint.text"))
	must(t, err)
	path := filepath.Join(folder, "v"+strings.TrimSpace(string(hint))+".metadata.json")
	text, err := os.ReadFile(path)
	must(t, err)
	var metadata map[string]any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	must(t, decoder.Decode(&metadata))

	snapshot = cmp.Or(rollBackTo, metadata["current-snapshot-id"])
	metadata["current-snapshot-id"], metadata["metadata-log"], metadata["snapshot-log"] = snapshot, []any{}, []any{}
	metadata["refs"] = map[string]any{"main": map[string]any{"snapshot-id": snapshot, "type": "branch"}}
	for _, s := range metadata["snapshots"].([]any) {
		delete(s.(map[string]any)["summary"].(map[string]any), "penstock.offsets.replica")
	}

	text, err = json.Marshal(metadata)
	must(t, err)
	must(t, os.WriteFile(path, text, 0o600))
	return snapshot
}

func TestAnIcebergTableWithoutProofOfItsLastCommitIsCompared(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	s := newComparedShop(db, []string{iceberg})
	folder := filepath.Join(strings.TrimPrefix(s.mirrors[0].url, "iceberg://"), db.namespace, "orders", "metadata")

	loaded := eraseHistory(t, folder, nil)
	s.once()
	s.expectOnlyWritten()

	db.changeElevenRows()
	s.once()
	s.expectOnlyWritten(changedIDs...)

	eraseHistory(t, folder, loaded)
	s.once()
	s.expectOnlyWritten(changedIDs...)
}
