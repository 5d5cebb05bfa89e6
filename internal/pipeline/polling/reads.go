package polling

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

type emitFunc = func(*sourcedb.Table, *sourcedb.Row) error

// reader reads a table in short transactions, which give way to ALTER TABLE.
type reader struct {
	session Session
	table   *Table
	pace    tableread.Throttle
}

func newReader(session Session, t *Table, rowsPerSecond int) *reader {
	return &reader{session, t, tableread.NewThrottle(rowsPerSecond, time.Now())}
}

func (r *reader) inTransaction(ctx context.Context, read func(context.Context) error) error {
	if err := r.session.Begin(ctx, r.table.Scan); err != nil {
		return err
	}

	watcher, _ := r.table.Scan.(sourcedb.LockWatcher)
	err := tableread.Yielding(ctx, watcher, func(ctx context.Context, hasLock func()) error {
		hasLock()
		return read(ctx)
	})
	if err != nil {
		return err
	}
	return r.session.End()
}

// readPaced runs a read in a transaction, at the limited rate. If the transaction blocks writers, the pauses follow it.
func (r *reader) readPaced(ctx context.Context, emit emitFunc, read func(context.Context, emitFunc) error) error {
	pausesAfterwards, unpaced := r.pace.RowsPerSecond > 0 && blockingOf(ctx, r.session) != "", 0
	err := r.inTransaction(ctx, func(ctx context.Context) error {
		return read(ctx, func(t *sourcedb.Table, row *sourcedb.Row) error {
			if pausesAfterwards {
				unpaced++
			} else {
				r.pace.Wait(ctx)
			}
			return emit(t, row)
		})
	})

	for range unpaced {
		r.pace.Wait(ctx)
	}
	return err
}

// readAll reads one range after another.
func (r *reader) readAll(ctx context.Context, emit emitFunc) (err error) {
	rows := min(r.table.Rows, cmp.Or(r.pace.RowsPerSecond, r.table.Rows))
	bounds := tableread.BoundFinder{Scan: r.table.Scan, ChunkRows: rows, HasIntegerKey: r.table.HasIntegerKey}

	for c := (sourcedb.Chunk{}); ; c.After = c.Last {
		if c.Last, err = bounds.Next(c.After); err != nil {
			return err
		}
		err := r.readPaced(ctx, emit, func(ctx context.Context, emit emitFunc) error { return r.table.Scan.Read(ctx, c, emit) })
		if err != nil || c.Last == nil {
			return err
		}
	}
}

// cursorMark is how far a cursor had got before a read. It is zero if the table has no cursor, or no value in it.
type cursorMark struct {
	Column string  `json:"column"`
	Value  string  `json:"value"`
	Probes []probe `json:"probes,omitempty"`
}

// continues reports whether two marks are of the same cursor.
func (m cursorMark) continues(last cursorMark) bool { return m.Column != "" && m.Column == last.Column }

// mark must precede the read. The highest value among the rows could be newer than a change in a range that was read earlier.
func (r *reader) mark(ctx context.Context, c *cursorColumn) (m cursorMark, err error) {
	if c == nil {
		return m, nil
	}
	err = r.inTransaction(ctx, func(ctx context.Context) (err error) {
		if m.Value, err = c.scan.Highest(ctx, c.name); err == nil && m.Value != "" {
			m.Column = c.name
			m.Probes, err = c.takeProbes(ctx, m.Value)
		}
		return err
	})
	return m, err
}

// checkProbes reports whether no probe of a mark has risen. It must follow the next mark, so that no write falls between them.
func (r *reader) checkProbes(ctx context.Context, c *cursorColumn, m cursorMark) (bool, error) {
	if len(m.Probes) == 0 {
		return true, nil
	}

	var hasRisen bool
	err := r.inTransaction(ctx, func(ctx context.Context) (err error) {
		hasRisen, err = c.hasRisen(ctx, m.Probes)
		return err
	})
	return !hasRisen, err
}

// readFrom reads the rows whose cursor has at least some value.
func (r *reader) readFrom(ctx context.Context, c *cursorColumn, lowest string, emit emitFunc) error {
	return r.readPaced(ctx, emit, func(ctx context.Context, emit emitFunc) error { return c.scan.ReadFrom(ctx, c.name, lowest, emit) })
}

// PrepareRead implements [sourcedb.TableReader]. The function reads the whole table, and the engine picks the rows that it needs.
func (t *task) PrepareRead(r sourcedb.TableRead) (sourcedb.ReadFunc, error) {
	p := t.catalog.tables[r.Table]
	if p == nil {
		return nil, tablescan.ErrChanged
	}
	p.needsComparison = true // verify waits for a round before it reports a row, and that round has to find deletes too

	o, shape := p.Object, p.shape
	o.NeedsOriginals = r.NeedsOriginals
	return func(ctx context.Context, emit emitFunc) error {
		session, err := t.System.Connect(ctx, cdc.NewUnreportedStatus())
		if err != nil {
			return err
		}
		defer session.Close()

		opened, err := describeAs(ctx, session, o, shape)
		if err != nil {
			return err
		}
		opened.Rows = min(opened.Rows, r.ChunkRows)
		if err = newReader(session, opened, 0).readAll(ctx, emit); errors.Is(err, tableread.ErrYielded) {
			return tablescan.ErrChanged
		}
		return err
	}, nil
}
