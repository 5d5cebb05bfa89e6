package tableread

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/pipeline/source/documents"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

// RangeSource opens the sessions of a [RangeReader].
type RangeSource interface {
	// Open opens a session, which stops its work when ctx ends.
	Open(ctx context.Context) (sourcedb.RangeSession, error)

	// Notes returns all conditions and counters that the sessions have reported so far.
	Notes() RangeNotes
}

// RangeSpec is all that a reader needs to know about a stream, besides the connector's configuration.
type RangeSpec struct {
	Name    tablestream.Name `json:"name"`
	Columns string           `json:"columns"` // see Seal
	Place   sourcedb.Place   `json:"place"`
	Members []Member         `json:"members"` // for documents, their root

	Polling *Polling `json:"polling,omitempty"` // nil unless the rows have to be hashed

	// These are set if only some rows are read. The members of ranges then count within Reads, which has indexes of Members.
	Scope *tablestream.Scope `json:"scope,omitempty"`
	Reads []int              `json:"reads,omitempty"`

	// These are set for documents.
	Joined []*documents.Table `json:"joined,omitempty"`
	Joins  documents.Joins    `json:"joins,omitempty"`
}

// DigestOfRows returns a text that differs if two definitions have other rows. A reader makes its own definition from its own
// rules, and a worker may have another configuration than the source's task for a moment.
func DigestOfRows(d *tablestream.Definition) string {
	columns := slices.Clone(d.Columns)
	for i, c := range columns { // an edit of rename leaves the rows as they are
		columns[i].Name, columns[i].RenamedFrom = c.NameInRules(), ""
	}
	return rules.Digest(d.Epoch, columns, d.Key)
}

// RangeNotes is what a reader tells the source's task about a range.
type RangeNotes struct {
	Conditions []connectapi.Condition `json:"conditions,omitempty"`
	Counters   map[string]float64     `json:"counters,omitempty"`
	LeftOut    documents.LeftOutKeys  `json:"left_out,omitzero"`
}

// NewRangeReader returns the session in which a worker reads ranges and previews documents. openJoin is nil unless the source can
// join tables.
func NewRangeReader(s *Settings, from RangeSource, openJoin sourcedb.OpenJoin) *RangeReader {
	r := &RangeReader{settings: s, source: from, joins: JoinReader{Open: openJoin}, open: map[int]*openTables{}}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.messages.Reader, r.Router = r, NewPreviewer(s, openJoin)
	r.Router[requests.Loads] = r.serveLoad
	return r
}

// RangeReader is the [load.Reader] of all sources. It applies the rules to the rows of a [sourcedb.RangeSession].
type RangeReader struct {
	requests.Router
	settings *Settings
	source   RangeSource
	messages load.ReaderSession
	ctx      context.Context // of the sessions; it ends with Close
	cancel   context.CancelFunc

	noted   RangeNotes            // the conditions and the counters that the task has been told of
	session sourcedb.RangeSession // nil while there is none
	joins   JoinReader
	ahead   map[int64]*openTables // of the last group, by the IDs of their specs

	specID   int64
	spec     RangeSpec
	members  []*rangeMember
	read     []*rangeMember      // those in the scope, by load.Range.Member
	open     map[int]*openTables // in the present session, by load.Range.Member
	document *documents.Plan     // nil unless the stream has documents

	definition *tablestream.Definition // that the rules give the rows
}

// rangeMember is a source table that a reader has a spec for.
type rangeMember struct {
	Member
	scan    *sourcedb.RangeScan // of the present read
	columns *columnOutput       // nil until it is needed
}

func (r *RangeReader) serveLoad(ctx context.Context, request []byte, send func([]byte) error) ([]byte, error) {
	defer context.AfterFunc(ctx, r.cancel)()
	response, err := r.messages.Scan(ctx, request, send)
	return response, cmp.Or(err, ctx.Err(), r.ctx.Err()) // the copier must not go on with a session that has been canceled
}

// Close implements [connectapi.Scanner].
func (r *RangeReader) Close(context.Context) error {
	r.disconnect()
	r.cancel()
	r.messages.Close()
	return nil
}

func (r *RangeReader) connect() (err error) {
	if r.session == nil {
		if r.session, err = r.source.Open(r.ctx); err != nil {
			r.session = nil
		}
	}
	return err
}

func (r *RangeReader) disconnect() {
	r.joins.Close()
	if r.session != nil {
		r.session.Close()
	}

	r.session = nil
	clear(r.open)
}

// Read implements [load.Reader].
func (r *RangeReader) Read(ctx context.Context, request *load.ReadRequest, out *load.Output) (report load.Report, err error) {
	if err := r.useSpec(request); err != nil {
		return report, load.Fail(load.SourceAway, err)
	}
	if err := r.connect(); err != nil {
		return report, load.Fail(load.SourceAway, err)
	}
	if tables := r.ahead[request.SpecID]; tables != nil {
		r.open[request.Range.Member] = tables
	}

	r.spec.Polling.adapt(request)
	read := &rangeRead{RangeReader: r, request: request, out: out}
	if err = read.run(ctx); errors.Is(err, errDivisible) {
		return report, load.Fail(load.Divisible, err)
	} else if err != nil {
		defer r.disconnect()
		return report, r.failureOf(err)
	}

	read.report.Notes = r.takeNotes(read.leftOut)
	return read.report, nil
}

// useSpec makes the projections or the documents of a request's spec, unless the reader has them.
func (r *RangeReader) useSpec(request *load.ReadRequest) error {
	if request.SpecID == r.specID {
		return nil
	}

	r.specID, r.spec, r.members, r.document = 0, RangeSpec{}, nil, nil
	clear(r.open)
	r.joins.Close()
	if err := json.Unmarshal(request.Spec, &r.spec); err != nil || len(r.spec.Members) == 0 || r.settings.Rules == nil {
		return errors.New("the reader has no spec for the table")
	}

	var tables []*rules.Table
	for _, member := range r.spec.Members {
		m := &rangeMember{Member: member}
		r.members, tables = append(r.members, m), append(tables, &m.Table)
	}

	r.definition = r.applyRules(tables)
	if r.definition == nil || r.spec.Seal(r.definition) != r.spec.Columns {
		return errors.New("this worker has other rules for the table than the source's task")
	}
	if err := r.useScope(); err != nil {
		return err
	}
	r.specID = request.SpecID
	return nil
}

// applyRules returns the definition that the reader's rules give the rows, or nil.
func (r *RangeReader) applyRules(tables []*rules.Table) *tablestream.Definition {
	s := r.settings
	if r.spec.Joined == nil {
		p := s.Rules.Apply(r.spec.Name, tables)
		if p.Definition == nil || p.Problem != nil {
			return nil
		}
		for i, m := range r.members {
			m.Projection = p.Projections[i]
		}
		return p.Definition
	}

	for _, spec := range s.Documents {
		if spec.Name != r.spec.Name.Table {
			continue
		}
		if p, err := documents.NewPlan(spec, s.Rules, r.spec.Joined, r.spec.Joins); err == nil {
			r.document = p
			return p.Definition
		}
	}
	return nil
}

// failureOf returns what the error of a read means for its load.
func (r *RangeReader) failureOf(err error) *load.Failure {
	_, isRepeated := errors.AsType[*RepeatedKeyError](err)

	switch {
	case errors.Is(err, sourcedb.ErrBusy), errors.Is(err, ErrYielded):
		return load.Fail(load.SourceBusy, err)
	case errors.Is(err, errOverdue):
		return load.Fail(load.Overdue, err)
	case errors.Is(err, sourcedb.ErrSnapshotLost):
		return load.Fail(load.SnapshotLost, err)
	case isRepeated:
		return load.Fail(load.KeyRepeated, err)
	case errors.Is(err, errLargeNativeRow):
		return load.Fail(load.NotNative, err)
	case errors.Is(err, sourcedb.ErrOtherOrder):
		return load.Fail(load.OrderChanged, err)
	case errors.Is(err, tablescan.ErrChanged):
		return load.Fail(load.SourceChanged, err)
	}
	return r.classify(err)
}

// takeNotes returns what is new since the last range, or nil.
func (r *RangeReader) takeNotes(leftOut documents.LeftOutKeys) json.RawMessage {
	notes := RangeNotes{LeftOut: leftOut, Counters: map[string]float64{}}
	now := r.source.Notes()
	for _, c := range now.Conditions {
		isSame := func(old connectapi.Condition) bool { return old.Code == c.Code && old.Subject == c.Subject }
		i := slices.IndexFunc(r.noted.Conditions, isSame)
		if i >= 0 {
			c.Count -= r.noted.Conditions[i].Count
		}
		if i < 0 || c.Count > 0 {
			notes.Conditions = append(notes.Conditions, c)
		}
	}
	for name, count := range now.Counters {
		if count > r.noted.Counters[name] {
			notes.Counters[name] = count - r.noted.Counters[name]
		}
	}
	r.noted = now

	if text, _ := json.Marshal(notes); string(text) != "{}" { // texts and numbers can always be encoded
		return text
	}
	return nil
}

// rangeRead is the read of one range.
type rangeRead struct {
	*RangeReader
	request *load.ReadRequest
	out     *load.Output

	pace    Throttle
	report  load.Report
	leftOut documents.LeftOutKeys

	originals tablestream.Originals // of the last row

	hasher  *rangeHasher   // of the present source table; nil unless that is polled
	hashers []*rangeHasher // of all so far
}

func (r *rangeRead) run(ctx context.Context) error {
	if r.request.Range.Member == load.NoMember || len(r.read) == 0 {
		return r.out.Start(load.Start{Place: r.spec.Place})
	}

	members, tables, err := r.tablesOfRange(ctx)
	if err != nil {
		return err
	}
	start, err := r.findEnd(tables.scans)
	if err != nil {
		return err
	}

	if start.Place, err = r.begin(ctx, tables); err != nil {
		return err
	}
	if err := r.out.Start(start); err != nil {
		return err
	}
	if err := r.readChunk(ctx, members, watcherOf(tables.scans), start); err != nil || tables.isInMemory {
		return err
	}
	if err := r.session.End(); err != nil {
		return err
	}
	return r.endHashes()
}

// tablesOfRange opens the source tables of the range, unless the session has them.
func (r *rangeRead) tablesOfRange(ctx context.Context) (members []*rangeMember, _ *openTables, _ error) {
	members, index := r.read, r.request.Range.Member
	if index != load.AllMembers {
		if index < 0 || index >= len(members) {
			return nil, nil, fmt.Errorf("the spec has no table %d", index)
		}
		members = members[index:][:1]
	}

	if r.open[index] == nil {
		tables, err := r.openMembers(ctx, members)
		if err != nil {
			return nil, nil, err
		}
		r.open[index] = tables
	}

	for i, m := range members {
		m.scan = &r.open[index].scans[i]
	}
	return members, r.open[index], nil
}

var errOverdue = errors.New("a range has taken longer than loads.max_range_time")

// readChunk reads the range within its transaction.
func (r *rangeRead) readChunk(ctx context.Context, members []*rangeMember, watcher sourcedb.LockWatcher, start load.Start) error {
	c, large, began := sourcedb.Chunk{After: r.request.Range.After, Last: start.Last}, r.request.Large, time.Now()
	isLarge := (start.IsLarge || r.request.Range.IsLarge) && large.Readers > 0
	_, isHeap := members[0].scan.Scan.(sourcedb.HeapScan)
	switch {
	case start.Order == pageOrder:
		c.Kind = sourcedb.PageRange
	case isHeap && isLarge && r.request.Offer.PrefersKeyOrder:
		c.Kind = sourcedb.SortedKeyRange
	case isHeap && (isLarge || c.After == nil && c.Last == nil):
		c.Kind = sourcedb.UnorderedKeyRange
	}

	if rate := r.request.RowsPerSecond; isLarge {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, large.MaxTime, errOverdue)
		defer cancel()
		r.pace = NewThrottle((rate+large.Readers-1)/large.Readers, began)
	} else if readers := max(large.Readers, 1); start.Last != nil && r.request.Stretch > 1 {
		r.pace = NewThrottle((rate+readers-1)/readers, began)
	} else if start.Last == nil { // shorter ranges are throttled by the time between them
		r.pace = NewThrottle(rate, began)
	}

	err := Yielding(ctx, watcher, func(ctx context.Context, hasLock func()) error {
		hasLock()
		for _, m := range members {
			if err := r.readMember(ctx, m, c); err != nil {
				return err
			}
		}
		return nil
	})
	if errors.Is(context.Cause(ctx), errOverdue) {
		return errOverdue
	}

	if r.report.Seconds = time.Since(began).Seconds(); !isLarge { // the transaction of a usual range does not wait for targets
		r.report.Seconds -= r.out.Waited().Seconds()
	}
	return err
}

// readMember passes on the rows that the rules make of a chunk.
func (r *rangeRead) readMember(ctx context.Context, m *rangeMember, c sourcedb.Chunk) error {
	readRows := func(ctx context.Context, emit Emit) error { return m.scan.Scan.Read(ctx, c, emit) }
	if r.document != nil {
		r.report.Obstacle = DocumentsObstacle
		return r.readDocuments(ctx, readRows)
	}

	r.beginHashes(m)
	keys := NewKeyCheck(&m.Member)
	defer keys.Close()
	emit := func(t *sourcedb.Table, row *sourcedb.Row) (err error) {
		if r.pace.Wait(ctx); !m.Fits(t) {
			return tablescan.ErrChanged
		}

		matches, err := m.Projection.Matches(row)
		if err != nil {
			return err
		}
		if matches {
			size, err := r.appendToRange(r.out, m.Projection, row)
			if err != nil {
				return err
			}
			if size > r.settings.MaxRowBytes {
				return r.settings.RowTooLarge(m.Projection.NameRow(row), size)
			}
			if err := keys.Add(row); err != nil {
				return err
			}
		}
		return r.out.Add()
	}

	isRead, err := r.readInOfferedFormat(ctx, m, c, emit)
	if !isRead {
		err = readRows(ctx, emit)
	}
	if err != nil {
		return err
	}
	return keys.Finish()
}

// appendToRange appends a replicated row with its originals to the present piece of a range, and returns its size.
func (r *rangeRead) appendToRange(out *load.Output, p *rules.Projection, row *sourcedb.Row) (size int, err error) {
	r.originals = r.settings.OriginalsOf(r.originals, p, row)
	if err := r.prepareForOriginals(out, r.originals, p.HasVectors()); err != nil {
		return 0, err
	}

	start := len(out.Rows)
	if out.Rows, err = p.AppendRow(out.Rows, row); err == nil {
		err = r.hasher.addRow(row, out.Rows[start:], r.originals)
	}
	if out.HasOriginals() {
		out.Rows = connectapi.AppendBytes(out.Rows, r.originals)
	}
	return len(out.Rows) - start, err
}

// prepareForOriginals is called before each row of a range. A copier joins the pieces of a table with vectors, so those must all
// have the same form.
func (r *rangeRead) prepareForOriginals(out *load.Output, originals tablestream.Originals, hasVectors bool) error {
	if out.HasOriginals() || !r.settings.SendsOriginals || len(originals) == 0 && !hasVectors {
		return nil
	}
	return out.BeginOriginals()
}

// readDocuments passes on the documents of some roots. Their other rows are read over another connection, and may be newer.
func (r *rangeRead) readDocuments(ctx context.Context, readRoots sourcedb.ReadFunc) error {
	if _, err := r.joins.Connect(r.ctx); err != nil {
		return err
	}
	if err := r.joins.AwaitCommits(ctx); err != nil {
		return err
	}

	builder := r.document.NewBuilder(&r.joins)
	builder.LeftOut = documents.NewLeftOut(documents.LeftOutKeys{}, nil)
	err := Documents(ctx, r.document, builder, readRoots, func(document []byte, originals tablestream.Originals) error {
		r.pace.Wait(ctx)
		if err := r.prepareForOriginals(r.out, originals, len(r.document.Definition.Vectors) > 0); err != nil {
			return err
		}

		if r.out.Rows = append(r.out.Rows, document...); r.out.HasOriginals() {
			r.out.Rows = connectapi.AppendBytes(r.out.Rows, originals)
		}
		return r.out.Add()
	})
	r.leftOut = builder.LeftOut.Keys()
	return err
}
