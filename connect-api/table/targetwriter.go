package table

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/changeevent"
)

// maxIdleTables is how many tables without waiting changes a task remembers.
const maxIdleTables = 10_000

// targetWriter is the Writer that runs a Target.
type targetWriter struct {
	task    *Task
	target  Target
	encoder Encoder // the target, or nil
	options TargetOptions

	background context.Context // of flushes; it ends with Close
	cancel     context.CancelFunc
	flushing   *flush // may be nil

	tables        map[string]*targetTable
	last          *targetTable // that of the change before; may be nil
	bufferedBytes int
	spare         *buffer // the last that was written, whose memory is used again
	columns       changeevent.ColumnWatcher
	values        []connectapi.Value // of the present change
}

// targetTable is what a task knows about a table.
type targetTable struct {
	name    string
	layouts map[layoutKey]*layout
	buffer  *buffer // nil: nothing waits

	hasExisted bool // while this task has run
}

// Write adds a change to the buffer of its table.
func (w *targetWriter) Write(ctx context.Context, c *Change) error {
	if c.Op == None || c.Form == Tombstone && c.Key.IsNull() {
		return nil
	}
	table, err := w.tableOf(c)
	if err != nil {
		return Reject(err)
	}

	if err := w.makeRoom(ctx, table, c); err != nil {
		return err
	}

	l := table.layouts[keyOfLayout(c)]
	if l == nil || c.Op == Truncate { // these use the target
		if err := w.endFlush(ctx); err != nil {
			return err
		}
	}

	switch {
	case w.task.IsStoppedAt(c.Record.Original):
		return nil
	case c.Op == Truncate:
		return ofTable(table.name, w.truncate(ctx, table.name))
	}
	return ofTable(table.name, w.add(ctx, table, l, c))
}

// makeRoom begins the flushes that must precede a change.
func (w *targetWriter) makeRoom(ctx context.Context, table *targetTable, c *Change) error {
	if w.bufferedBytes >= w.options.BatchBytes {
		for _, table := range w.tables {
			if err := w.beginFlush(ctx, table); err != nil {
				return err
			}
		}
	}

	if c.Op == Truncate || table.buffer != nil && len(table.buffer.entries) >= w.options.BatchRows {
		return w.beginFlush(ctx, table)
	}
	return nil
}

// ofTable names the table in an error. It returns nil for nil.
func ofTable(name string, err error) error {
	if err == nil {
		return nil
	}
	if _, isNamed := errors.AsType[*Error](err); isNamed {
		return err
	}
	return &Error{Table: name, Err: err}
}

func (w *targetWriter) tableOf(c *Change) (_ *targetTable, err error) {
	name := c.Record.Topic
	if w.options.TableOf != nil {
		if name, err = w.options.TableOf(c); err != nil {
			return nil, err
		}
	}

	if w.last != nil && w.last.name == name {
		return w.last, nil
	}

	table := w.tables[name]
	if table == nil {
		table = &targetTable{name: name, layouts: map[layoutKey]*layout{}}
		w.forgetIdleTables()
		w.tables[name] = table
	}
	w.last = table
	return table, nil
}

func (w *targetWriter) forgetIdleTables() {
	if len(w.tables) < maxIdleTables {
		return
	}
	for name, table := range w.tables {
		if table.buffer == nil && (w.flushing == nil || w.flushing.table != table) {
			delete(w.tables, name)
		}
	}
}

func (w *targetWriter) truncate(ctx context.Context, name string) error {
	if existing, err := w.target.Describe(ctx, name); err != nil || existing == nil {
		return err
	}
	if err := w.target.Truncate(ctx, name); err != nil {
		return err
	}
	return w.commit(ctx, name)
}

// add adds a change. Its layout is nil if that is not known yet.
func (w *targetWriter) add(ctx context.Context, table *targetTable, l *layout, c *Change) (err error) {
	if c.Key.IsNull() && (c.Op == Update || c.Op == Delete) {
		return Reject(errors.New("the record changes or deletes a row, but has no key. " +
			"Give the source's table a primary key, or set message.key.columns in the source"))
	}
	if c.Op != Delete && c.Row.IsNull() {
		return Reject(errors.New("the value is JSON's null, so it has no columns"))
	}

	if l == nil {
		if table.buffer != nil { // the table may get other columns than those that the transaction knows
			table.buffer.encoded = nil
		}
		if l, err = w.layoutOf(ctx, table, c); err != nil || l == nil {
			return err
		}
	}
	if w.values, err = l.appendValues(w.values[:0], c); err != nil {
		return Reject(err)
	}
	if l, err = w.check(table, l, c); err != nil {
		return err
	}

	if table.buffer == nil {
		table.buffer = w.newBuffer(table.name)
	}
	b := table.buffer
	if !b.encoded.prepare(l) {
		b.encoded = nil
	} else if err := b.encoded.encode(w.values); err != nil {
		return Reject(err)
	}

	w.bufferedBytes += b.add(l, c)
	w.watchColumns(table.name, c)
	return nil
}

func (w *targetWriter) newBuffer(table string) *buffer {
	b := &buffer{hold: w.task.NewHold(table), due: time.Now().Add(w.options.Linger), encoded: w.beginEncoding(table)}
	w.task.FlushAt(b.due)

	if w.spare != nil && w.bufferedBytes == 0 { // so only one buffer has more memory than it needs
		b.entries, b.data, w.spare = w.spare.entries[:0], w.spare.data[:0], nil
	} else if w.flushing != nil && w.bufferedBytes == 0 {
		full := w.flushing.buffer
		b.entries, b.data = make([]entry, 0, len(full.entries)), make([]byte, 0, len(full.data))
	}
	return b
}

// check returns an error if the values of the present change can't be written. Otherwise it returns their layout without the
// columns that the source has left out.
func (w *targetWriter) check(table *targetTable, l *layout, c *Change) (*layout, error) {
	var unavailable []int
	for i := range l.columns {
		column := &l.columns[i]
		switch v := w.values[column.index]; {
		case i < l.keyColumns && v.IsNull():
			return nil, Reject(fmt.Errorf("the key field %q is null", column.field))
		case i >= l.keyColumns && w.task.Reader.IsUnavailable(c, column.field, v):
			unavailable = append(unavailable, i)
		case column.isLimited && w.options.Limits.AreExceededBy(column.Type, v):
			err := fmt.Errorf("column %s can't hold the value", column.Name)
			return nil, &UnfitError{Table: table.name, Column: column.field, Limits: w.options.Limits, Err: err}
		}
	}

	if unavailable == nil {
		return l, nil
	}
	if c.Op == Insert { // as when an update has changed the key
		w.task.Status.Set(connectapi.Condition{
			Code:     CodeUnavailable,
			Subject:  connectapi.Subject{Topic: c.Record.Original.Topic, Table: table.name},
			Severity: connectapi.SeverityDataLoss,
			Message: fmt.Sprintf("table %s has new rows without values that the source has left out. Have the database log whole "+
				"rows (MySQL: binlog_row_image=FULL; PostgreSQL: REPLICA IDENTITY FULL), and resync the table", table.name),
			Remedy: connectapi.Remedy{Action: connectapi.ActionResync},
		})
	}
	return l.without(unavailable), nil
}

// watchColumns reports a condition if a column of the source may have taken over the name of another.
func (w *targetWriter) watchColumns(table string, c *Change) {
	if !c.HasSourceColumns() {
		return
	}

	row := changeevent.Row{Target: table, Schema: c.Row.Schema(), Key: c.Key.Schema(), Envelope: c.Envelope}
	if doubts := w.columns.Watch(c.Record.Original, row); len(doubts) > 0 {
		w.task.Status.Set(OlderRows(table, c.Record.Original.Topic, doubts...))
	}
}

// Assigned lets partitions begin at their committed offsets.
func (w *targetWriter) Assigned(context.Context, connectapi.Offsets) (connectapi.Offsets, error) {
	return nil, nil
}

// Revoked drops the changes of partitions, since another task may already write later ones (I2).
func (w *targetWriter) Revoked(ctx context.Context, partitions []connectapi.TopicPartition, _ bool) error {
	if err := w.flushing.wait(ctx); err != nil {
		return err
	}

	isRevoked := func(o connectapi.Origin) bool { return slices.Contains(partitions, o.TopicPartition()) }
	if w.flushing != nil {
		w.flushing.buffer.drop(isRevoked)
	}
	for _, table := range w.tables {
		if table.buffer != nil {
			table.buffer.drop(isRevoked)
		}
	}
	return nil
}

// Close closes the target. The changes that wait were not reported as durable.
func (w *targetWriter) Close(ctx context.Context) error {
	w.cancel()
	if err := w.flushing.wait(ctx); err != nil {
		return err
	}
	return w.target.Close(ctx)
}
