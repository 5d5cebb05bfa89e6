package source

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/pipeline/requests/cutovers"
	"github.com/penstockio/penstock/internal/pipeline/requests/erasures"
	"github.com/penstockio/penstock/internal/pipeline/requests/migrations"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/pipeline/requests/tags"
	"github.com/penstockio/penstock/internal/pipeline/source/documents"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// OpenScanner returns a session in which the worker verifies and repairs tables, and leases ranges.
func (e *Engine) OpenScanner() connectapi.Scanner {
	s := &scanSession{engine: e}
	s.Router = requests.Router{requests.Reads: reads.Handler(s.handle).Serve, requests.Loads: requests.WithoutRows(e.loads.loader.Serve)}
	cutovers.ReadActivity.Handle(s.Router, s.readActivity)
	cutovers.ReadSequences.Handle(s.Router, s.readSequences)
	tags.SendMoment.Handle(s.Router, s.sendMoment)
	erasures.Locate.Handle(s.Router, s.locateKeys)
	migrations.List.Handle(s.Router, s.listMigrated)
	migrations.End.Handle(s.Router, s.endMigrated)
	s.handleComparisons()
	return s
}

// scanSession serves the requests of package requests. It reaches the engine's state only through requests.
type scanSession struct {
	requests.Router
	engine *Engine

	openTable
	limits  []table.Limits
	encoder *tablescan.Encoder // of the last read
	watch   *watch             // nil before OpWatch
	settled *watch             // nil before comparisons.Watch

	hasEnded atomic.Bool
}

// openTable is a session's view of its table. It shares no mutable state with the task's goroutine.
type openTable struct {
	topic      string
	definition *tablestream.Definition
	digest     string
	members    []tableread.Member
	plan       *documents.Plan // nil unless it has documents
	uncompared []tablescan.Exception
}

func (s *scanSession) Close(context.Context) error {
	s.watch.end()
	s.settled.end()
	s.hasEnded.Store(true)
	return nil
}

func (s *scanSession) handle(
	ctx context.Context, r *reads.Request, out *reads.Output,
) (result reads.Result, err error) {
	switch {
	case r.Op == reads.OpOpen:
		return s.open(ctx, r.Topic)
	case r.Op == reads.OpNextCascade:
		result.Cascade, err = s.nextCascade(ctx)
		return result, err
	case r.Op == reads.OpEndCascade:
		result.IsAwaited, err = s.endCascade(ctx, r.Outcome)
		return result, err
	case r.Op == reads.OpCommitted:
		return result, s.noteCommitted(ctx, r.Barriers)
	case s.definition == nil:
		return result, errNoTable
	}

	switch r.Op {
	case reads.OpLimit:
		s.limits = r.Limits
	case reads.OpDigests, reads.OpRows:
		result.Exceptions, err = s.sendRows(ctx, r, out)
		err = s.failForRow(ctx, err)
	case reads.OpFindKey:
		result.Place, err = s.findKey(ctx, r.Range, r.Count)
	case reads.OpWatch:
		s.watch.end()
		s.watch, err = s.beginWatch(ctx)
	case reads.OpChanged:
		result.Changed, err = s.findChanged(ctx, r.Keys)
	case reads.OpBarrier:
		result.Barrier, err = s.sendBarrier(ctx, r.Barrier)
	case reads.OpAwaitCascades:
		err = s.awaitCascades(ctx)
	case reads.OpRepair:
		err = s.repair(ctx, r)
	case reads.OpLoad:
		_, err = onStream(ctx, s, atOnce, func(_ context.Context, _ Log, stream *tableStream) (none struct{}, _ error) {
			s.engine.loads.repair(stream, load.Request{Targets: r.Targets, Reason: r.Reason})
			return none, nil
		})
	default:
		err = fmt.Errorf("the source has no operation %.40q", r.Op)
	}

	return result, s.classify(err)
}

// classify marks an error that the loss of a connection has caused.
func (s *scanSession) classify(err error) error {
	if err != nil && s.engine.db.IsTransient(err) {
		return connectapi.NotConnectedError(err)
	}
	return err
}

// onStream runs work with the session's stream on the task's goroutine. It returns tablescan.ErrChanged if the stream
// has stopped, or no longer has the session's definition.
func onStream[T any](
	ctx context.Context, s *scanSession, when request, work func(context.Context, Log, *tableStream) (T, error),
) (T, error) {
	e, topic, digest := s.engine, s.topic, s.digest
	return onTask(ctx, e, when, func(ctx context.Context, log Log) (none T, _ error) {
		stream := e.streams.byTopic[topic]
		if stream == nil || stream.definition == nil || !stream.isFlowing() || stream.isInvalid {
			return none, tablescan.ErrChanged
		}

		lacksPlan := stream.document != nil && stream.document.Plan == nil
		isRedefined := digest != "" && stream.digest != digest
		if lacksPlan || isRedefined {
			return none, tablescan.ErrChanged
		}
		return work(ctx, log, stream)
	})
}

// onTask runs work on the task's goroutine, and returns its result.
func onTask[T any](ctx context.Context, e *Engine, when request, work func(context.Context, Log) (T, error)) (T, error) {
	results := make(chan T, 1)
	when.run = func(ctx context.Context, log Log) error {
		result, err := work(ctx, log)
		results <- result
		return err
	}

	if err := e.requests.do(ctx, when); err != nil {
		var none T
		return none, err
	}
	return <-results, nil
}

// These are the values for the parameter when of onTask and onStream.
var atOnce, atEndOfLog = request{}, request{needsEnd: true}

func (s *scanSession) open(ctx context.Context, topic string) (result reads.Result, err error) {
	s.openTable, s.limits = openTable{topic: topic}, nil
	s.openTable, err = onStream(ctx, s, atOnce, func(_ context.Context, log Log, stream *tableStream) (openTable, error) {
		if !log.CanRead() {
			return openTable{}, fmt.Errorf("%w: the source's plugin can't read tables beside its stream",
				tablescan.ErrUnsupported)
		}
		if d := stream.document; d != nil {
			return openTable{topic: topic, definition: stream.definition, digest: stream.digest, plan: d.Plan}, nil
		}
		return s.engine.openTable(stream), nil
	})
	if err != nil {
		return result, err
	}

	result.Definition = s.definition
	if s.plan != nil {
		result.Masked = s.plan.Masked
	}
	if dialect := s.engine.db.Dialect(); dialect != "" && s.engine.settings.SendsOriginals && s.plan == nil {
		result.Definition = new(*s.definition)
		result.Definition.Dialect = dialect
	}

	for i, c := range s.definition.Columns {
		if slices.ContainsFunc(s.members, func(m tableread.Member) bool { return m.Projection.IsMasked(i) }) {
			result.Masked = append(result.Masked, c.Name)
		}
	}
	return result, nil
}

func (e *Engine) openTable(s *tableStream) openTable {
	var tables []*rules.Table
	for _, t := range s.members {
		tables = append(tables, &t.Table)
	}

	opened := openTable{
		topic:      s.route.Topic,
		definition: s.definition,
		digest:     s.digest,
		uncompared: e.Omissions.uncomparedColumns(s),
	}
	for i, projection := range e.rules.Apply(s.name, tables).Projections {
		m := s.members[i].member()
		m.Columns, m.Projection = slices.Clone(m.Columns), projection
		opened.members = append(opened.members, m)
	}
	return opened
}

// sendRows writes the requested rows or digests to out. It returns the exceptions that a comparison with the target
// does not cover.
func (s *scanSession) sendRows(ctx context.Context, r *reads.Request, out *reads.Output) ([]tablescan.Exception, error) {
	filter, err := out.Begin(s.definition)
	if err != nil {
		return nil, err
	}

	read := sourcedb.TableRead{
		NeedsStreamed:  r.Op == reads.OpRows,
		NeedsOriginals: tablescan.HasForms(s.limits),
		Filter:         filter,
		Range:          r.Range,
	}
	send := func(_ streamformat.Change, row *tablescan.Row) error { return out.Add(row) }
	if err := s.read(ctx, read, r.RowsPerSecond, send); err != nil {
		return nil, err
	}
	return slices.Concat(s.uncompared, s.encoder.Exceptions()), nil
}

// read calls each with the replicated rows that pass a filter, both encoded and as texts.
func (s *scanSession) read(
	ctx context.Context, read sourcedb.TableRead, rowsPerSecond int, each func(streamformat.Change, *tablescan.Row) error,
) error {
	read.ChunkRows = reads.ChunkRows(rowsPerSecond)
	if s.engine.scheduler.Comparisons.MayBeCompared(s.topic) { // the target has skipped changes, which only this read can bring back
		read.NeedsStreamed, read.NeedsUnstreamed = true, true
	}

	encoder, err := tablescan.NewEncoder(s.definition, s.limits)
	if err != nil {
		return err
	}
	s.encoder = encoder

	pace := tableread.NewThrottle(rowsPerSecond, time.Now())
	defer pace.Settle(ctx)
	offer := func(encoded streamformat.Change) error {
		texts, err := encoder.RowWithOriginals(encoded.Row, encoded.Originals)
		if err != nil || !read.Filter.Accepts(texts) {
			return err
		}
		return each(encoded, texts)
	}
	if s.plan != nil {
		return s.readDocuments(ctx, read, func(document []byte, originals tablestream.Originals) error {
			pace.Wait(ctx)
			return offer(streamformat.Change{Row: document, Originals: originals})
		})
	}

	var encoded streamformat.Change
	for i := range s.members {
		m := &s.members[i]
		err := s.readMember(ctx, read, m, func(t *sourcedb.Table, row *sourcedb.Row) (err error) {
			pace.Wait(ctx)
			if !m.Fits(t) {
				return tablescan.ErrChanged
			}
			if matches, err := m.Projection.Matches(row); !matches {
				return err
			}

			encoded.Originals = m.Projection.AppendOriginals(encoded.Originals[:0], row)
			if encoded.Row, err = m.Projection.AppendRow(encoded.Row[:0], row); err != nil {
				return err
			}
			return offer(encoded)
		})
		if err != nil {
			return fmt.Errorf("reading table %s: %w", m.Name, err)
		}
	}
	return nil
}

// readMember reads one source table. If the database refuses the values of a lookup, it reads all rows.
func (s *scanSession) readMember(ctx context.Context, read sourcedb.TableRead, m *tableread.Member, emit tableread.Emit) error {
	s.aimAtMember(&read, m)
	run, err := onStream(ctx, s, atOnce, func(_ context.Context, log Log, _ *tableStream) (sourcedb.ReadFunc, error) {
		return log.PrepareRead(read)
	})
	if err != nil {
		return err
	}

	if err = run(ctx, emit); errors.Is(err, sourcedb.ErrLookupRefused) && read.Filter != nil {
		read.Filter = nil
		return s.readMember(ctx, read, m, emit)
	}
	return err
}

// readDocuments is the part of read that is for documents.
func (s *scanSession) readDocuments(ctx context.Context, read sourcedb.TableRead, each tableread.EmitDocument) error {
	s.aimAtRoot(&read)

	var plan *documents.Plan // it may be newer than the session's, with the same definition
	var builder *documents.Builder
	var leftOut *documents.LeftOut
	var reader tableread.JoinReader
	defer reader.Close()
	readRoots, err := onStream(ctx, s, atOnce, func(_ context.Context, log Log, stream *tableStream) (sourcedb.ReadFunc, error) {
		e, d := s.engine, stream.document
		reader.Open, plan, builder = e.documents.reader.Open, d.Plan, d.Plan.NewBuilder(&reader)
		leftOut = d.LeftOut
		return log.PrepareRead(read)
	})
	if err == nil && read.NeedsStreamed {
		err = reader.AwaitCommits(ctx)
	}
	if err != nil {
		return err
	}

	// A comparison takes the place of a load, so it has to name the documents that are too large. It withdraws no key, since the
	// stream may have read that document later.
	builder.LeftOut = documents.NewLeftOut(documents.LeftOutKeys{}, nil)
	err = tableread.Documents(ctx, plan, builder, readRoots, each)
	leftOut.Add(builder.LeftOut.Keys())
	if errors.Is(err, sourcedb.ErrLookupRefused) && read.Filter != nil {
		read.Filter = nil
		return s.readDocuments(ctx, read, each)
	}
	return err
}

// sendBarrier sends a barrier for the table alone. Its number is above all that were asked for, since it satisfies those too.
func (s *scanSession) sendBarrier(ctx context.Context, lowest int64) (int64, error) {
	e := s.engine
	afterDocuments := request{needsEnd: true, drainedTopic: s.topic}
	return onStream(ctx, s, afterDocuments, func(ctx context.Context, _ Log, stream *tableStream) (int64, error) {
		stream.ownBarrier = max(lowest, stream.ownBarrier+1, e.state.AskedBarrier+1)
		header := streamformat.Header{Kind: streamformat.Describe, Position: e.out.position(describeSlot), IsSettled: true}
		header.Barrier = stream.ownBarrier
		e.out.send(stream, header, nil)
		return header.Barrier, e.outbox.Flush(ctx)
	})
}

// noteCommitted passes on the last barrier that all targets have committed in each topic.
func (s *scanSession) noteCommitted(ctx context.Context, barriers map[string]int64) error {
	return s.engine.requests.do(ctx, request{run: func(context.Context, Log) error {
		s.engine.documents.NoteCommitted(barriers)
		return nil
	}})
}
