package replica_test

import (
	"context"
	"maps"
	"slices"
	"testing"
	"testing/synctest"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// revertingLake can go back to the moment before its last alteration, as if the task had been killed then.
type revertingLake struct {
	*committingMemory
	revert func()
}

func (l *revertingLake) Alter(ctx context.Context, s *replica.Step) error {
	table := l.tables[s.Table.Name]
	states, columns := maps.Clone(l.states), slices.Clone(table.columns)
	l.revert = func() { l.states, table.columns = states, columns }
	return l.committingMemory.Alter(ctx, s)
}

func TestTheNextRunDropsAColumnOfAMergedTableThatAKillHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const topic = "shop.id.eu.a"
		lake := &revertingLake{committingMemory: newLake()}
		p := newPipeline(t, lake)
		p.config.Servers = []string{"eu", "us"}
		p.further = []tablestream.Column{{ID: "2", Name: "note", Schema: tablestream.Schema{Schema: connectapi.OptionalStringSchema}}}
		p.restart()
		p.beginLoad(topic, 1)
		p.mark(topic, 1, tablestream.RangeMark{Step: tablestream.StepEnd})
		p.run()

		p.further = nil
		p.send(topic, tablestream.Header{Kind: tablestream.Describe}, nil)
		p.run()
		p.restart()
		lake.revert()

		p.send(topic, tablestream.Header{Kind: tablestream.Describe, Barrier: 1, IsSettled: true}, nil)
		p.run()

		columns, status := lake.tables[replica.Name{Table: topic}].columns, p.statusOf(topic)
		if !slices.Equal(columns, []string{"id"}) || status.Barrier != 1 || status.State != connectapi.TableStreaming {
			t.Errorf("the table has the columns %q, and the status %+v", columns, status)
		}
	})
}
