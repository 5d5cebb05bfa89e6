package source

import (
	"cmp"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source/outbox"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// The position of a record is made of a [sourcedb.Place], and of a number that orders the records there:
//
//	in a transaction    era<<32 | file,  2*offset + 1,  8*index + slot
//	between two         era<<32 | file,  2*offset,      microseconds since 1970
//
// The first kind is the same whenever the log is read. The second is later than all that an earlier task has sent there.

// These are the slots of the records that one change of the log can lead to.
const (
	invalidSlot = iota + 1
	dropSlot
	describeSlot
	deleteSlot // also of a truncate
	insertSlot // also of an update

	slotCount = 8
)

// maxSpareBuffers limits the memory for pending rows that is kept between two flushes.
const maxSpareBuffers = 8

// streamWriter makes the records of table streams.
type streamWriter struct {
	db          Database
	outbox      *outbox.Outbox
	scheduler   *load.Scheduler
	settings    *tableread.Settings
	staleReason string // see Config
	state       *taskState

	hidingID   string
	structures interface {
		dataFor(s *tableStream, h *streamformat.Header, data []byte) []byte
	}

	isInTransaction bool
	at              streamformat.Position // of the present change, without its slot
	millis          int64                 // when that was committed
	clock           int64                 // see nextTime

	run        streamformat.Run // without the rules
	resumption streamformat.Resumption

	commits *commitWriter // nil unless a sink keeps transactions whole

	withPending  []*tableStream
	pendingBytes int
	spare        [][]byte

	// floor is at or after all that earlier tasks have sent. Documents are not repeated exactly when the log is read again, so
	// their records must not be taken for repeats.
	floor streamformat.Position
}

// pendingRows are the changes, or the rows of a load, that the next record of a stream will have.
type pendingRows struct {
	header streamformat.Header
	data   []byte

	// These are for commits. The first earlierBytes of data are of earlier transactions than the last change.
	last, earlierLast streamformat.Position
	earlierBytes      int

	vectorBytes int // that the worker will add to the rows
}

// enterLog starts a new era if a place is in a new log, so that its positions sort after all earlier ones. It reports
// whether the new log replaces a known one.
func (w *streamWriter) enterLog(place sourcedb.Place) bool {
	if place.Log == w.state.Log || place.Log == "" {
		return false
	}

	isOther := w.state.Log != ""
	w.state.Era, w.state.Log = w.state.Era+1, place.Log
	w.nameLog()
	w.scheduler.Loads.RefreshAll() // their readers compare their servers with a place in the log
	return isOther
}

func (w *streamWriter) fileOf(place sourcedb.Place) uint64 {
	return uint64(w.state.Era)<<32 | uint64(place.File)
}

// position returns the position of a record that is sent now.
func (w *streamWriter) position(slot uint64) streamformat.Position {
	if w.isInTransaction {
		return streamformat.Position{w.at[0], w.at[1], w.at[2] + slot}
	}

	place := w.db.Place()
	return streamformat.Position{w.fileOf(place), 2 * place.Offset, uint64(w.nextTime())}
}

// aboveFloor returns p if it is above the floor. Otherwise it returns a new position after all that earlier tasks have sent.
func (w *streamWriter) aboveFloor(p streamformat.Position) streamformat.Position {
	floor := w.floor
	if (streamformat.Position{p[0], p[1]}).Compare(floor) > 0 {
		return p
	}
	return streamformat.Position{floor[0], floor[1], uint64(w.nextTime())}
}

// nextTime returns the current time in microseconds. Its results increase strictly.
func (w *streamWriter) nextTime() int64 {
	w.clock = max(w.clock+1, time.Now().UnixMicro())
	return w.clock
}

func (w *streamWriter) commitMillis() int64 {
	if w.isInTransaction {
		return w.millis
	}
	return time.Now().UnixMilli()
}

// send adds a record after the pending rows. It skips Invalid and Drop records for a table that no sink knows yet.
func (w *streamWriter) send(s *tableStream, header streamformat.Header, data []byte) {
	isAboutOldRows := header.Kind == streamformat.Invalid || header.Kind == streamformat.Drop
	if s.definition == nil || s.isSilent || isAboutOldRows && !s.isSent {
		return
	}

	w.commits.beginStatement()
	w.sendPending(s)
	if isAboutOldRows || header.Kind == streamformat.Truncate || header.Kind == streamformat.LoadBegin {
		s.noteChange(nil)
	}

	w.addRecord(s, header, data, header.Position)
}

// addRecord adds a record at once. last is its position, or that of its last change.
func (w *streamWriter) addRecord(s *tableStream, header streamformat.Header, data []byte, last streamformat.Position) {
	if s.definition == nil || s.isSilent {
		return
	}

	if s.document != nil && header.Kind != streamformat.Changes {
		header.Position = w.aboveFloor(header.Position)
	}
	if header.Kind == streamformat.Describe && header.Ranges == nil {
		header.LoadsFor = w.scheduler.Loads.LoadsFor(s.route.Topic)
	}
	if header.Kind == streamformat.Describe {
		header.Hidden = s.hidden
	}
	if header.Millis == 0 {
		header.Millis = w.commitMillis()
	}

	if header.Kind == streamformat.Invalid && w.hasNoLog() {
		header.IsRewrite = true
	}
	header.Commit, header.HidingID = w.commits.list(s, last, header.LosesChanges()), w.hidingID
	w.addRun(s, &header)
	header.SendsOriginals, header.BaseEpoch, header.FieldIDs = w.settings.SendsOriginals, s.base, s.fieldIDs
	header.MayRepeatKeys = s.mayRepeatKeys && header.Kind == streamformat.Changes
	if s.gapReason != "" {
		header.FollowsGap, header.Reason, s.gapReason = true, s.gapReason, ""
	}
	data = w.structures.dataFor(s, &header, data)

	record := streamformat.Record{Header: header, Definition: s.definition, Data: data}
	w.outbox.AddValue(s.route, record.Append)
	s.isSent = true
}

// hasNoLog reports whether the source only knows the states of its tables, and not their changes.
func (w *streamWriter) hasNoLog() bool { return w.staleReason != "" }

func (w *streamWriter) sendPending(s *tableStream) {
	pending := s.pending
	if pending.header.Kind == "" {
		return
	}

	s.pending = pendingRows{}
	w.pendingBytes -= len(pending.data) + len(pending.header.Details)
	w.addRecord(s, pending.header, pending.data, cmp.Or(pending.header.Position, pending.last))
	if len(w.spare) < maxSpareBuffers && cap(pending.data) <= 2*streamformat.BlockBytes {
		w.spare = append(w.spare, pending.data[:0])
	}
}

func (w *streamWriter) sendAllPending() {
	for _, s := range w.withPending {
		w.sendPending(s)
	}
	clear(w.withPending)
	w.withPending = w.withPending[:0]
}

// pendingFor returns the pending rows of a stream, with room for size more bytes. If there are none yet, the caller must
// complete the header.
func (w *streamWriter) pendingFor(s *tableStream, kind streamformat.Kind, size int) *pendingRows {
	const changeOverhead = 64
	p := &s.pending
	if p.header.Kind != kind || len(p.data)+size+changeOverhead > streamformat.BlockBytes || p.vectorBytes >= maxVectorBytes {
		w.sendPending(s)
	}
	if s.definition != nil {
		p.vectorBytes += s.definition.VectorBytes()
	}

	if p.header.Kind == "" {
		if kind == streamformat.Block {
			w.commits.beginStatement()
		}
		p.header = streamformat.Header{Kind: kind, Millis: w.commitMillis()}
		w.withPending = append(w.withPending, s)
		if last := len(w.spare) - 1; last >= 0 {
			p.data, w.spare = w.spare[last], w.spare[:last]
		}
	}
	return p
}

func (w *streamWriter) appendChange(s *tableStream, c *streamformat.Change, slot uint64) {
	w.appendDetailed(s, c, slot, nil)
}

// appendDetailed adds a change with its detail, which may be nil.
func (w *streamWriter) appendDetailed(s *tableStream, c *streamformat.Change, slot uint64, d *streamformat.Detail) {
	s.noteChange(c)
	s.noteWholeRow(c)

	// A repair or a comparison leaves the keys that change meanwhile to the stream, so targets must write their whole rows.
	if len(s.watches)+len(s.wholeRows) > 0 {
		c.Unchanged = c.Unchanged[:0]
	}
	w.appendFor(0, s, c, slot, d)
}

// appendFor adds a change for the target of the comparison with a generation, or with 0 for all targets.
func (w *streamWriter) appendFor(generation int64, s *tableStream, c *streamformat.Change, slot uint64, d *streamformat.Detail) {
	if s.pending.header.Generation != generation {
		w.sendPending(s)
	}
	c.Position = w.position(slot)
	if s.document != nil {
		c.Position = w.aboveFloor(c.Position)
	}

	room := len(c.Row) + len(c.Originals)
	if d != nil {
		room += inHeader(len(s.pending.header.Details) + len(d.Before))
	}
	p := w.pendingFor(s, streamformat.Changes, room)
	p.header.Generation = generation
	if w.isInTransaction {
		p.header.SpanMillis = w.millis - p.header.Millis
	}
	if earlier := len(p.header.Details); d != nil {
		d.Position = c.Position
		p.header.Details = p.header.Details.Append(d)
		w.pendingBytes += len(p.header.Details) - earlier
	}

	p.header.HasOriginals = p.header.HasOriginals || len(c.Originals) > 0
	p.header.Unchanged = p.header.Unchanged.Append(c)
	size := len(p.data)
	w.commits.noteChange(p, c.Position)
	p.data = streamformat.AppendChange(p.data, c)
	w.pendingBytes += len(p.data) - size
	if s.wasScheduled {
		w.scheduler.Loads.NoteChanges(s.route.Topic, len(p.data)-size)
	}
}

// appendToBlock adds a row of a load that passes through the stream's topic.
func (w *streamWriter) appendToBlock(s *tableStream, row []byte, originals tablestream.Originals) {
	if len(originals) > 0 && !s.pending.header.HasOriginals { // the rows so far are not followed by theirs
		w.sendPending(s)
	}

	block := w.pendingFor(s, streamformat.Block, len(row)+len(originals))
	if h := &block.header; h.Rows == 0 {
		h.Position, h.Generation, h.MayOverlap = w.position(describeSlot), s.load.Generation, s.load.mayOverlap
	}
	block.header.Rows++
	block.header.HasOriginals = block.header.HasOriginals || len(originals) > 0

	size := len(block.data)
	block.data = append(block.data, row...)
	if block.header.HasOriginals {
		block.data = connectapi.AppendBytes(block.data, originals)
	}
	w.pendingBytes += len(block.data) - size
}

// maxVectorBytes limits by how much a record grows when the worker fills in the vectors of its rows.
const maxVectorBytes = 2 << 20

// beginRun notes where the task begins. It is called before the task has moved in its log.
func (w *streamWriter) beginRun() {
	w.run.ID = max(time.Now().UnixMicro(), w.state.Run+1)
	if w.hasNoLog() {
		return
	}

	place := w.db.Place()
	w.resumption = streamformat.Resumption{After: w.state.Run, Position: streamformat.Position{w.fileOf(place), 2 * place.Offset}}
	w.nameLog()
}

func (w *streamWriter) nameLog() {
	if !w.hasNoLog() {
		w.run.Log = rules.Digest(w.state.Log)[:12]
	}
}

// addRun adds to a header what a sink needs to go on after a restore.
func (w *streamWriter) addRun(s *tableStream, h *streamformat.Header) {
	h.Run = w.run
	h.Run.Rules = s.rules
	if !w.run.HasLog() {
		return
	}

	w.state.Run = w.run.ID
	h.IsCaughtUp = w.state.isCaughtUp && (h.Kind == streamformat.Describe || h.Kind == streamformat.Drop)
	if !s.isResumed {
		h.Resumes, s.isResumed = &w.resumption, true
	}
}
