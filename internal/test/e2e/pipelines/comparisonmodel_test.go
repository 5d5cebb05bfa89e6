package pipelines

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

var earlierRelease = flag.String("earlier", "", "the folder bin of an earlier release, whose programs the model of losses mixes in")

func TestRandomLossesAndKills(t *testing.T) {
	tier.In(t, tier.Full)
	seed := testenv.Seed(t)
	t.Run(mariaDB, func(t *testing.T) { runLossModel(t, seed, mariaDB, iceberg, parquet) })
	t.Run(postgres, func(t *testing.T) { runLossModel(t, seed+1, postgres, postgres, sqlite) })
}

func TestRandomLossesAndKillsWithManyTargets(t *testing.T) {
	tier.In(t, tier.Chaos)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		kind := []string{mariaDB, postgres}[seed%2]
		t.Run(fmt.Sprint(seed, "-", kind), func(t *testing.T) { runLossModel(t, seed, kind, iceberg, postgres, sqlite, parquet) })
	}
}

// runLossModel loses the source's log or the data directory a few times. Rows and definitions change before, and while the tables
// are resynced, and processes are killed.
func runLossModel(t *testing.T, seed uint64, kind string, targets ...string) {
	const losses, steps = 3, 10
	db := newDatabaseAlone(t, kind)
	m := &model{Rand: rand.New(rand.NewPCG(seed, 0)), db: db, rows: 100}
	p := newPipeline(db, targets...)
	p.args = append(p.args, "--adopt", "--log-level", "info")
	if *earlierRelease != "" {
		m.mixReleases(p)
	}
	defer func() {
		if t.Failed() {
			t.Logf("the statements were:\n%s", strings.Join(m.story, "\n"))
		}
	}()

	for i := range 3 {
		m.createTable(i)
	}
	m.createFamily()
	p.once()

	for range losses {
		p.kill()
		for range m.IntN(steps) {
			m.step()
			m.changeFamily()
		}
		if m.IntN(3) == 0 {
			m.story = append(m.story, "-- the data directory is lost")
			p.loseDataDirectory()
			keepFormerColumns(p.targets)
		} else {
			m.story = append(m.story, "-- the log is lost")
		}
		db.loseLog()

		p.start()
		p.letWork(patience)
		for range steps {
			m.step()
			m.changeFamily()
			time.Sleep(time.Duration(m.IntN(400)) * time.Millisecond) // so that the steps meet all stages of the resyncs
			m.mayKill(p, 2*steps)
		}
	}

	p.once()
	expectEqual(db, p.targets...)
	compared := strings.Count(p.output.String(), "a table is compared")
	if t.Logf("%d tables were compared", compared); compared > 0 && *earlierRelease != "" {
		t.Error("a pipeline with a program of an earlier release has to load its tables")
	}
}

// mixReleases replaces the worker or one of the plugins by that of an earlier release.
func (m *model) mixReleases(p *pipeline) {
	plugins, err := os.ReadDir(filepath.Join(p.folder, "plugins"))
	must(p.t, err)

	choice := m.IntN(len(plugins) + 1)
	if choice == len(plugins) {
		p.program = filepath.Join(*earlierRelease, "penstock")
		return
	}
	name := filepath.Join("plugins", plugins[choice].Name())
	must(p.t, os.Remove(filepath.Join(p.folder, name)))
	must(p.t, os.Symlink(filepath.Join(*earlierRelease, name), filepath.Join(p.folder, name)))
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
