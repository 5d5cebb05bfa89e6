package pipelines

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestRandomLossesAndKills(t *testing.T) {
	tier.In(t, tier.Full)
	seed := testenv.Seed(t)
	t.Run(mariaDB, func(t *testing.T) { newLossModel(t, seed, mariaDB, iceberg, parquet).run() })
	t.Run(postgres, func(t *testing.T) { newLossModel(t, seed+1, postgres, postgres, sqlite).run() })
}

// The seeds without Elasticsearch run in parallel, since much of their time is spent waiting.
func TestRandomLossesAndKillsWithManyTargets(t *testing.T) {
	tier.In(t, tier.Chaos)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		kind, targets := []string{mariaDB, postgres}[seed%2], []string{iceberg, postgres, sqlite, parquet}
		t.Run(fmt.Sprint(seed, "-", kind), func(t *testing.T) {
			if seed%7 == 6 {
				targets = []string{elasticsearch, postgres}
			} else {
				t.Parallel()
			}

			newLossModel(t, seed, kind, targets...).run()
		})
	}
}

// lossModel makes a pipeline miss changes in several ways. Rows and definitions change before each loss and while the tables are
// resynced, and processes are killed.
type lossModel struct {
	model
	*pipeline
}

// steadyTable only changes in one row, so there is no reason to load it again.
const steadyTable = bankPrefix + "steady"

// newLossModel limits the loads of some seeds in the long suites. That cuts the tables into several ranges, and makes their
// comparisons so slow that most of the statements and kills meet one.
func newLossModel(t *testing.T, seed uint64, kind string, targets ...string) *lossModel {
	isThrottled := tier.IsLong() && seed%5 == 4
	db := newDatabaseAlone(t, kind)
	m := &lossModel{model: model{Rand: rand.New(rand.NewPCG(seed, 0)), db: db, rows: 100}, pipeline: newPipeline(db, targets...)}

	file := "name: " + db.name + "\nsource: {url: 'SOURCE'}\ntables: [{match: '*'}]\ntargets:\n"
	for i := range targets {
		file += fmt.Sprintf("  t%d: {url: 'TARGET%[1]d'}\n", i)
	}
	if isThrottled {
		file += "loads: {readers: 4, rows_per_second: 180}\n"
	}
	m.useFile(db, file)
	m.args = append(m.args, "--adopt", "--log-level", "info")
	m.mayHaveGaps = true
	return m
}

func (m *lossModel) run() {
	const losses, steps = 3, 8
	defer func() {
		if m.t.Failed() {
			m.t.Logf("the statements were:\n%s", strings.Join(m.story, "\n"))
		}
	}()

	for i := range 3 {
		m.createTable(i)
	}
	m.createFamily()
	m.db.exec("CREATE TABLE "+steadyTable+" (id INT PRIMARY KEY, v INT)", "INSERT INTO "+steadyTable+" SELECT seq, 0 FROM "+m.db.series(100))
	m.once()

	events := []func(){m.loseLog, m.loseDirectory, m.restoreBackup, m.replaceSource}
	for _, i := range m.Perm(len(events))[:losses] {
		m.kill()
		events[i]()
		m.changeWhileRunning(steps)
	}

	m.catchUp()
	expectEqual(m.db, m.targets...)
	m.expectComparisons()
}

// change makes some random statements, and changes a row of the steady table.
func (m *lossModel) change() {
	for range m.IntN(10) {
		m.step()
		m.changeFamily()
	}
	m.db.exec("UPDATE " + steadyTable + " SET v = v + 1 WHERE id = 50")
}

// changeWhileRunning starts the pipeline unless it runs, and then makes statements and kills processes.
func (m *lossModel) changeWhileRunning(steps int) {
	if m.running == nil {
		m.start()
		m.letWork(patience)
	}
	for range steps {
		m.step()
		m.changeFamily()
		time.Sleep(time.Duration(m.IntN(300)) * time.Millisecond) // so that the steps meet all stages of the resyncs
		m.mayKill(m.pipeline, 2*steps)
	}
}

func (m *lossModel) loseLog() {
	m.change()
	m.story = append(m.story, "-- the log is lost")
	m.db.loseLog()
}

func (m *lossModel) loseDirectory() {
	m.change()
	m.story = append(m.story, "-- the data directory is lost")
	m.loseDataDirectory()
	keepFormerColumns(m.targets)
	if m.db.kind == postgres { // a server has few slots
		m.db.dropSlots()
	}
}

// restoreBackup lets the targets get ahead of a backup, and restores it. The binlog is intact, but a slot may have moved on.
func (m *lossModel) restoreBackup() {
	m.story = append(m.story, "-- the data directory is backed up")
	m.copyFolder("state", "backup")
	m.change()
	m.catchUp()

	m.change()
	m.story = append(m.story, "-- the backup is restored")
	m.copyFolder("backup", "state")
}

// replaceSource resets the binlog, or moves to another PostgreSQL server, on which tables and columns have other numbers. It leaves
// the pipeline running, after it has accepted the source.
func (m *lossModel) replaceSource() {
	if m.db.kind == postgres { // all servers of tests have the same system identifier, so only a shorter WAL shows the replacement
		m.db.exec(`DO $$ BEGIN WHILE pg_current_wal_lsn() < '0/4000000' LOOP
			PERFORM pg_logical_emit_message(false, 'filler', ''), pg_switch_wal(); END LOOP; END $$`)
	}
	m.change()
	m.catchUp()

	m.change()
	m.story = append(m.story, "-- the source is replaced")
	if m.db.kind == postgres {
		next := newDatabaseAt(m.t, postgres, testenv.StartPostgresWith(m.t, testenv.PostgresOptions{}).Port, m.db.name)
		m.db.dumpInto(next)
		m.db.dropSlots()
		m.editFile(m.db.url, next.url)
		m.db = next
	} else {
		m.db.exec("RESET MASTER")
	}

	m.start()
	testenv.Eventually(m.t, patience, "the replaced source is accepted", func() bool {
		return m.isListening() && m.command(m.t.Context(), "pipeline", "resume", m.db.name, "--accept-replaced-source").Run() == nil
	})
}

// catchUp brings the targets up to date. If a kill has made the source forget that it was accepted, it accepts it again.
func (m *lossModel) catchUp() {
	m.t.Helper()
	code, printed := m.tryOnce()
	if code != 0 && strings.Contains(printed, "looks restored or replaced") && slices.Contains(m.story, "-- the source is replaced") {
		code, _ = m.pipeline.run("pipeline", "resume", m.db.name, "--accept-replaced-source")
	}
	if code != 0 {
		m.t.Fatalf("catching up has ended with the exit code %d", code)
	}
}

// expectComparisons fails the test unless each mirror has had a comparison of the steady table.
func (m *lossModel) expectComparisons() {
	printed := m.output.String()
	compared := map[string]bool{}
	for _, match := range regexp.MustCompile(`a table is compared.*`+steadyTable+`.* target=(\S+)`).FindAllStringSubmatch(printed, -1) {
		compared[match[1]] = true
	}
	mirrors := slices.DeleteFunc(slices.Clone(m.targets), func(g *target) bool { return g.kind == parquet })
	if len(compared) != len(mirrors) {
		m.t.Errorf("%s was compared in %d of %d mirrors: %v", steadyTable, len(compared), len(mirrors), compared)
	}
}

// keepFormerColumns lets the tables in PostgreSQL have empty columns that the source lacks. When a table is adopted and loaded,
// its former columns count as those of the user.
func keepFormerColumns(targets []*target) {
	for _, g := range targets {
		if read := g.read; g.kind == postgres {
			g.read = func(table sourceTable) ([]string, []row) {
				columns, rows := read(table)
				return slices.DeleteFunc(columns, func(name string) bool {
					isOfSource := slices.ContainsFunc(table.columns, func(c column) bool { return c.name == name })
					return !isOfSource && !slices.ContainsFunc(rows, func(r row) bool { return r[name] != "" })
				}), rows
			}
		}
	}
}
