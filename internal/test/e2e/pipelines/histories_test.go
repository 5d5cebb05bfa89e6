package pipelines

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// startHistory starts a pipeline from some tables into the histories of another PostgreSQL database, and waits for their loads.
func startHistory(db *database, variables ...string) (*server, *database) {
	s, copied := startServer(db, variables...), newDatabase(db.t, postgres)
	s.file.Targets["copy"] = api.PipelineTarget{URL: copied.url, Mode: "history"}
	s.apply()
	s.awaitBarrier()
	return s, copied
}

// awaitBarrier waits until the tables are streaming, and have all that the source has committed so far. No barrier comes
// for a dropped table that the source no longer lists.
func (s *server) awaitBarrier() api.PipelineStatus {
	s.t.Helper()
	var barrier int64
	return s.await("all tables have caught up", func(status api.PipelineStatus) bool {
		hasCaughtUp := barrier != 0 && status.State == api.TableStreaming
		hasArrived := false
		for _, table := range status.Tables {
			for _, state := range table.Targets {
				isForgotten := table.Source == nil && state.State == api.TableDropped
				hasCaughtUp = hasCaughtUp && (isForgotten || state.Barrier >= barrier)
				hasArrived = hasArrived || state.Barrier >= barrier
			}
		}

		if barrier == 0 && status.Source.HasListed {
			info, _ := s.Client().SendBarrier(s.t.Context(), s.file.Name) // after an error it is sent again
			barrier = info.Barrier
		}
		return hasCaughtUp && hasArrived
	})
}

func (s *server) awaitState(table, state string) api.TableState {
	s.t.Helper()
	isMet := func(status api.PipelineStatus) bool { return stateOf(status, table, "copy").State == state }
	return stateOf(s.await(table+" is "+state, isMet), table, "copy")
}

// command runs a command of the user's against the server, and returns what it has printed.
func (s *server) command(args ...string) string {
	s.t.Helper()
	bin, err := testenv.Build()
	must(s.t, err)
	printed, err := exec.CommandContext(s.t.Context(), filepath.Join(bin, "penstock"), append(args, "--url", s.REST)...).CombinedOutput()
	if err != nil {
		s.t.Fatalf("penstock %s: %v\n%s", args, err, printed)
	}
	return string(printed)
}

// historyIn returns a target whose tables are the rows that the histories in a PostgreSQL database leave.
func historyIn(db *database) *target {
	g := targetIn(db)
	g.read = func(table sourceTable) ([]string, []row) {
		_, history := query(db.t, db.DB, fmt.Sprintf("SELECT * FROM %s.%s ORDER BY _row_number", table.namespace, table.name))
		return nil, fold(table, history)
	}
	return g
}

// historyOf is the query for the operations and the values of a history, with * for a gap.
func historyOf(table string) string {
	return "SELECT _op || coalesce(v::text, _unavailable, '') FROM " + table + " ORDER BY _row_number"
}

func TestAHistoryLosesNoChangeUnlessItSaysSo(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, v INT); INSERT INTO t VALUES (1, 0)")
	s, copied := startHistory(db)
	update := func(values ...int) {
		for _, v := range values {
			db.exec(fmt.Sprint("UPDATE t SET v = ", v))
		}
	}

	t.Log("The target refuses rows for a while, and a user asks for a resync meanwhile.")
	copied.exec("ALTER TABLE t ADD CONSTRAINT obstacle CHECK (v <= 0)")
	update(1, 2)
	const remedy = "penstock pipeline resync shop public.t --target copy --skip-waiting"
	if failed := s.awaitState("t", api.TableFailed); !strings.HasSuffix(failed.Cause, remedy) {
		t.Errorf("the status does not name the remedy: %s", failed.Cause)
	}
	update(3)
	sent, err := s.Client().SendBarrier(t.Context(), s.file.Name)
	must(t, err)
	s.await("the source has read the updates", func(status api.PipelineStatus) bool {
		return len(status.Tables) == 1 && status.Tables[0].Source != nil && status.Tables[0].Source.Barrier >= sent.Barrier
	})
	s.command("pipeline", "resync", "shop", "t")
	copied.exec("ALTER TABLE t DROP CONSTRAINT obstacle")
	s.awaitValue(copied.DB, "SELECT count(*) FROM t WHERE _op = 'r'", 2)
	s.awaitBarrier()
	expectRows(t, copied.DB, historyOf("t"), "r0 u1 u2 u3 t r3")
	s.awaitProblem("")

	t.Log("The target will never take a row, and a user gives it up.")
	copied.exec("ALTER TABLE t ADD CONSTRAINT obstacle CHECK (v <> 4)")
	update(4, 5)
	s.awaitState("t", api.TableFailed)
	s.command(strings.Fields(remedy)[1:]...)
	s.awaitValue(copied.DB, "SELECT count(*) FROM t WHERE _op = 'r' AND v = 5", 1)
	s.awaitBarrier()
	expectRows(t, copied.DB, "SELECT count(*) FROM t WHERE _op = 't' AND _unavailable = '*'", "1")
	s.awaitProblem("target copy has the condition changes-missing (public.t)")
	s.await("the warning has the end of the gap", func(status api.PipelineStatus) bool {
		return !strings.Contains(fmt.Sprint(status.Losses()), "its next load")
	})
	if printed := s.command("pipeline", "acknowledge", "shop"); !strings.Contains(printed, "a user has given up its waiting changes") {
		t.Errorf("the warning is %s", printed)
	}
	s.awaitProblem("")

	t.Log("The replication slot is lost.")
	s.awaitBarrier()
	s.Kill()
	update(6, 7)
	db.dropSlots()
	s.Start(t)
	s.awaitValue(copied.DB, "SELECT count(*) FROM t WHERE _op = 'r' AND v = 7", 1)
	s.awaitBarrier()
	expectRows(t, copied.DB, "SELECT count(*) FROM t WHERE _op = 't' AND _unavailable = '*'", "2")
	s.awaitProblem("target copy has the condition changes-missing (public.t)")

	t.Log("The warning outlasts a restart.")
	must(t, s.Stop())
	s.Start(t)
	s.awaitBarrier()
	s.awaitProblem("target copy has the condition changes-missing (public.t)")
	if printed := s.command("pipeline", "status"); !strings.Contains(printed, "were made between 20") || !strings.Contains(printed, "slot") {
		t.Errorf("the status names neither the times nor the slot:\n%s", printed)
	}
}

func TestThePausedTableOfAHistoryKeepsItsChangesWithoutWhatIsHiddenSince(t *testing.T) {
	tier.In(t, tier.Full)
	const rows = 4000
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, pin TEXT, email TEXT, filler TEXT)")
	s, copied := startServer(db, "PENSTOCK_PIPELINE_BACKLOG_MAX_BYTES=2097152"), newDatabase(t, postgres)
	s.file.SchemaChanges, s.file.Targets["copy"] = "pause", api.PipelineTarget{URL: copied.url, Mode: "history"}
	s.apply()
	s.awaitBarrier()

	db.exec("ALTER TABLE t ADD note TEXT", fmt.Sprintf(`INSERT INTO t SELECT n, 'secret', 'secret@a.org',
		(SELECT string_agg(gen_random_uuid()::text, '') FROM generate_series(n, n + 49)) FROM generate_series(1, %d) n`, rows))
	s.await("twice the limit waits for the paused table", func(status api.PipelineStatus) bool {
		return stateOf(status, "t", "copy").NeedsApproval && status.Backlog.Bytes > 4<<20 && status.Source.UnreadBytes < 100_000
	})

	s.file.Tables = []api.TableRule{{Match: "t", Exclude: []string{"pin"}, Mask: map[string]string{"email": "hash"}}}
	s.apply()
	s.await("the changes and the resync are approved", func(status api.PipelineStatus) bool {
		if stateOf(status, "t", "copy").NeedsApproval {
			_, _ = s.Client().ResumePipeline(t.Context(), s.file.Name, api.PipelineRequest{}) // it is repeated after an error
		}
		var loaded int
		return copied.QueryRow("SELECT count(*) FROM t WHERE _op = 'r'").Scan(&loaded) == nil && loaded == rows
	})

	s.awaitBarrier()
	expectRows(t, copied.DB, "SELECT count(DISTINCT id) FROM t WHERE _op = 'c' AND filler IS NOT NULL", fmt.Sprint(rows))
	expectRows(t, copied.DB, "SELECT count(*) FROM t WHERE t::text LIKE '%secret%' OR _unavailable = '*'", "0")
	s.awaitProblem("")
}

func TestAMirrorThatRefusesRowsIsResyncedOnceAndStaysAProblem(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	db.fill("t", 1000)
	s := startServer(db)
	s.file.Targets["copy"] = api.PipelineTarget{URL: copied.url}
	s.apply()
	s.awaitBarrier()

	// A sequence counts the swaps, since it is not rolled back.
	copied.exec(`CREATE SEQUENCE swaps; ALTER TABLE t ADD CONSTRAINT obstacle CHECK (n <> -1);
		CREATE FUNCTION count_swap() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM nextval(''public.swaps''); RETURN NULL; END';
		CREATE TRIGGER count_swap BEFORE DELETE ON t EXECUTE FUNCTION count_swap(); ALTER TABLE t ENABLE ALWAYS TRIGGER count_swap`)
	s.file.Loads.RowsPerSecond = 5 // the resync lasts until the test lifts this limit
	s.apply()
	s.awaitBarrier()
	db.exec("UPDATE t SET n = -1 WHERE id = 7")
	s.await("the table is a problem during its resync", func(status api.PipelineStatus) bool {
		state := stateOf(status, "t", "copy")
		return state.State == api.TableResyncing && strings.Contains(state.Failure, "obstacle") && len(status.Problems) > 0
	})
	s.file.Loads.RowsPerSecond = 0
	s.apply()
	s.awaitValue(copied.DB, "SELECT (last_value >= 3)::int FROM swaps", 1)
	s.awaitProblem("failed in target copy: public.t")

	db.exec("UPDATE t SET n = -2 WHERE id = 7")
	s.awaitValue(copied.DB, "SELECT n FROM t WHERE id = 7", -2)
	s.awaitBarrier()
	s.awaitProblem("")
	expectEqual(db, targetIn(copied))
	if loads := strings.Count(s.Log(), "a table is loaded"); loads != 2 {
		t.Errorf("the table was loaded %d times, want once at first and once after the refusal", loads)
	}
}

func TestAHistoryHasEveryChangeUnderRandomOutages(t *testing.T) {
	tier.In(t, tier.Full)
	runHistoryModel(t, testenv.Seed(t), postgres, 40)
}

func TestAHistoryHasEveryChangeUnderRandomOutagesWithAllSources(t *testing.T) {
	tier.In(t, tier.Chaos)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		kind := sources[seed%3]
		t.Run(fmt.Sprint(seed, "-", kind), func(t *testing.T) { runHistoryModel(t, seed, kind, 120) })
	}
}

// runHistoryModel gives each change of the source another value. No change is given up, so the histories must have all values.
func runHistoryModel(t *testing.T, seed uint64, kind string, steps int) {
	random, db := rand.New(rand.NewPCG(seed, 0)), newDatabase(t, kind)
	tables := []string{"keyed", "keyless"}
	db.exec("CREATE TABLE keyed (id INT PRIMARY KEY, v INT); CREATE TABLE keyless (id INT, v INT)")
	for _, table := range tables {
		db.exec(fmt.Sprintf("INSERT INTO %s SELECT seq, 0 FROM %s", table, db.series(200)))
	}
	if kind == postgres {
		db.exec("ALTER TABLE keyless REPLICA IDENTITY FULL")
	}
	s, copied := startHistory(db)
	s.file.Loads.RowsPerSecond = 400 // so that changes come during the loads
	s.apply()

	made, isPaused := 0, false
	for range steps {
		for range 5 {
			made++
			for _, table := range tables {
				db.exec(fmt.Sprintf("UPDATE %s SET v = %d WHERE id = %d", table, made, 1+random.IntN(200)))
			}
			time.Sleep(30 * time.Millisecond) // it paces the changes
		}

		// A request fails while the server starts, which is as good as any other step.
		table, client, pids := tables[random.IntN(2)], s.Client(), pluginsOf(s.PID())
		switch n := random.IntN(20); {
		case n < 3:
			_, _ = copied.Exec(fmt.Sprintf("ALTER TABLE %s.%s ADD CONSTRAINT obstacle CHECK (v < 0) NOT VALID", db.namespace, table))
		case n < 8:
			copied.exec(fmt.Sprintf("ALTER TABLE %s.%s DROP CONSTRAINT IF EXISTS obstacle", db.namespace, table))
		case n < 12:
			_, _ = client.ResyncPipeline(t.Context(), s.file.Name, api.PipelineRequest{Tables: []string{table}})
		case n == 12, n < 16 && isPaused:
			if isPaused = !isPaused; isPaused {
				_, _ = client.PausePipeline(t.Context(), s.file.Name)
			} else {
				_, _ = client.ResumePipeline(t.Context(), s.file.Name, api.PipelineRequest{})
			}
		case n == 16 && len(pids) > 0:
			_ = syscall.Kill(pids[random.IntN(len(pids))], syscall.SIGKILL)
		case n == 17:
			s.Kill()
			s.Start(t)
		}
	}

	for _, table := range tables {
		copied.exec(fmt.Sprintf("ALTER TABLE %s.%s DROP CONSTRAINT IF EXISTS obstacle", db.namespace, table))
	}
	s.Kill() // the tables need not wait for their next attempts
	s.Start(t)
	s.await("the pipeline is not paused", func(status api.PipelineStatus) bool {
		if status.IsPaused {
			_, _ = s.Client().ResumePipeline(t.Context(), s.file.Name, api.PipelineRequest{}) // it is repeated after an error
		}
		return !status.IsPaused
	})
	status := s.awaitBarrier()

	for _, table := range tables {
		expectRows(t, copied.DB, fmt.Sprintf(`SELECT count(DISTINCT v) FILTER (WHERE _op IN ('c', 'u')) AS changes,
			count(*) FILTER (WHERE _unavailable = '*') AS gaps FROM %s.%s`, db.namespace, table), fmt.Sprint(made, ",0"))
	}
	if len(status.Problems) > 0 {
		t.Errorf("the status has the problems %q", status.Problems)
	}
	expectEqual(db, historyIn(copied))
}

func TestASourceThatSendsWholeRowsFetchesUnchangedValues(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE notes (id INT PRIMARY KEY, title TEXT, body TEXT)",
		"ALTER TABLE notes ALTER body SET STORAGE EXTERNAL", "INSERT INTO notes VALUES (1, 'a', repeat('x', 9000))")
	p := newPipeline(db, sqlite)
	p.useFile(db, `name: shop
source: {url: "SOURCE", config: {replica.whole.rows: "true"}}
targets: {copy: {url: "TARGET0", mode: history}}`)
	p.once()

	db.exec("UPDATE notes SET title = 'b'")
	p.once()

	var length int
	must(t, openTarget(t, p.targets[0]).QueryRow("SELECT length(body) FROM notes WHERE title = 'b'").Scan(&length))
	if length != 9000 {
		t.Errorf("the update has a body of %d bytes, want 9000", length)
	}
}
