package pipelines

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

// newModel returns a model that logs its statements if the test fails.
func newModel(t *testing.T, seed uint64, db *database) *model {
	m := &model{Rand: rand.New(rand.NewPCG(seed, 0)), db: db}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the statements were:\n%s", strings.Join(m.story, "\n"))
		}
	})
	return m
}

// killFiftyTimes makes steps beside a running pipeline until its server and its plugins were killed that often. Then it brings
// the targets up to date.
func (m *model) killFiftyTimes(p *pipeline, step func()) {
	const wanted, stepsPerServerKill = 50, 24
	p.start()
	p.letWork(patience)

	for kills := 0; kills < wanted; {
		step()
		p.letWork(time.Duration(m.IntN(300)) * time.Millisecond)

		before := len(m.story)
		m.mayKill(p, stepsPerServerKill)
		kills += len(m.story) - before
	}
	p.once()
}
