package cdc

import (
	"context"
	"encoding/json"
	"errors"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

// A source that can load tables in ranges, beside its stream, sets [Options.ReadsRanges], declares
// [connectapi.Capabilities.LoadsRanges], and returns [Settings.NewSession] from its OpenScanner. If its task is not the driver
// itself, it also passes on [Driver.Ack]. Its snapshots then only define tables, and their Plan is never called.

// OpenRanges opens a session, which stops its work when ctx ends. The session may run in any process, so it has no task. What it
// reports to the status reaches that of the task.
type OpenRanges func(ctx context.Context, status *Status) (RangeSession, error)

// RangeSession reads ranges of tables over a connection of its own. After an error it is closed without further use.
//
// Its errors mean this:
//
//	tablescan.ErrChanged  a table is gone, or does not have the definition that the stream has
//	*WaitError            it would have to wait for a lock or a transaction. It should not do so for more than a few seconds
//	*RangeError           the table can't be read, with details
//
// After any other error the range is read again if Classify says Transient or Unclear. Outdated counts as ErrChanged, and Fatal
// fails the table.
type RangeSession interface {
	// Open returns the scan of a table. It proves that the server shows all transactions up to the table's Place.
	Open(ctx context.Context, t RangeTable) (RangeScan, error)

	// Begin begins the transaction for one range. The transaction keeps the table from being altered, and Begin checks that it still
	// has the definition of the scan. It returns a place at or after all transactions that the reads will see, and after each
	// change of the definition so far. The stream must be able to reach that place without further writes to the database.
	Begin(ctx context.Context, s RangeScan) (Place, error)

	// BeginExact is like Begin for tables without a key. The reads see exactly the transactions before the place that it returns.
	BeginExact(ctx context.Context, scans []RangeScan) (Place, error)

	// End ends the transaction.
	End() error

	Classify(err error) Failure
	Close()
}

// RangeTable describes a source table as the stream has it.
type RangeTable struct {
	Version                 // without a Table. Of its columns, the IDs and the names are set
	Place   Place           // of the stream, when the table was described
	Details json.RawMessage // from [RangeStream.DescribeRanges], or nil

	// IsJoined is true if the table is the root of joined documents. The other tables of those must be read no earlier than it.
	IsJoined bool
}

// RangeScan reads a table in a [RangeSession].
type RangeScan struct {
	// Scan is ordered by the Key of the table's version, so that a row which keeps that key stays in its range. NextBound is called
	// outside a transaction, and Read within one. Read must release the table when its ctx ends, even while emit is waiting. The
	// scan may be a [LockWatcher].
	Scan Scan

	Order         string // describes the columns that bounds refer to
	Rows          int    // should make about ChunkBytes. No range is given more
	HasIntegerKey bool   // see [TablePlan]
}

// RangeError is the error of a table that can't be read.
type RangeError struct {
	Err       error
	Statement string // that a user can run to fix it, such as a GRANT; may be empty
	Detail    []byte // for [RangeStream.NoteRangeError]; may be nil
}

func (e *RangeError) Error() string { return e.Err.Error() }
func (e *RangeError) Unwrap() error { return e.Err }

// RangeStream is a [Stream] whose readers need more than the version of a table, or whose places can't simply be compared.
type RangeStream interface {
	// DescribeRanges returns what a [RangeSession] needs to know about a table besides its version. It must have no secrets.
	// After [ErrNotReady] the table's load waits, and the call is repeated.
	DescribeRanges(id TableID, number uint32) (json.RawMessage, error)

	// HasPassed reports whether the stream has passed a place in its own log. It must not wait. By default the place is compared
	// with that of the [Placer].
	HasPassed(p Place) bool

	// NoteRangeError gets the Detail of a [RangeError]. It reports whether it has dealt with the error, as by giving the table
	// another definition. Otherwise the table fails.
	NoteRangeError(detail []byte) (isHandled bool)
}

// ErrNotReady is returned by a source that is still preparing a table for its load.
var ErrNotReady = source.ErrNotReady

// These are errors of a [RangeSession].
var (
	// ErrOtherLog makes the reader connect again.
	ErrOtherLog = tableread.ErrOtherLog

	// ErrOtherOrder is returned when the key of a table has other columns than at the start of its load. The load begins again.
	ErrOtherOrder = tableread.ErrOtherOrder
)

// Covers reports whether p is in the same log as another place, and not before it.
func (p Place) Covers(other Place) bool {
	return p.Log == other.Log && (p.File > other.File || p.File == other.File && p.Offset >= other.Offset)
}

// ColumnScan is the [Scan] of a [RangeScan] that can decode rows straight into vectors. That is several times faster for the
// targets that take them.
type ColumnScan interface {
	// Table describes the rows of the scan.
	Table() *Table

	// ReadColumns is like Read. For each row it appends the values to the vectors of out, and calls its EndRow. Only if that
	// reports false does it encode the row, and call emit.
	ReadColumns(ctx context.Context, c Chunk, out *ColumnOutput, emit func(*Table, *Row) error) error
}

// NativeScan is the [Scan] of a [RangeScan] that can read rows in its database's own format. sources has the index in a [Row] for each
// of the format's types.
type NativeScan interface {
	// Table describes the rows of the scan.
	Table() *Table

	// CheckNative returns an error, which says why, unless a target with the format stores each value as it would store it from
	// an encoded row with its original.
	CheckNative(f tablestream.NativeFormat, sources []int) error

	// ReadNative is like Read, but calls emit with rows in the format. They are valid during the call.
	ReadNative(ctx context.Context, c Chunk, f tablestream.NativeFormat, sources []int, emit func(row []byte) error) error
}

// ColumnOutput takes the rows of a [ColumnScan]. Its field Vectors has a vector for each value of a [Row], or nil for a column that
// no target gets. Its method EndRow ends a row, and reports whether the output has taken it. The argument of EndRow says that each
// vector has taken its value.
type ColumnOutput = tableread.ColumnOutput

// NewSession returns the session for [connectapi.Source.OpenScanner], in which a worker reads ranges and previews documents.
// openJoin is nil unless the database is a [Joiner].
func (s *Settings) NewSession(openRanges OpenRanges, openJoin OpenJoin) connectapi.Scanner {
	return tableread.NewRangeReader(s.forEngine(), rangeSource{openRanges, NewUnreportedStatus()}, openJoin.forEngine())
}

// rangeSource is the [tableread.RangeSource].
type rangeSource struct {
	open   OpenRanges
	status *Status
}

func (s rangeSource) Open(ctx context.Context) (tableread.RangeSession, error) {
	session, err := s.open(ctx, s.status)
	return rangeSession{session, ctx}, err
}

func (s rangeSource) Notes() tableread.RangeNotes {
	return tableread.RangeNotes{Conditions: s.status.Conditions(), Counters: s.status.copyCounters()}
}

// rangeSession is the [tableread.RangeSession].
type rangeSession struct {
	RangeSession
	ctx context.Context // with which it was opened
}

func (s rangeSession) Open(ctx context.Context, spec *tableread.RangeSpec, members []*tableread.Member) (*tableread.OpenTables, error) {
	var scans []RangeScan
	for _, m := range members {
		scan, err := s.RangeSession.Open(ctx, rangeTableOf(spec, m))
		if narrower, canNarrow := scan.Scan.(Narrower); canNarrow && err == nil && m.Projection != nil {
			if condition := m.Projection.Prefilter(&m.Table, narrower.Dialect()); condition != "" {
				err = narrower.Narrow(condition)
			}
		}
		if err == nil && m.HasBounds() {
			err = confine(scan.Scan, m)
		}
		if err != nil {
			return nil, err
		}
		scans = append(scans, scan)
	}

	begin := func(ctx context.Context, r *load.ReadRequest) (load.Place, error) {
		place, err := s.begin(ctx, r, scans)
		return load.Place(place), err
	}
	return &tableread.OpenTables{Scans: convertAll(scans, RangeScan.forEngine), Begin: begin}, nil
}

func rangeTableOf(spec *tableread.RangeSpec, m *tableread.Member) RangeTable {
	v := source.Version{TableRef: source.TableRef{Name: m.Name, Number: m.Number}, Columns: m.Columns, Key: m.Key, Note: m.Note}
	return RangeTable{Version: versionOf(v), Place: Place(spec.Place), Details: m.Details, IsJoined: spec.Joined != nil}
}

func (s rangeSession) begin(ctx context.Context, r *load.ReadRequest, scans []RangeScan) (Place, error) {
	switch importer, canImport := s.RangeSession.(SnapshotImporter); {
	case r.Range.Member == load.AllMembers:
		return s.BeginExact(ctx, scans)
	case r.Snapshot.Name == "":
		return s.Begin(ctx, scans[0])
	case canImport:
		return Place(r.Snapshot.Place), importer.BeginIn(ctx, r.Snapshot.Name, scans[0])
	}
	return Place{}, ErrSnapshotLost
}

func (s RangeScan) forEngine() tableread.RangeScan {
	scan := tableread.RangeScan{Scan: engineScan{s.Scan}, Order: s.Order, Rows: s.Rows, HasIntegerKey: s.HasIntegerKey}
	scan.Watcher, _ = s.Scan.(LockWatcher)
	scan.Heap, _ = s.Scan.(HeapScan)
	if inColumns, ok := s.Scan.(ColumnScan); ok {
		scan.Columns = columnScan{inColumns}
	}
	if native, ok := s.Scan.(NativeScan); ok {
		scan.Native = nativeScan{native}
	}
	return scan
}

func (s rangeSession) FailureOf(err error) *load.Failure {
	if failed, ok := errors.AsType[*RangeError](err); ok {
		f := load.Fail(load.SourceFailed, err)
		f.Statement, f.Detail = failed.Statement, failed.Detail
		return f
	}

	switch class := s.Classify(err); {
	case class == Outdated:
		return load.Fail(load.SourceChanged, err)
	case class != Fatal, errors.Is(err, ErrOtherLog), s.ctx.Err() != nil:
		return load.Fail(load.SourceAway, err)
	}
	return load.Fail(load.SourceFailed, err)
}

type columnScan struct{ ColumnScan }

func (s columnScan) Layout() *tableread.Layout { return &s.Table().layout }

func (s columnScan) ReadColumns(ctx context.Context, c tableread.Chunk, out *ColumnOutput, emit tableread.Emit) error {
	return s.ColumnScan.ReadColumns(ctx, chunkOf(c), out, emitTo(emit))
}

type nativeScan struct{ NativeScan }

func (s nativeScan) Layout() *tableread.Layout { return &s.Table().layout }

func (s nativeScan) ReadNative(ctx context.Context, c tableread.Chunk, f tablestream.NativeFormat, sources []int, emit func([]byte) error) error {
	return s.NativeScan.ReadNative(ctx, chunkOf(c), f, sources, emit)
}
