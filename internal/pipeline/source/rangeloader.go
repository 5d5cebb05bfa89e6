package source

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source/documents"
	"github.com/penstockio/penstock/internal/pipeline/source/joined"
	"github.com/penstockio/penstock/internal/pipeline/source/outbox"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// RangeLoader is the [Loader] whose rows do not pass the broker. It connects the streams to the scheduler of internal/pipeline/load.
type RangeLoader struct {
	host      Host
	outbox    *outbox.Outbox
	scheduler *load.Scheduler
	state     *taskState
	db        Database
	status    *connectapi.Status

	loads     *Loads
	tables    *Catalog
	streams   *Streams
	out       *streamWriter
	cascades  *Cascades
	documents *joined.Set

	hashErr error // of the [HashKeeper]. No mark follows it, and it ends the task
}

// NewRangeLoader returns a loader for an engine.
func NewRangeLoader(e *Engine) *RangeLoader {
	return &RangeLoader{
		host:      e.host,
		outbox:    e.outbox,
		scheduler: e.scheduler,
		state:     e.state,
		db:        e.db,
		status:    e.status,
		loads:     e.loads,
		tables:    e.Tables,
		streams:   e.streams,
		out:       e.out,
		cascades:  e.Cascades,
		documents: &e.documents.Set,
	}
}

// Start implements [Loader].
func (r *RangeLoader) Start(topic string, request load.Request) bool {
	s := r.streams.byTopic[topic]
	s.wasScheduled = true
	r.scheduler.Loads.Queue(topic, s.name, request)
	return true
}

// Restore implements [Loader].
func (r *RangeLoader) Restore(requests map[string]load.Request) error {
	return r.scheduler.Restore(requests, r.state.Loads, func(topic string) (tablestream.Name, bool) {
		s := r.loads.idleStream(topic)
		if s == nil {
			return tablestream.Name{}, false
		}
		s.wasScheduled = true
		return s.name, true
	})
}

// Serve implements [Loader].
func (r *RangeLoader) Serve(ctx context.Context, request []byte) ([]byte, error) {
	return r.scheduler.Dispatcher.Serve(ctx, request)
}

// RunJobs moves the queued loads to the scheduler. It follows [Engine.DefineTables], and reads no rows from the snapshot.
func (r *RangeLoader) RunJobs(ctx context.Context) error {
	r.loads.handOver()
	if err := r.streams.describeChanged(ctx); err != nil { // the offset without the jobs must not come before the gaps
		return err
	}
	r.loads.statuses.Publish()
	return r.outbox.Flush(ctx)
}

// Step implements [Loader].
func (r *RangeLoader) Step(ctx context.Context, log Log) error {
	needsFlush, err := r.scheduler.Step(time.Now(), scheduledStream{r, log})
	if err = cmp.Or(r.hashErr, err); err != nil || !needsFlush {
		return err
	}

	if err := r.streams.describeChanged(ctx); err != nil {
		return err
	}
	r.loads.statuses.publishIfDue(time.Now())
	return r.outbox.Flush(ctx)
}

// canBeRead reports whether a stream has what a reader needs.
func (s *tableStream) canBeRead() bool {
	if s.document != nil {
		return s.document.Plan != nil
	}

	lacksProjection := func(t *sourceTable) bool { return t.projection == nil }
	return s.definition != nil && !s.isDropped() && !slices.ContainsFunc(s.members, lacksProjection)
}

// whyRows returns why a stream must be loaded as encoded rows instead of a faster format, or "".
func (s *tableStream) whyRows() string {
	if s.document != nil {
		return tableread.DocumentsObstacle
	}
	if len(s.members) == 0 || s.members[0].projection == nil {
		return ""
	}
	return tableread.WhyRows(&s.members[0].Table, s.members[0].projection)
}

// scheduledStream is the [load.Stream]. The scheduler holds its lock during HasPassed, Send, NoteLoaded and Note, so those must
// not call it.
type scheduledStream struct {
	*RangeLoader
	log Log
}

// tablesToRead returns the tables whose rows are cut into ranges.
func (s *tableStream) tablesToRead() (members []tableread.Member) {
	if d := s.document; d != nil && d.Plan != nil {
		root := d.Plan.Root()
		return []tableread.Member{{Table: root.Table, Number: root.Number, Note: root.Note}}
	}

	for _, t := range s.members {
		members = append(members, t.member())
	}
	return members
}

func (s scheduledStream) EstimateSize(topic string, scope *tablestream.Scope) (tablescan.Size, error) {
	if scope != nil && scope.Column != "" {
		return tablescan.Size{}, nil
	}
	return s.streams.byTopic[topic].estimateSize(s.db, scope)
}

// estimateSize returns about how large a stream is within a scope, which may be nil. The bytes of documents include those
// of the tables that they embed.
func (s *tableStream) estimateSize(db Database, scope *tablestream.Scope) (total tablescan.Size, _ error) {
	var names []tablestream.Name
	members := s.tablesToRead()
	reads, _ := s.membersIn(scope) // Describe meets the same error
	for _, i := range reads {
		names = append(names, members[i].Name)
	}
	if d := s.document; d != nil && d.Plan != nil && scope == nil {
		names = append(names, d.Plan.EmbeddedNames()...)
	}

	for i, name := range names {
		size, err := db.EstimateSize(sourcedb.IDOf(name))
		if err != nil && db.IsTransient(err) { // a reader finds out what else is wrong with the table
			return tablescan.Size{}, err
		}

		total.Bytes += size.Bytes
		if i < len(reads) {
			total.Rows += size.Rows
		}
	}
	return total, nil
}

func (s scheduledStream) Describe(topic string, scope *tablestream.Scope) (*load.Description, error) {
	stream := s.streams.byTopic[topic]
	if !stream.canBeRead() || stream.awaitsSnapshot {
		return nil, nil
	}
	reads, err := stream.membersIn(scope)
	if err != nil {
		return nil, err
	}

	spec := tableread.RangeSpec{
		Name:    stream.name,
		Members: stream.tablesToRead(),
		Place:   s.db.Place(),
		Polling: s.describePolling(stream),
	}
	if scope != nil {
		spec.Scope, spec.Reads = scope, reads
	}
	spec.Columns = spec.Seal(stream.definition)
	if d := stream.document; d != nil {
		spec.Columns = spec.Seal(d.Plan.Definition) // a reader does not know that the stream has kept an earlier epoch
		spec.Joins = d.Plan.Joins
		spec.Joined = slices.DeleteFunc(s.documents.TablesOf(d), func(t *documents.Table) bool { return t.Err != nil })
	}

	var names []sourcedb.TableID // the stored digest is made of their JSON
	var members []string
	for _, i := range reads {
		m := spec.Members[i]
		names, members = append(names, sourcedb.IDOf(m.Name)), append(members, m.Name.String())
		spec.Members[i].Details, err = s.log.DescribeRanges(sourcedb.IDOf(m.Name), m.Number)
		if errors.Is(err, sourcedb.ErrNotReady) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
	}

	d := &load.Description{
		Digest:    rules.Digest(stream.digest, names),
		Members:   members,
		IsExact:   len(stream.definition.Key) == 0,
		NeedsRows: stream.whyRows(),
	}
	if scope != nil {
		d.Digest = rules.Digest(d.Digest, scope)
	}
	if len(stream.definition.Vectors) > 0 {
		d.WithVectors = stream.definition
	}
	if d.IsExact && spec.Polling == nil && scope == nil {
		d.Share = s.log.PrepareSnapshot(numbersOf(stream.members))
	}
	d.Spec, err = json.Marshal(spec)
	return d, err
}

func (s scheduledStream) HasPassed(p sourcedb.Place) (bool, error) {
	if p.Log != s.db.Place().Log {
		return false, sourcedb.ErrOtherLog
	}
	return s.log.HasPassed(p), nil
}

func (s scheduledStream) Send(topic string, h streamformat.Header, snapshot *sourcedb.Place) {
	stream := s.streams.byTopic[topic]
	if s.hashErr == nil {
		s.hashErr = s.notePolledMark(stream, h)
	}
	if s.hashErr != nil {
		return
	}
	h.Position = s.out.position(describeSlot)

	switch h.Ranges.Step {
	case streamformat.StepBegin, streamformat.StepBeginScope, streamformat.StepCompare:
		if h.Scope == nil { // it may have been asked for with one
			s.streams.noteWholeLoad(stream, h.Targets)
		}
		h.IsOptional = h.IsOptional && !stream.isInvalid && !stream.hasGap && !s.loads.isPolled // polling takes its hashes from the load
		stream.isInvalid, stream.hasGap = false, false
		if h.Ranges.Step.IsBegin() {
			stream.noteChange(nil)
		}
		for _, id := range stream.cascadeIDs() {
			if awaitsRepair := s.cascades.NoteReplaced(id); awaitsRepair {
				h.IsOptional = false
			}
		}
	case streamformat.StepRanges: // the readers make progress, so earlier failures are over
		stream.mismatch = mismatch{digest: stream.mismatch.digest, redefinitions: stream.mismatch.redefinitions}
	case streamformat.StepEnd:
		if snapshot != nil {
			h.Ranges.Snapshot = streamformat.Position{s.out.fileOf(*snapshot), 2 * snapshot.Offset}
		}
	}
	s.out.send(stream, h, nil)
}

func (s scheduledStream) NoteLoaded(topic string, targets []string) {
	stream := s.streams.byTopic[topic]
	for _, id := range stream.cascadeIDs() {
		s.cascades.NoteLoaded(id, targets)
	}
	s.holdLaterBarriers(stream, targets)
	s.streams.describeLater(stream)
	stream.load.isRepeated, stream.mismatch, stream.owesBarrier = true, mismatch{}, true
}

// cascadeIDs returns the IDs under which the cascades into a stream are queued. A merged table has one for each member.
func (s *tableStream) cascadeIDs() (ids []sourcedb.TableID) {
	if s.document != nil {
		return []sourcedb.TableID{documentID(s.document)}
	}
	for _, member := range s.members {
		ids = append(ids, sourcedb.IDOf(member.Name))
	}
	return ids
}

func (s scheduledStream) Note(topic string, text json.RawMessage) {
	var notes tableread.RangeNotes
	if json.Unmarshal(text, &notes) != nil {
		return
	}

	status, stream := s.status, s.streams.byTopic[topic]
	for _, c := range notes.Conditions {
		status.Add(c)
	}
	s.host.AddCounters(notes.Counters)

	if stream.document != nil {
		stream.document.LeftOut.Add(notes.LeftOut)
	}
}

func (s scheduledStream) Fail(topic string, f *load.Failure) error {
	defer s.streams.settle() // the scheduler must not go on with a load that this ends
	stream := s.streams.byTopic[topic]

	switch {
	case f.Kind == load.SourceChanged:
		return s.noteMismatch(stream, f)
	case f.Kind == load.KeyRepeated:
		s.streams.pauseForRepeatedKey(stream, f)
	case f.Detail != nil && s.log.NoteRangeError(f.Detail):
	case f.Statement != "" && !strings.Contains(f.Message, f.Statement):
		s.streams.fail(stream, fmt.Errorf("%w. Run %s", f, f.Statement), f.Statement)
	default:
		s.streams.fail(stream, f, f.Statement)
	}
	return nil
}

// mismatch tracks readers that find a table to have another definition than the stream has.
type mismatch struct {
	digest        string               // of the definition
	isReached     func() (bool, error) // the end of the log after the first failure
	isPassed      bool
	redefinitions int
}

// noteMismatch is called when a reader has found another definition. Usually the stream is about to meet an ALTER TABLE, which
// restarts the load. If the log does not explain it, a snapshot defines the table again. If that does not help, the table fails.
func (s scheduledStream) noteMismatch(stream *tableStream, cause error) (err error) {
	const maxRedefinitions = 3
	m := &stream.mismatch
	if m.digest != stream.digest {
		*m = mismatch{digest: stream.digest}
	}

	switch {
	case m.isPassed && m.redefinitions >= maxRedefinitions:
		*m = mismatch{}
		s.streams.fail(stream, errors.Join(errors.New("it does not have the definition that its changes have"), cause), "")
	case m.isPassed:
		*m = mismatch{digest: m.digest, redefinitions: m.redefinitions + 1}
		for _, t := range s.streams.tablesBehind(stream) {
			s.tables.MarkUnknown(t.Name, t.Number)
		}
	case m.isReached == nil:
		m.isReached, err = s.log.FindEnd()
	default:
		m.isPassed, err = m.isReached()
	}
	return err
}

// tablesBehind returns all source tables whose rows are in a stream.
func (set *Streams) tablesBehind(s *tableStream) []*sourceTable {
	if s.document == nil {
		return slices.Clone(s.members)
	}

	var tables []*sourceTable
	for _, t := range set.documents.TablesOf(s.document) {
		tables = append(tables, set.tables.byName[t.Name])
	}
	return tables
}
