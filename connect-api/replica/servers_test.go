package replica_test

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"testing"
	"testing/synctest"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// revertingLake can go back to the moments around its last alteration, as if the task had been killed then.
type revertingLake struct {
	*committingMemory
	reverts map[string]func()
}

func (l *revertingLake) remember(moment string, name replica.Name) {
	table := l.tables[name]
	states, columns := maps.Clone(l.states), slices.Clone(table.columns)
	l.reverts[moment] = func() { l.states, table.columns = states, columns }
}

func (l *revertingLake) Write(ctx context.Context, s *replica.Step, batches []*replica.Batch) error {
	if bytes.Contains(s.State.Data, []byte(`"altering"`)) {
		l.remember("before the alteration is noted", s.Table.Name)
	}
	return l.committingMemory.Write(ctx, s, batches)
}

func (l *revertingLake) Alter(ctx context.Context, s *replica.Step) error {
	l.remember("after the alteration is noted", s.Table.Name)
	return l.committingMemory.Alter(ctx, s)
}

func TestTheNextRunDropsAColumnOfAMergedTableThatAKillHasLeft(t *testing.T) {
	for _, moment := range []string{"before the alteration is noted", "after the alteration is noted"} {
		t.Run(moment, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testKillWhileAColumnIsDropped(t, moment) })
		})
	}
}

func testKillWhileAColumnIsDropped(t *testing.T, moment string) {
	const topic = "shop.id.eu.a"
	lake, name := &revertingLake{committingMemory: newLake(), reverts: map[string]func(){}}, replica.Name{Table: topic}
	p := newPipeline(t, lake)
	runTo := func(barrier int64) {
		p.restart()
		p.send(topic, streamformat.Header{Kind: streamformat.Describe, Barrier: barrier, IsSettled: true}, nil)
		p.run()
		if got := p.statusOf(topic); got.Barrier != barrier || got.State != connectapi.TableStreaming {
			t.Fatalf("after barrier %d the status is %+v", barrier, got)
		}
	}

	p.config.Servers = []string{"eu", "us"}
	p.further = []tablestream.Column{{ID: "2", Name: "note", Schema: tablestream.Schema{Schema: connectapi.OptionalStringSchema}}}
	p.restart()
	p.beginLoad(topic, 1)
	p.mark(topic, 1, streamformat.RangeMark{Step: streamformat.StepEnd})
	p.run()

	p.further = nil
	p.send(topic, streamformat.Header{Kind: streamformat.Describe}, nil)
	p.run()
	p.restart()
	lake.reverts[moment]()

	runTo(1)
	if got := lake.tables[name].columns; !slices.Equal(got, []string{"id"}) {
		t.Errorf("the table has the columns %q", got)
	}

	revision := lake.states[name].Revision
	runTo(2)
	if got := lake.states[name].Revision; got != revision {
		t.Errorf("the run after that has taken %d commits", got-revision)
	}
}
