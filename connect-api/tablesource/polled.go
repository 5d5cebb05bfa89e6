package tablesource

import (
	"context"
	"errors"
	"slices"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/polling"
)

// Each [Source] can be polled, and copied with penstock copy. These optional interfaces make that cheaper or more complete.

// CursorReader is a [Source] that can find the rows which have changed lately, by a column that a user names.
type CursorReader interface {
	// Highest returns the text of the column's highest value, or "" if it has none. The engine can step back from a decimal
	// number, and from a text that begins like 2006-01-02, 2006-01-02 15:04:05 or 2006-01-02T15:04:05.
	Highest(ctx context.Context, t Table, column string) (string, error)

	// ReadFrom is like Read for the rows whose column has at least some value.
	ReadFrom(ctx context.Context, t Table, column, lowest string, emit func(Row) error) error

	// IsIndexed reports whether these two can do without reading all rows.
	IsIndexed(ctx context.Context, t Table, column string) (bool, error)
}

// CursorProber is a [CursorReader] with which a round can notice that one high number hides the later writes.
type CursorProber interface {
	// HighestBelow is like Highest for the values below a number.
	HighestBelow(ctx context.Context, t Table, column, limit string) (string, error)
}

// WriteBlocker is a [Source] whose reads may block its writers. Plans then warn, and a rate limit only pauses between reads.
type WriteBlocker = polling.WriteBlocker

// Freezer is a [Source] that has snapshots, but no log. A copy with one reader then has all tables of the same moment.
type Freezer interface {
	// Freeze makes all later calls of the session see the tables as they are now.
	Freeze(ctx context.Context) error
}

// Querier is a [Source] with views and queries. They are only read when it is polled or copied.
type Querier interface {
	// Views is like Tables. Describe and Read take these names too.
	Views(ctx context.Context) ([]Name, error)

	// DefineQuery makes a name stand for a user's query in this session. The query must not be able to change anything.
	DefineQuery(name Name, text string)
}

// MisfitError is what Read returns if the schemas of some columns do not hold a value. Each of them then gets the next of its
// [Column.Wider] schemas.
type MisfitError = polling.MisfitError

type pollingConfig struct {
	Polling string `connect:"replica.polling,default=,group=Replica,importance=low" doc:"JSON object that makes the source poll its tables, or copy them once, without a change log. Pipelines set it."`
}

func (s *system) polled(namespace string) *polling.System {
	return &polling.System{
		Settings: s.settings,
		Connect: func(ctx context.Context, _ *cdc.Status) (polling.Session, error) {
			opened, err := s.connect(ctx)
			return &polledSession{opened}, err
		},
		Classify:        classify,
		Name:            s.name,
		Address:         s.name,
		Namespace:       namespace,
		SharesSnapshots: s.onlyPolls,
	}
}

// polledSession is the [polling.Session]. It needs no transactions, since Read checks the definition of its table.
type polledSession struct{ *session }

func (*polledSession) Begin(context.Context, ...sourcedb.Scan) error { return nil }
func (*polledSession) End() error                                    { return nil }
func (s *polledSession) Close()                                      { s.close() }

func (s *polledSession) BlocksWriters(ctx context.Context) string {
	if blocker, ok := s.source.(WriteBlocker); ok {
		return blocker.BlocksWriters(ctx)
	}
	return ""
}

func (s *polledSession) Freeze(ctx context.Context, shared string) (string, error) {
	if shared != "" {
		return shared, s.joinSnapshot(shared)
	}
	if err := s.freeze(ctx); err != nil || s.isFrozenInLog {
		return "", err
	}
	return s.shareSnapshot(), nil
}

func (s *polledSession) freeze(ctx context.Context) error {
	if freezer, ok := s.source.(Freezer); ok {
		return freezer.Freeze(ctx)
	}
	if _, hasLog := s.source.(Follower); !hasLog {
		return errors.New("the source has no snapshots, so it can't make a consistent copy")
	}
	s.isFrozenInLog = true
	_, err := s.log.BeginSnapshot(ctx)
	return err
}

func (s *polledSession) List(ctx context.Context) (objects []polling.Object, _ error) {
	var views []Name
	tables, err := s.source.Tables(ctx)
	if querier, ok := s.source.(Querier); ok && err == nil {
		views, err = querier.Views(ctx)
	}

	for i, name := range slices.Concat(tables, views) {
		objects = append(objects, polling.Object{ID: idOf(name), IsView: i >= len(tables)})
	}
	return objects, err
}

func (s *polledSession) Describe(_ context.Context, o polling.Object) (*polling.Table, error) {
	if querier, ok := s.source.(Querier); ok && o.SQL != "" {
		querier.DefineQuery(Name{Namespace: o.ID.Namespace, Table: o.ID.Name}, o.SQL)
	}
	d, err := s.describe(o.ID)
	if err == nil && len(o.Misfits) > 0 {
		d, err = newDefinition(s.settings, d.widened(o.Misfits))
	}
	if err != nil {
		return nil, err
	}

	whole := polledScan{scan{d, s.session, s.session}, o}
	t := &polling.Table{Encoding: d.encoding, Key: d.Key, Size: tablescan.Size{Rows: d.EstimatedRows, Bytes: -1}}
	t.RangeScan = sourcedb.RangeScan{Scan: whole, Order: d.shape, Rows: rangeRows}
	if reader, ok := s.source.(CursorReader); ok {
		t.Scan = cursorScan{whole, reader}
	}
	return t, nil
}

func (t Table) widened(misfits map[string]int) Table {
	t.Columns = slices.Clone(t.Columns)
	for i, c := range t.Columns {
		if steps := min(misfits[c.Name], len(c.Wider)); steps > 0 {
			t.Columns[i].Schema = c.Wider[steps-1]
		}
	}
	return t
}

type polledScan struct {
	scan
	object polling.Object
}

func (s polledScan) Read(ctx context.Context, c sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	err := s.scan.Read(ctx, c, emit)
	if misfit, ok := errors.AsType[*MisfitError](err); ok {
		return misfit.ForRanges(s.object)
	}
	return err
}

// cursorScan is the [polling.CursorScan].
type cursorScan struct {
	polledScan
	cursors CursorReader
}

func (s cursorScan) Highest(ctx context.Context, column string) (string, error) {
	return s.cursors.Highest(ctx, s.definition.Table, column)
}

// HighestBelow finds no value if the source can't look for one.
func (s cursorScan) HighestBelow(ctx context.Context, column, limit string) (string, error) {
	if prober, ok := s.cursors.(CursorProber); ok {
		return prober.HighestBelow(ctx, s.definition.Table, column, limit)
	}
	return "", nil
}

func (s cursorScan) IsIndexed(ctx context.Context, column string) (bool, error) {
	return s.cursors.IsIndexed(ctx, s.definition.Table, column)
}

func (s cursorScan) ReadFrom(ctx context.Context, column, lowest string, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	return s.encodeAll(ctx, emit, func(each func(Row) error) error {
		return s.cursors.ReadFrom(ctx, s.definition.Table, column, lowest, each)
	})
}
