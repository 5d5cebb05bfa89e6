package logsink

import (
	"context"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

// pending is the changes for the next commit of a table. It is a table.Transaction.
type pending struct {
	logtables.Changes
	topics *topics
	name   string
	shape  *logtables.Contents // whose columns the rows have
}

// Begin implements table.Encoder. It expects as many changes as the last commit had, unless another table has taken that guess.
func (t *topics) Begin(name string) table.Transaction {
	shape := t.table(name).Shape()
	if shape == nil {
		return nil
	}

	p := &pending{topics: t, name: name, shape: shape}
	p.Grow(int(t.lastCount.Swap(0)))
	return p
}

// Prepare implements table.Transaction.
func (p *pending) Prepare(b *table.Batch) func([]connectapi.Value) error {
	c, err := p.converterOf(b)
	if err != nil {
		return nil
	}

	var row rows.Row
	return func(values []connectapi.Value) (err error) {
		if row, err = c.appendRow(row[:0], values); err == nil {
			c.add(row)
		}
		return err
	}
}

// Commit implements table.Transaction.
func (p *pending) Commit(ctx context.Context) error {
	if p.Len() == 0 {
		return nil
	}

	p.topics.lastCount.Store(int64(p.Len() + p.Len()/16))
	return p.topics.table(p.name).Change(ctx, func(e *logtables.Edit) error {
		if !e.Exists() || !e.Columns.Equal(p.shape.Columns) || !slices.Equal(e.Key, p.shape.Key) {
			return errChanged
		}
		return e.Apply(ctx, &e.Contents, &p.Changes)
	})
}

// Apply converts a batch, and keeps it for the commit.
func (t *topics) Apply(ctx context.Context, b *table.Batch) error {
	p := t.pending[b.Table]
	if p == nil {
		v, err := t.table(b.Table).Load(ctx)
		if err != nil {
			return err
		}
		p = &pending{topics: t, name: b.Table, shape: &v.Contents}
		t.pending[b.Table] = p
	}

	err := p.addBatch(b)
	if err != nil && !table.IsRejection(err) {
		delete(t.pending, b.Table)
	}
	return err
}

// Commit implements table.Committer.
func (t *topics) Commit(ctx context.Context, name string) error {
	p := t.pending[name]
	if delete(t.pending, name); p == nil {
		return nil
	}
	return p.Commit(ctx)
}

// addBatch converts all rows before it adds the first, since a rejected batch must leave nothing.
func (p *pending) addBatch(b *table.Batch) error {
	c, err := p.converterOf(b)
	if err != nil {
		return err
	}

	var all rows.Row
	ends := make([]int, len(b.Rows))
	for n, values := range b.Rows {
		if all, err = c.appendRow(all, values); err != nil {
			return table.Reject(err)
		}
		ends[n] = len(all)
	}

	p.Grow(len(ends))
	start := 0
	for _, end := range ends {
		c.add(all[start:end])
		start = end
	}
	return nil
}

// converter makes changes of the rows of a batch.
type converter struct {
	*pending
	op      table.Op
	sources []source // by column
	isGiven []bool   // by column; nil unless an upsert lacks some

	keyIndexes []int
	key        rows.Row
}

// source is where a column gets its values from.
type source struct {
	index   int             // in the rows of a batch
	convert rows.AppendFunc // nil: the batch lacks the column
}

func (p *pending) converterOf(b *table.Batch) (_ *converter, err error) {
	columns := p.shape.Columns
	c := &converter{
		pending:    p,
		op:         b.Op,
		sources:    make([]source, len(columns)),
		isGiven:    make([]bool, len(columns)),
		keyIndexes: p.shape.KeyIndexes(),
	}

	for index, column := range b.Columns {
		i := columns.Index(column.Name)
		if i < 0 {
			return nil, errChanged
		}
		if c.sources[i].convert, err = converterFor(columns[i], column.Type); err != nil {
			return nil, table.Reject(err)
		}
		c.sources[i].index, c.isGiven[i] = index, true
	}

	if b.Op != table.Upsert || len(b.Columns) == len(columns) {
		c.isGiven = nil
	}
	return c, nil
}

func (c *converter) appendRow(dst rows.Row, values []connectapi.Value) (_ rows.Row, err error) {
	for i, s := range c.sources {
		switch {
		case s.convert != nil && !values[s.index].IsNull():
			if dst, err = s.convert(dst, values[s.index]); err != nil {
				return nil, err
			}
		case c.shape.Columns[i].Required && c.op != table.Delete:
			return nil, fmt.Errorf("column %s is required, but the record has no value for it", c.shape.Columns[i].Name)
		default:
			dst = dst.Append(nil)
		}
	}
	return dst, nil
}

func (c *converter) add(row rows.Row) {
	switch c.key = logtables.AppendKey(c.key[:0], row, c.keyIndexes); {
	case c.keyIndexes == nil:
		c.Append(row)
	case c.op == table.Delete:
		c.Delete(c.key)
	default:
		c.Upsert(c.key, row, c.isGiven)
	}
}
