package pipelines

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/testenv/mongotest"
	"github.com/penstockio/penstock/internal/test/tier"
)

// Together with TestRandomChangesAndKills, these tests run the model briefly with every kind of source and target.

func TestRandomChangesAndKillsWithTheOtherTargets(t *testing.T) {
	tier.In(t, tier.Full)
	seed := testenv.Seed(t)
	for i, c := range []struct {
		source  string
		targets []string
	}{
		{mySQL, []string{elasticsearch, mySQL, redis}},
		{mariaDB, []string{mongoDB, mariaDB, clickHouse}},
		{postgres, []string{delta, hudi}},
	} {
		t.Run(c.source+" into "+strings.Join(c.targets, " and "), func(t *testing.T) {
			db := newDatabase(t, c.source)
			m, p := newModel(t, seed+uint64(i), db), newPipeline(db, c.targets...)
			for form := range 3 {
				m.createTable(form)
			}
			p.once()

			m.runBriefly(p, m.step)

			expectEqual(db, p.targets...)
			p.expectVerified()
		})
	}
}

// runBriefly makes some steps beside a running pipeline, with a few kills. Then it brings the targets up to date.
func (m *model) runBriefly(p *pipeline, step func()) {
	const steps = 30
	p.start()
	p.letWork(patience)

	for range steps {
		step()
		p.letWork(time.Duration(m.IntN(100)) * time.Millisecond)
		m.mayKill(p, steps)
	}
	p.once()
}

func TestRandomChangesAndKillsWithMongoDBAsTheSource(t *testing.T) {
	tier.In(t, tier.Full)
	s, m := newMongoSource(t, mongotest.Options{}), newModel(t, testenv.Seed(t), nil)
	s.insert("first", 1)
	s.insert("second", 1)
	s.once()

	m.runBriefly(s.pipeline, func() { s.step(m) })

	s.expectEqual()
	s.expectVerified()
}

func TestRandomChangesAndKillsWithFilesAsTheSource(t *testing.T) {
	tier.In(t, tier.Full)
	folder, drafts, m := t.TempDir(), t.TempDir(), newModel(t, testenv.Seed(t), nil)
	must(t, os.Mkdir(filepath.Join(folder, "orders"), 0o755))
	p := newPipelineOf(t, "file://"+folder, "files", newTarget(t, sqlite))

	rowsByFile := map[string][]row{}
	write := func(name string) {
		text := "id,note\n"
		rowsByFile[name] = nil
		for range 1 + m.IntN(5) {
			r := row{"id": fmt.Sprint(m.IntN(10)), "note": pick(m, "a b", "Größe", "it's")}
			rowsByFile[name], text = append(rowsByFile[name], r), text+r["id"]+","+r["note"]+"\n"
		}
		must(t, os.WriteFile(filepath.Join(drafts, name), []byte(text), 0o600))
		must(t, os.Rename(filepath.Join(drafts, name), filepath.Join(folder, "orders", name)))
	}
	write("first.csv")
	p.once()

	m.runBriefly(p, func() {
		name := fmt.Sprint(m.IntN(6), ".csv")
		if _, exists := rowsByFile[name]; exists && m.IntN(3) == 0 {
			delete(rowsByFile, name)
			must(t, os.Remove(filepath.Join(folder, "orders", name)))
		} else {
			write(name)
		}
	})

	var want []row
	for _, rows := range rowsByFile {
		want = append(want, rows...)
	}
	p.targets[0].expect(t, sourceTable{name: "orders", columns: []column{{name: "id", dataType: "int"}, {name: "note"}}}, want)
	p.expectVerified()
}
