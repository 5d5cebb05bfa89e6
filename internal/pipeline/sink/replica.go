package sink

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/contract"
)

// replica is what a task knows about one table. After an error that is not one of the connection it is discarded, and made
// again from the stored state and the topic. After the others, each method can be called again.
type replica struct {
	*parts
	table      *storedTable
	writer     *tableWriter
	schema     *schemaChanger
	fullSchema *fullSchema
	loader     *loader
}

func newReplica(stored *storedTable) *replica {
	p := stored.parts
	t := &replica{parts: p, table: stored}
	t.writer = &tableWriter{parts: p, table: stored}
	t.schema = &schemaChanger{parts: p, table: stored, writer: t.writer}
	t.fullSchema = &fullSchema{parts: p, table: stored, writer: t.writer}
	t.loader = &loader{parts: p, table: stored, writer: t.writer, schema: t.schema}
	return t
}

// openReplica returns the replica for a topic whose next record has an origin and a definition.
func openReplica(ctx context.Context, p *parts, of *topic, origin connectapi.Origin, d *tablestream.Definition) (*replica, error) {
	stored, err := p.catalog.find(ctx, origin.Topic, d)
	if err != nil {
		return nil, err
	}

	stored.topic = of
	t := newReplica(stored)
	return t, t.open(ctx, origin, d)
}

// open resumes or adopts the table that the catalog has found for a topic, or begins a new one.
func (t *replica) open(ctx context.Context, origin connectapi.Origin, d *tablestream.Definition) error {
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
	if t.table.begin(topic, d.Name); t.table.state.Mode == contract.Mirror {
		return nil
	}
	return t.findPredecessor(ctx, former, origin)
}

// resume goes on with a table that is ours.
func (t *replica) resume(ctx context.Context, source contract.Name) error {
	if err := t.table.checkMode(); err != nil {
		return err
	}
	t.table.state.MigrateGap()
	t.table.stored = t.table.state
	t.table.state.ChooseLayout(t.designer, source)
	t.table.warnOfLayout()
	t.table.warnOfGap()
	if err := t.table.useShape(); err != nil {
		return err
	}
	return t.fullSchema.relax(ctx)
}
