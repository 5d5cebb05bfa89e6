package sink

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/load/columnmessage"
	"github.com/penstockio/penstock/internal/pipeline/sink/rowbuffer"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// rangeSession is the [load.Writer] for a target. It makes rows for the target in the same way as the sink's task does.
type rangeSession struct {
	*setup
	catalog *catalog
	calls   *caller
	status  *reporter
	memory  *memory

	rows    [][]byte              // reused for the rows of each batch
	vectors columnmessage.Decoder // as the reader has sent them
	fitted  columns.Batch         // as the target gets them

	// These are for the present commit.
	table   *storedTable // a copy of the sink's state, used only to encode rows; nil if no commit is open
	buffer  *rowbuffer.Buffer
	ranges  replica.RangeWriter
	op      replica.Op
	number  int64 // of the range whose rows are coming, or noRange
	receipt streamformat.Receipt
	began   streamformat.Record // has the time for the rows of a history
	offer   load.Offer
	own     columns.Batch // see ownVectors

	refusals refusals
}

const noRange = -1

// Open implements [load.Writer].
func (s *rangeSession) Open(ctx context.Context, d load.Destination) error {
	s.Discard()
	loader := s.target.Loader
	if loader == nil {
		return errors.New("its plugin can't load tables in ranges. Apply the pipeline again")
	}

	s.catalog.prefetch(ctx, []replica.Name{d.Name})
	defer s.catalog.forgetPrefetched()
	return s.open(ctx, d, loader.OpenRanges)
}

// openRanges is like [replica.Loader.OpenRanges].
type openRanges func(context.Context, *replica.Load) (replica.RangeWriter, error)

func (s *rangeSession) open(ctx context.Context, d load.Destination, openWriter openRanges) error {
	t, err := s.findLoad(ctx, d)
	if err != nil {
		return err
	}
	loaded, isStaged := t.state.Loaded()
	if t.encoder, err = t.newEncoder(t.name, loaded, isStaged); err != nil {
		return err
	}

	l, round := &replica.Load{Table: t.encoder.Table, Generation: d.Generation}, t.state.Load.Round
	l.MayOverlap, l.MayLeaveOut = t.state.Load.MayOverlap && len(loaded.SourceKey) > 0, t.mayLeaveOut()
	l.IsCurrent = func(stored replica.State) bool {
		now, err := tablestate.Decode(stored.Data)
		return err == nil && now.Generation == d.Generation && now.TakesRanges() && now.Load.Round == round
	}
	if s.ranges, err = openWriter(ctx, l); err != nil {
		return t.failureOf(err)
	}

	s.buffer, t.state.Rows, t.state.MayOverlap = rowbuffer.NewBuffer(t.encoder), 0, false
	t.state.HasValidDates = true // a row with an invalid date clears this, and the receipt passes it on
	t.state.Originals.Members = nil
	s.buffer.Reuse(s.memory.spareData)
	s.buffer.Stamp = t.state.RangeStamp().Text()
	s.table, s.number, s.receipt, s.op = t, noRange, streamformat.Receipt{Attempt: t.state.Load.Attempt}, replica.Append
	if l.MayOverlap {
		s.op = replica.Upsert
	}
	return t.failureOf(s.makeOffer(ctx, l))
}

// findLoad returns the table of a load, or the failure that says why it takes no ranges.
func (s *rangeSession) findLoad(ctx context.Context, d load.Destination) (*storedTable, error) {
	for _, name := range s.designer.TableNames(d.Name) {
		t, err := s.catalog.inspect(ctx, s.catalog.shared.NameOf(name, d.Topic))
		t.stored = t.state

		switch state := &t.state; {
		case err != nil:
			return nil, t.failureOf(err)
		case state.Owner != s.cfg.Owner || state.Topic != d.Topic || state.Generation < d.Generation:
		case !t.exists && state.Load != nil && state.Load.Done.Count() == 0:
			// Some targets store the state before they create the table. The sink is between those steps, so it counts as
			// behind.
		case state.Generation == d.Generation && t.exists && state.Load == nil && !state.NeedsLoad:
			return nil, &load.Failure{Kind: load.TargetDone}
		case state.Generation == d.Generation && t.exists && state.IsAwaitingChanges():
			// The table has failed for refused rows, and waits for corrections. If the load were reported as lost, it would
			// begin again at once and meet the same rows.
			return nil, &load.Failure{Kind: load.TargetFailed, Message: state.Cause}
		case state.Generation > d.Generation || !t.exists || state.Load == nil:
			return nil, &load.Failure{Kind: load.TargetLost, Message: cmp.Or(state.Cause, "it no longer has the rows that were loaded")}
		case !state.TakesRanges() || state.Load.Round < d.Round:
			return nil, &load.Failure{Kind: load.TargetBusy, Message: "it applies the changes that have come so far"}
		case (t.overwritesByNumber() || t.isLoadedDirectly()) && d.Task != 0 && state.Load.Task != d.Task:
			return nil, &load.Failure{Kind: load.TargetBusy, Message: "it has yet to note the ranges from before a restart"}
		default:
			return t, nil
		}
	}
	return nil, &load.Failure{Kind: load.TargetBehind, Message: "it has not prepared the table yet"}
}

// overwritesByNumber reports whether a repeated range replaces the rows of its first attempt by their numbers. If the source
// has changed in between, a number then means another row, and an attempt that stops halfway loses a row. So a published range
// must not be written again. A restarted source does not know which of its ranges are published. The stored state does, but
// only once the sink has read the source's StepResume, so writers wait for that.
func (t *storedTable) overwritesByNumber() bool {
	return t.state.Mode == replica.History && !t.traits.HasAtomicWrites
}

var errNotOpen = errors.New("the session has no load")

// Add implements [load.Writer].
func (s *rangeSession) Add(ctx context.Context, number int64, rows load.Rows) error {
	t := s.table
	if t == nil {
		return errNotOpen
	}
	if s.enter(number); s.receipt.LacksOriginals || t.overwritesByNumber() && t.state.Load.Done.Has(number) {
		return nil
	}

	switch rows.Format {
	case load.InColumns:
		return t.failureOf(s.addColumns(ctx, number, rows.Data))
	case load.InNative:
		return t.failureOf(s.addNative(ctx, number, rows))
	}
	return t.failureOf(s.addRows(ctx, number, rows))
}

func (s *rangeSession) addRows(ctx context.Context, number int64, rows load.Rows) error {
	t, b := s.table, s.buffer
	b.Reset()
	s.began.Data, s.began.HasOriginals = rows.Data, rows.HasOriginals
	if err := t.newBuilder(b).AddBlock(&s.began); errors.Is(err, rowbuffer.ErrLacksOriginals) {
		s.receipt.LacksOriginals = true
		return nil
	} else if err != nil {
		return table.Reject(err)
	}
	if err := s.checkIDs(number); err != nil || !b.HasLoadedRows() {
		return err
	}

	s.rows = b.AppendLoaded(s.rows[:0])
	batch := &replica.Batch{Op: s.op, Columns: t.encoder.Columns, Schema: t.encoder.Schema, Rows: s.rows}
	return s.addBatch(ctx, number, batch)
}

// enter begins a range, unless that has begun.
func (s *rangeSession) enter(number int64) {
	if s.number != number {
		s.number, s.table.state.LastID, s.began.Millis = number, s.firstID(number), time.Now().UnixMilli()
	}
}

// firstID returns the number before that of a range's first row.
func (s *rangeSession) firstID(number int64) int64 {
	return s.table.state.Load.FirstID + number*tablestate.IDsPerRange
}

// EndRange implements [load.Writer].
func (s *rangeSession) EndRange(ctx context.Context, end load.RangeEnd) (wantsMore bool, err error) {
	t := s.table
	if t == nil {
		return false, errNotOpen
	}
	if s.enter(end.Number); s.receipt.LacksOriginals {
		return false, nil
	}

	if t.encoder.ColumnWith(replica.RoleID) != nil {
		if end.IsRepeated {
			t.state.LastID += tablestate.IDsPerRange
		}
		s.receipt.LastID = max(s.receipt.LastID, t.state.LastID)
	}
	wantsMore, err = s.ranges.EndRange(ctx, end.Number)
	return wantsMore, t.failureOf(err)
}

// Commit implements [load.Writer].
func (s *rangeSession) Commit(ctx context.Context) (_ streamformat.Receipt, err error) {
	t := s.table
	if t == nil {
		return streamformat.Receipt{}, errNotOpen
	}
	defer s.Discard()
	if s.receipt.LacksOriginals {
		return s.receipt, nil
	}

	s.receipt.Originals = t.state.Originals.Names()
	s.receipt.Rows, s.receipt.HasInvalidDates = t.state.Rows, !t.state.HasValidDates
	if s.receipt.Data, err = s.ranges.Commit(ctx); s.receipt.Data == nil {
		s.receipt.Data = s.refusals.receiptData()
	}
	return s.receipt, t.failureOf(err)
}

// Discard implements [load.Writer].
func (s *rangeSession) Discard() {
	if s.table == nil {
		return
	}

	s.ranges.Close()
	s.memory.spareData, s.buffer = s.buffer.Recycle(s.memory.spareData), nil
	s.table, s.ranges, s.began.Data, s.rows = nil, nil, nil, nil
	s.own, s.offer, s.refusals = columns.Batch{}, load.Offer{}, refusals{}
}
