package table

import (
	"context"
	"errors"
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/changeevent"
)

// maxIdleTables is how many tables without waiting changes a task remembers.
const maxIdleTables = 10_000

// targetWriter is the Writer that runs a Target.
type targetWriter struct {
	task    *Task
	target  Target
	options TargetOptions

	tables        map[string]*targetTable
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

	switch {
	case w.bufferedBytes >= w.options.BatchBytes:
		err = w.Flush(ctx, true)
	case c.Op == Truncate, table.buffer != nil && len(table.buffer.entries) >= w.options.BatchRows:
		err = w.flush(ctx, table)
	}
	if err != nil || w.task.IsStoppedAt(c.Record.Original) {
		return err
	}

	if c.Op == Truncate {
		return ofTable(table.name, w.truncate(ctx, table.name))
	}
	return ofTable(table.name, w.add(ctx, table, c))
}

// ofTable names the table in an error. It returns nil for nil.
func ofTable(name string, err error) error {
	if _, isNamed := errors.AsType[*Error](err); err == nil || isNamed {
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

	table := w.tables[name]
	if table == nil {
		table = &targetTable{name: name, layouts: map[layoutKey]*layout{}}
		w.forgetIdleTables()
		w.tables[name] = table
	}
	return table, nil
}

func (w *targetWriter) forgetIdleTables() {
	if len(w.tables) < maxIdleTables {
		return
	}
	for name, table := range w.tables {
		if table.buffer == nil {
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

func (w *targetWriter) commit(ctx context.Context, name string) error {
	if committer, isCommitter := w.target.(Committer); isCommitter {
		return committer.Commit(ctx, name)
	}
	return nil
}

func (w *targetWriter) add(ctx context.Context, table *targetTable, c *Change) (err error) {
	if c.Key.IsNull() && (c.Op == Update || c.Op == Delete) {
		return Reject(errors.New("the record changes or deletes a row, but has no key. " +
			"Give the source's table a primary key, or set message.key.columns in the source"))
	}
	if c.Op != Delete && c.Row.IsNull() {
		return Reject(errors.New("the value is JSON's null, so it has no columns"))
	}

	l, err := w.layoutOf(ctx, table, c)
	if err != nil || l == nil {
		return err
	}
	if w.values, err = l.appendValues(w.values[:0], c); err != nil {
		return Reject(err)
	}
	if l, err = w.check(table, l, c); err != nil {
		return err
	}

	if table.buffer == nil {
		table.buffer = &buffer{hold: w.task.NewHold(table.name), due: time.Now().Add(w.options.Linger)}
		w.task.FlushAt(table.buffer.due)
		if w.spare != nil && w.bufferedBytes == 0 { // so only one buffer has more memory than it needs
			table.buffer.entries, table.buffer.data, w.spare = w.spare.entries[:0], w.spare.data[:0], nil
		}
	}
	w.bufferedBytes += table.buffer.add(l, c)
	w.watchColumns(table.name, c)
	return nil
}

// check returns an error if the values of the present change can't be written. Otherwise it returns their layout without the
// columns that the source has left out.
func (w *targetWriter) check(table *targetTable, l *layout, c *Change) (*layout, error) {
	var unavailable []int
	for i, column := range l.columns {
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

// Flush writes the buffers that are due, or all.
func (w *targetWriter) Flush(ctx context.Context, all bool) error {
	defer func() {
		w.task.Meter.SetByTable(lagMetric, w.task.Lags())
		w.task.Meter.Set(bufferedMetric, float64(w.bufferedBytes))
	}()

	for _, table := range w.tables {
		if table.buffer != nil && !all && time.Now().Before(table.buffer.due) {
			w.task.FlushAt(table.buffer.due)
		} else if err := w.flush(ctx, table); err != nil {
			return err
		}
	}
	return nil
}

// flush writes the buffer of a table, if it has one.
func (w *targetWriter) flush(ctx context.Context, table *targetTable) error {
	const slowAfter = 3 * time.Second
	b := table.buffer
	if b == nil {
		return nil
	}
	defer w.task.Meter.IfSlow(slowAfter, func() string { return "the target to write table " + table.name })()

	err := w.applyAll(ctx, table.name, b)
	if err == nil {
		err = w.commit(ctx, table.name)
	}
	if err != nil {
		clear(table.layouts) // somebody may have altered or dropped the table
		if _, isCommitter := w.target.(Committer); isCommitter {
			b.applied = 0
		}
		if err := w.task.Abandon(b.hold, ofTable(table.name, err)); err != nil {
			return err
		}
	}

	b.hold.Release()
	w.bufferedBytes -= b.size
	table.buffer, w.spare = nil, b
	return nil
}

// applyAll applies the entries of a buffer that are not applied yet.
func (w *targetWriter) applyAll(ctx context.Context, table string, b *buffer) error {
	for b.applied < len(b.entries) {
		if err := w.applyUpTo(ctx, table, b, b.endOfRun()); err != nil {
			return err
		}
	}
	return nil
}

// applyUpTo applies the entries before end. If the target rejects them, it goes on with their halves in order (I2), until the
// entry at fault is alone.
func (w *targetWriter) applyUpTo(ctx context.Context, table string, b *buffer, end int) error {
	var err error
	for _, batch := range b.batches(table, end, w.task.IsStoppedAt) {
		if err = w.target.Apply(ctx, batch); err != nil {
			break
		}

		metric := rowsMetric
		if batch.Op == Delete {
			metric = deletesMetric
		}
		w.task.Meter.Add(table, metric, int64(len(batch.Rows)))
	}

	switch {
	case err == nil:
	case !IsRejection(err):
		return err
	case end == b.applied+1:
		w.task.Fail(b.recordAt(b.applied), ofTable(table, err))
	default:
		if err := w.applyUpTo(ctx, table, b, (b.applied+end)/2); err != nil {
			return err
		}
		return w.applyUpTo(ctx, table, b, end)
	}

	b.applied = end
	return nil
}

// Assigned lets partitions begin at their committed offsets.
func (w *targetWriter) Assigned(context.Context, connectapi.Offsets) (connectapi.Offsets, error) {
	return nil, nil
}

// Revoked drops the changes of partitions, since another task may already write later ones (I2).
func (w *targetWriter) Revoked(_ context.Context, partitions []connectapi.TopicPartition, _ bool) error {
	for _, table := range w.tables {
		if table.buffer != nil {
			table.buffer.drop(partitions)
		}
	}
	return nil
}

// Close closes the target. The changes that wait were not reported as durable.
func (w *targetWriter) Close(ctx context.Context) error {
	return w.target.Close(ctx)
}
