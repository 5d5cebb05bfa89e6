package pipelines

import (
	"database/sql"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// series returns a table with the column seq, which counts from 1.
func (db *database) series(rows int) string {
	digits := "(SELECT 0 d UNION SELECT 1 UNION SELECT 2 UNION SELECT 3 UNION SELECT 4 UNION SELECT 5 UNION SELECT 6 UNION SELECT 7 " +
		"UNION SELECT 8 UNION SELECT 9)"
	return fmt.Sprintf("(SELECT 1 + a.d + 10 * b.d + 100 * c.d AS seq FROM %[1]s a, %[1]s b, %[1]s c ORDER BY 1 LIMIT %d) series", digits, rows)
}

func TestRandomChangesAndKillsDuringLoads(t *testing.T) {
	tier.In(t, tier.Full)
	seed := testenv.Seed(t)
	t.Run(mariaDB, func(t *testing.T) { runLoadModel(t, seed, mariaDB, iceberg, postgres) })
	t.Run(postgres, func(t *testing.T) { runLoadModel(t, seed+1, postgres, sqlite, parquet) })
}

func TestRandomChangesAndKillsDuringLoadsWithAllTargets(t *testing.T) {
	tier.In(t, tier.Chaos)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		kind, targets := sources[seed%3], []string{allTargets[seed/3%6], allTargets[(seed/3+2)%6]}
		t.Run(fmt.Sprint(seed, "-", kind), func(t *testing.T) { runLoadModel(t, seed, kind, targets...) })
	}
}

// runLoadModel is like runModel, but the loads are throttled, so that nearly all statements and kills meet one.
func runLoadModel(t *testing.T, seed uint64, kind string, targets ...string) {
	const steps, rows = 40, 200
	db := newDatabase(t, kind)
	m := &model{Rand: rand.New(rand.NewPCG(seed, 0)), db: db, rows: rows}
	p := newPipeline(db, targets...)
	p.mayHaveGaps = true
	defer func() {
		if t.Failed() {
			t.Logf("the statements were:\n%s", strings.Join(m.story, "\n"))
		}
	}()

	const file = "name: loads\nsource: {url: \"SOURCE\"}\ntargets: {a: {url: \"TARGET0\"}, b: {url: \"TARGET1\"}}\nloads: "
	p.useFile(db, file+"{readers: 3, rows_per_second: 160}")
	for i := range 3 {
		m.createTable(i)
	}
	m.createFamily()

	p.start()
	p.letWork(patience)
	for range steps {
		m.step()
		m.changeFamily()
		m.changeLoadedRows()
		time.Sleep(time.Duration(m.IntN(150)) * time.Millisecond)
		m.mayKill(p, steps)
		if m.IntN(10) == 0 && p.isListening() {
			target := pick(m, "a", "b")
			m.story = append(m.story, "-- all tables are resynced in "+target)
			const usageError = 2 // it may fail in other ways while the server starts
			if code, printed := p.run("pipeline", "resync", "loads", "--target", target); code == usageError {
				t.Fatal(printed)
			}
		}
	}

	p.useFile(db, file+"{readers: 3}")
	p.once()
	expectEqual(db, p.targets...)
}

// changeLoadedRows changes rows all over a table, and moves some into other ranges.
func (m *model) changeLoadedRows() {
	t := pick(m, m.db.tables()...)
	c, some := pick(m, t.columns...), fmt.Sprintf("id %% 29 = %d", m.IntN(29))

	switch m.IntN(4) {
	case 0:
		m.try("DELETE FROM %s WHERE %s", t.name, some)
	case 1:
		m.try("UPDATE %s SET id = %d - id WHERE %s", t.name, 300+m.IntN(300), some)
	default:
		m.try("UPDATE %s SET %s = %s WHERE %s", t.name, c.name, m.value(c.dataType), some)
	}
}

func stateOf(status api.PipelineStatus, table, target string) api.TableState {
	for _, t := range status.Tables {
		if strings.HasSuffix(t.Name, "."+table) {
			return t.Targets[target]
		}
	}
	return api.TableState{}
}

// awaitRanges waits until a load of a table has written some ranges.
func (s *server) awaitRanges(table string, ranges int64) api.TableState {
	s.t.Helper()
	status := s.await("ranges are written", func(status api.PipelineStatus) bool { return stateOf(status, table, "copy").Ranges >= ranges })
	return stateOf(status, table, "copy")
}

func (s *server) awaitValue(target *sql.DB, query string, want int) api.PipelineStatus {
	s.t.Helper()
	return s.await(fmt.Sprintf("%s gives %d", query, want), func(api.PipelineStatus) bool {
		var got int
		return target.QueryRow(query).Scan(&got) == nil && got == want
	})
}

func TestChangesNeverWaitForALoad(t *testing.T) {
	tier.In(t, tier.Full)
	for _, kind := range []string{mariaDB, postgres} {
		t.Run(kind, func(t *testing.T) { testChangesNeverWait(t, kind) })
	}
}

func testChangesNeverWait(t *testing.T, kind string) {
	const rows = 50_000 // at 40 a second, their load outlasts the test
	db := newDatabase(t, kind)
	db.fill("large", rows)
	db.fill("small", 3)
	db.exec(db.either("ANALYZE TABLE large", "ANALYZE large"))
	s, target := startServer(db), newTarget(t, postgres)
	copied, schema := openTarget(t, target), db.either(db.name, "public")
	setRate := func(rowsPerSecond int) {
		s.file.Loads.RowsPerSecond = rowsPerSecond
		s.apply()
	}
	isStreaming := func(status api.PipelineStatus) bool { return status.State == api.TableStreaming }

	s.file.Targets["copy"] = api.PipelineTarget{URL: target.url}
	setRate(40)
	if state := s.awaitRanges("large", 2); state.State != api.TableLoading || state.Rows == 0 || state.ExpectedRanges <= state.Ranges {
		t.Errorf("the load shows as %+v", state)
	}
	db.exec("UPDATE large SET n = 1 WHERE id IN (1, 49999)", "UPDATE small SET n = 1")
	s.awaitValue(copied, "SELECT sum(n) FROM "+schema+".small", 3)
	setRate(0)
	s.await("the load has ended", isStreaming)
	s.awaitValue(copied, "SELECT sum(n) FROM "+schema+".large", 2)

	setRate(40)
	must(t, s.Stop()) // a running worker takes a moment to learn of the limit
	s.Start(t)
	s.await("the source has listed its tables", isStreaming)
	_, err := s.Client().ResyncPipeline(t.Context(), s.file.Name, api.PipelineRequest{Tables: []string{"large"}})
	must(t, err)
	s.awaitRanges("large", 2)
	db.exec("UPDATE large SET n = 2 WHERE id IN (1, 49999)", "DELETE FROM large WHERE id = 2", "UPDATE small SET n = 2")
	s.awaitValue(copied, "SELECT sum(n) FROM "+schema+".small", 6)
	status := s.awaitValue(copied, "SELECT sum(n) + count(*) FROM "+schema+".large", 4+rows-1)
	if state := stateOf(status, "large", "copy"); state.State != api.TableResyncing {
		t.Errorf("the old table has got its changes in the state %+v", state)
	}

	setRate(0)
	s.await("the resync has ended", isStreaming)
	s.awaitValue(copied, "SELECT sum(n) + count(*) FROM "+schema+".large", 4+rows-1)
}

func TestALoadResumesAfterAKill(t *testing.T) {
	tier.In(t, tier.Full)
	const rows = 50_000
	db := newDatabase(t, mariaDB)
	db.fill("large", rows)
	s, target := startServer(db), newTarget(t, postgres)
	copied := openTarget(t, target)
	s.file.Targets["copy"], s.file.Loads.RowsPerSecond = api.PipelineTarget{URL: target.url}, 40
	s.apply()
	s.awaitRanges("large", 12)

	// The first row would show this value if its range were read again.
	s.Kill()
	db.unlogged("UPDATE large SET n = 7 WHERE id IN (1, 50000)")
	s.Start(t)
	s.file.Loads.RowsPerSecond = 0
	s.apply()

	s.awaitIDs(copied, db.name+".large", rows, rows*(rows+1)/2)
	s.awaitValue(copied, "SELECT sum(id) FROM "+db.name+".large WHERE n = 7", rows)
}

func TestALoadWithManyChangesGoesOnInRounds(t *testing.T) {
	tier.In(t, tier.Full)
	const rows = 20_000
	db := newDatabase(t, mariaDB)
	db.fill("large", rows)
	s, target := startServer(db, "PENSTOCK_PIPELINE_BACKLOG_MAX_BYTES=2097152"), newTarget(t, postgres)
	copied := openTarget(t, target)
	s.file.Targets["copy"], s.file.Loads.RowsPerSecond = api.PipelineTarget{URL: target.url}, 40
	s.apply()
	s.awaitRanges("large", 2)

	for range 6 { // about 4 MB of changes
		db.exec("UPDATE large SET n = n + 1, note = 'twenty bytes of text'")
	}
	status := s.await("the last row, which no range has reached, has been replayed", func(api.PipelineStatus) bool {
		var n int
		return copied.QueryRow("SELECT n FROM "+db.name+".large WHERE id = 20000").Scan(&n) == nil
	})
	if state := stateOf(status, "large", "copy"); state.State != api.TableLoading || status.Source.Problem != "" {
		t.Errorf("the table is %+v, and the source %+v", state, status.Source)
	}

	s.file.Loads.RowsPerSecond = 0
	s.apply()
	s.catchUp()
	s.awaitValue(copied, "SELECT sum(n) FROM "+db.name+".large", 6*rows)
}

func TestALoadInBlocksSaysThatChangesWait(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.fill("t", 10)
	s, target := startServer(db), newTarget(t, postgres)
	s.file.Targets["copy"], s.file.Topics = api.PipelineTarget{URL: target.url}, "debezium"
	s.apply()
	s.catchUp()

	locker, err := db.Conn(t.Context())
	must(t, err)
	defer locker.Close()
	_, err = locker.ExecContext(t.Context(), "LOCK TABLES t WRITE")
	must(t, err)
	_, err = s.Client().ResyncPipeline(t.Context(), s.file.Name, api.PipelineRequest{})
	must(t, err)
	s.await("it names the cause", func(status api.PipelineStatus) bool {
		return strings.Contains(fmt.Sprint(status.Source.Conditions), "with topics: debezium")
	})

	_, err = locker.ExecContext(t.Context(), "UNLOCK TABLES")
	must(t, err)
	s.catchUp()
}

func TestACascadeReachesATargetWhileAnotherOneIsLoaded(t *testing.T) {
	tier.In(t, tier.Full)
	t.Run("a delete", func(t *testing.T) {
		testCascadeDuringALoad(t, "DELETE FROM parents WHERE id = 1")
	})
	t.Run("another key and a delete", func(t *testing.T) {
		testCascadeDuringALoad(t, "UPDATE parents SET id = 100 WHERE id = 1", "DELETE FROM parents WHERE id = 100")
	})
}

// testCascadeDuringALoad runs statements that end with the first parent deleted, while only one of two targets is loaded.
func testCascadeDuringALoad(t *testing.T, statements ...string) {
	const rows = 50_000 // at 40 a second, their load outlasts the test
	db := newDatabase(t, mariaDB)
	db.fill("parents", 10)
	db.exec(`CREATE TABLE children (id INT PRIMARY KEY, parent INT,
		FOREIGN KEY (parent) REFERENCES parents (id) ON UPDATE CASCADE ON DELETE CASCADE)`,
		fmt.Sprintf("INSERT INTO children SELECT seq, IF(seq %% 10 = 0, seq / 10 %% 2 + 1, 3) FROM seq_1_to_%d", rows), "ANALYZE TABLE children")
	s, older, added := startServer(db), newTarget(t, postgres), newTarget(t, postgres)
	count := "SELECT count(*) FROM " + db.name + ".children"
	isStreaming := func(status api.PipelineStatus) bool { return status.State == api.TableStreaming }

	s.file.Targets["older"] = api.PipelineTarget{URL: older.url}
	s.apply()
	s.awaitValue(openTarget(t, older), count, rows)
	s.await("the load has ended", isStreaming)

	s.file.Targets["copy"], s.file.Loads.RowsPerSecond = api.PipelineTarget{URL: added.url}, 40 // it comes first by its name
	s.apply()
	s.awaitRanges("children", 3)
	db.exec(statements...)
	status := s.awaitValue(openTarget(t, older), count, rows-rows/20)
	if state := stateOf(status, "children", "copy"); state.State != api.TableLoading {
		t.Errorf("the cascade has waited for the other target, which is %s", state.State)
	}

	s.file.Loads.RowsPerSecond = 0
	s.apply()
	s.awaitValue(openTarget(t, added), count, rows-rows/20)
}

func TestACascadeReachesAHistoryWhileTheOnlyMirrorIsLoaded(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.fill("parents", 2)
	db.exec("CREATE TABLE children (id INT PRIMARY KEY, parent INT, FOREIGN KEY (parent) REFERENCES parents (id) ON DELETE CASCADE)",
		"INSERT INTO children VALUES (1, 1), (2, 2)")
	p := newPipeline(db, sqlite, parquet)
	p.once()

	db.exec("DELETE FROM parents WHERE id = 1")
	p.targets[0].exec("DROP TABLE children")
	p.once()

	expectEqual(db, p.targets...)
}
