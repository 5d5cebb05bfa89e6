package sink

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// tableReplica is what a task knows about one table. After an error of the connection it is kept, and the method that has failed can
// be called again. After any other error it is discarded, and made again from the stored state and the topic.
type tableReplica struct {
	*setup
	catalog      *catalog
	status       *reporter
	task         *table.Task
	waiting      waitingDecisions
	transactions *transactions // nil unless the task keeps transactions whole

	table      *storedTable
	writer     *tableWriter
	schema     *schemaChanger
	fullSchema *fullSchema
	loader     *loader

	reviewed *tablestream.Definition // the last one that reviewPast has passed
}

// open resumes or adopts the table that the catalog has found for a topic, or begins a new one.
func (t *tableReplica) open(ctx context.Context, origin connectapi.Origin, d *tablestream.Definition) error {
	topic := origin.Topic
	switch {
	case t.table.isOurs(topic):
		return t.resume(ctx, d.Name)
	case t.table.mayAttach():
		t.table.beginWayBack(topic, d.Name)
		return nil
	case t.table.exists:
		return t.adopt(ctx, topic, d)
	}

	former := t.table.state
	if t.table.begin(topic, d.Name); t.table.state.Mode == replica.Mirror {
		return nil
	}
	return t.findPredecessor(ctx, former, origin)
}

// resume goes on with a table that is ours.
func (t *tableReplica) resume(ctx context.Context, source replica.Name) error {
	if err := t.table.checkMode(); err != nil {
		return err
	}

	t.table.stored = t.table.state
	t.table.state.ChooseLayout(t.designer, source)

	t.table.warnOfLayout()
	t.table.warnOfGap()
	if t.table.stored.Originals.Members != nil {
		t.table.showLostValues()
	}
	if len(visibleLeftOut(&t.table.stored)) > 0 {
		t.table.warnOfLeftOut(t.table.name)
	}

	if err := t.table.useShape(); err != nil {
		return err
	}
	if err := t.loader.checkDirectLoad(ctx); err != nil {
		return err
	}
	return t.fullSchema.relax(ctx)
}
