package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/conditions"
	"github.com/penstockio/penstock/connectors/postgres/internal/offsets"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/publications"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

const (
	// idleWait is how long the task waits for a message within a transaction, and between two looks at the server.
	idleWait = 200 * time.Millisecond

	// firstMaxSilence is how long a server may at least be silent. See explainStreamError.
	firstMaxSilence = time.Minute
)

// stream is a task while it reads the slot over one connection.
type stream struct {
	*task
	catalogs catalogReads

	in  *pgoutput.Stream
	end pgoutput.LSN // where it stops; zero if it does not

	tables      map[uint32]*streamedTable
	sender      sender
	incremental incremental
	viewWait    *viewWait // nil unless a view is wanted

	replay   replay
	resumed  offsets.PartialTransaction // what an earlier stream has sent of a transaction
	startEnd pgoutput.LSN               // of the log, when the stream began

	isIdle      bool // the server had nothing more to send
	surveyedAt  time.Time
	surveyedEnd pgoutput.LSN // of the log, before the last survey

	areNamesChecked bool // against that survey
	dropped         droppedTables

	// These are for table streams.
	look          *look // that the stream has yet to reach; nil if there is none
	appliedLooks  int
	settled       catalogMoment // of the last survey, unless something has to be looked at again
	tail          walTail
	lastDescribed uint32 // the OID in the last message, if that was a Relation message
}

// Follow implements [cdc.Log].
func (t *task) Follow(ctx context.Context, run func(cdc.Stream) error) error {
	return t.withStream(ctx, 0, func(s *stream) error {
		if err := s.surveyTables(); err != nil {
			return err
		}
		if t.isSnapshotDue {
			t.planFirstSnapshot()
		}
		return run(s)
	})
}

// followLogTo follows the log exactly up to a position.
func (t *task) followLogTo(ctx context.Context, end pgoutput.LSN) error {
	return t.withStream(ctx, end, func(s *stream) error {
		return t.driver.CatchUp(ctx, s, func() bool { return t.offset.Position >= end })
	})
}

// withStream calls follow with a stream that begins at the offset.
func (t *task) withStream(ctx context.Context, end pgoutput.LSN, follow func(*stream) error) error {
	s := &stream{task: t, end: end, tables: map[uint32]*streamedTable{}}
	s.sender.stream, s.incremental.stream = s, s

	// The stream outlives ctx for a moment, to tell the server what was acknowledged last.
	streamCtx, abort := context.WithCancel(context.WithoutCancel(ctx))
	defer abort()
	stopAborting := context.AfterFunc(ctx, abort)
	err := s.start(streamCtx)
	stopAborting()
	if err != nil {
		return t.explainStreamError(err)
	}

	t.acks.Attach(s.in)
	defer t.acks.Attach(nil)
	defer s.in.Close()

	if err = s.checkSlotAgain(); err == nil {
		s.report()
		err = follow(s)
	}
	t.out.AbandonTransaction()
	return t.explainStreamError(err)
}

func (s *stream) start(ctx context.Context) error {
	r, err := s.conn.Replication(ctx)
	if err != nil {
		return err
	}
	defer r.Close()

	slot, err := s.fitOffset(ctx, r)
	if err != nil {
		return err
	}
	if err := s.prepareStream(r, slot); err != nil {
		return err
	}

	s.log.Info("reading the slot", "slot", s.settings.Slot, "position", s.offset.Position.String(), "server", r.Address(),
		"publications", strings.Join(s.offset.Publications, ","))
	s.resumed, s.startEnd = s.offset.Partial, slot.LogEnd
	s.in, err = r.Stream(ctx, server.StreamRequest{
		Slot:         s.settings.Slot,
		Publications: s.offset.Publications,
		Start:        s.planReplay(slot),
		HasMessages:  s.settings.SendsMessages,
		Origin:       s.settings.OriginFilter,
		Options: pgoutput.Options{
			StatusInterval:  s.settings.StatusInterval,
			MaxSilence:      firstMaxSilence << s.silences,
			ConfirmsNothing: !s.settings.FlushesLSN,
		},
	})
	return err
}

func (s *stream) prepareStream(r *server.Replication, slot *server.Slot) (err error) {
	if s.offset.Publications == nil { // the offset is Debezium's
		s.offset.Publications = []string{s.settings.Publication}
	}
	if s.settings.IsFailoverSlot && !slot.IsFailover {
		if err := r.EnableFailover(s.settings.Slot); err != nil {
			return fmt.Errorf("applying slot.failover to slot %s: %w", s.settings.Slot, err)
		}
	}

	if before := s.endedForLook; before != nil {
		s.incremental.streamed, s.endedForLook = before.incremental.streamed, nil
		return nil
	}
	s.earlierWriters, err = s.conn.OpenTransactions()
	return err
}

// checkSlotAgain makes sure that nobody has moved the slot between its check and the start of the stream.
func (s *stream) checkSlotAgain() error {
	slot, err := s.conn.Slot(s.settings.Slot)
	if slot == nil {
		return err
	}
	if err := s.fitPosition(slot); err != nil {
		return err
	}

	s.in.Confirm(slot.Confirmed) // older servers would move the slot back to an earlier position
	if !s.replay.isRunning {
		s.acks.Allow(s.offset.History)
	}
	return nil
}

func (t *task) explainStreamError(err error) error {
	const maxDoublings = 6
	o, inserts := &t.offset, t.settings.InsertPublication()

	switch {
	case errors.Is(err, pgoutput.ErrSilent):
		// A server may also be busy with a very large transaction, and would begin it again each time.
		t.silences = min(t.silences+1, maxDoublings)

	case server.Code(err) == server.CodeFileMissing:
		return lostLog(t.settings, "slot %s needs a file that the server no longer has, as after pg_resetwal (%s)",
			t.settings.Slot, err.Error())

	case pgoutput.IsPublicationMissing(err) && strings.Contains(err.Error(), inserts) && slices.Contains(o.Publications, inserts):
		t.usePublications(slices.DeleteFunc(slices.Clone(o.Publications), func(name string) bool { return name == inserts }))
		t.status.ShowTaskLoss(conditions.PublicationDropped, relational.Rebuild, "publication %s was dropped, or the server was "+
			"restored from a backup. Its tables are read again, so their rows come twice. After a restore, %s",
			inserts, t.settings.NewSnapshotAdvice())
		return fmt.Errorf("publication %s was dropped, so its tables are read again, and %w", inserts, server.ErrNotYet)

	case pgoutput.IsPublicationMissing(err):
		return lostLog(t.settings, "publication %s did not exist when a change after %s was made, so slot %s can't send that. "+
			"It was dropped, or is newer than the slot, or publication.name is wrong (%s)",
			o.Publications[0], o.Position, t.settings.Slot, err.Error())
	}
	return err
}

// usePublications sets the publications that later streams name.
func (t *task) usePublications(names []string) {
	if !slices.Equal(names, t.offset.Publications) {
		t.offset.Publications = names
		t.offset.ForgetLast() // it can't be read again with these
	}
}

// ReadNext implements [cdc.Stream].
func (s *stream) ReadNext(ctx context.Context, patience time.Duration) error {
	m, err := s.next(ctx, patience)
	if err != nil {
		return err
	}
	if err := s.checkPartial(m); err != nil {
		return err
	}
	if s.replay.isRunning {
		if err := s.checkReplay(m); err != nil {
			return err
		}
	}

	s.isIdle = m.Kind == pgoutput.Nothing || m.Kind == pgoutput.Keepalive
	switch {
	case m.Kind == pgoutput.Nothing:
	case m.Kind == pgoutput.Begin && s.end != 0 && m.Transaction.Commit >= s.end:
		s.advance(s.end)
	case m.Kind == pgoutput.Begin:
		return s.sender.sendTransaction(ctx, m)
	case m.Kind == pgoutput.Keepalive:
		s.advance(m.LSN)
	case m.Kind == pgoutput.Logical:
		return s.sender.sendLoneMessage(m)
	default:
		return fmt.Errorf("%w of kind %q outside a transaction", pgoutput.ErrMalformed, byte(m.Kind))
	}
	return nil
}

func (s *stream) next(ctx context.Context, patience time.Duration) (*pgoutput.Message, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}

	m, err := s.in.Next(patience)
	if err == nil && s.conn.Charset != nil {
		decodeTexts(m, s.conn.Charset)
	}
	return m, err
}

// decodeTexts converts a message that is in the encoding of the database.
func decodeTexts(m *pgoutput.Message, charset *server.Charset) {
	switch m.Kind {
	case pgoutput.TypeName, pgoutput.Origin, pgoutput.Logical:
		m.Name = charset.DecodeName(m.Name)

	case pgoutput.Insert, pgoutput.Update, pgoutput.Delete:
		for i := 0; m.HasOld && i < len(m.Old); i++ {
			m.Old[i].Text = charset.Decode(m.Old[i].Text)
		}
		for i := 0; m.Kind != pgoutput.Delete && i < len(m.New); i++ {
			m.New[i].Text = charset.Decode(m.New[i].Text)
		}

	case pgoutput.Describe:
		r := m.Relation
		r.Schema, r.Name = charset.DecodeName(r.Schema), charset.DecodeName(r.Name)
		for i := range r.Columns {
			r.Columns[i].Name = charset.DecodeName(r.Columns[i].Name)
		}
	}
}

// advance moves the offset to a position before which all transactions were sent.
func (s *stream) advance(position pgoutput.LSN) {
	if s.end != 0 {
		position = min(position, s.end)
	}
	s.offset.Position = max(s.offset.Position, position)

	if hasCaughtUp := s.offset.Position >= s.startEnd; hasCaughtUp {
		s.offset.Partial = offsets.PartialTransaction{} // a transaction that an earlier stream has begun would have come by now
		s.silences = 0
	}
}

// Maintain implements [cdc.Maintainer].
func (s *stream) Maintain(_ context.Context, now time.Time) error {
	if now.Sub(s.surveyedAt) >= s.settings.CheckInterval {
		if err := s.surveyIfChanged(); err != nil {
			return err
		}
	}
	if err := s.finishLook(now); err != nil {
		return err
	}
	if err := s.settleTail(now); err != nil {
		return err
	}
	return s.checkSchemaNames()
}

// catalogMoment is an edition of a large catalog, with the time at which it was current.
type catalogMoment struct {
	edition int64
	at      time.Time
}

// maxSurveyRest bounds the time between two surveys of a large catalog. Its edition does not cover everything, such as
// privileges.
const maxSurveyRest = 20 * time.Second

// surveyIfChanged is like surveyTables, but leaves a pipeline's large catalog alone while that stays the same. A survey
// takes time for each table, even if it reads none from the server.
func (s *stream) surveyIfChanged() (err error) {
	if s.replicas == nil || s.end != 0 || s.look != nil {
		return s.surveyTables()
	}

	now := catalogMoment{at: time.Now()}
	if now.edition, err = s.conn.CatalogEdition(); err != nil {
		return err
	}
	if now.edition != 0 && now.edition == s.settled.edition && now.at.Sub(s.settled.at) < maxSurveyRest {
		s.monitor.NoteSurvey()
		s.postponeSurvey(time.Since(now.at))
		return nil
	}

	if err := s.surveyTables(); err != nil || s.hasPublishingFailed {
		return err
	}
	s.settled = now
	return nil
}

// postponeSurvey lets the next survey wait in proportion to the last one. With many tables, the catalog must not take all of
// the task's time. But DDL should not wait long either.
func (s *stream) postponeSurvey(took time.Duration) {
	const idleFactor, longPause = 10, 10 * time.Second
	s.surveyedAt = time.Now().Add(min(idleFactor*took, max(longPause, 2*took)))
}

// surveyTables looks for new tables. It does nothing while the stream is followed up to a view, since that view would
// not have the tables that it finds.
func (s *stream) surveyTables() (err error) {
	if s.end != 0 {
		return nil
	}
	if s.surveyedEnd, err = s.conn.LogEnd(); err != nil {
		return err
	}
	countBefore, started := s.newTableCount, time.Now()
	if err := s.syncTables(); err != nil {
		return err
	}
	if s.newTableCount != countBefore { // the job that is running may have to start again
		s.driver.RestartIncremental()
	}

	s.surveyedAt = time.Now()
	s.forgetDroppedTables()
	if len(s.offset.ConsistentJobs) == 0 {
		s.status.Clear(conditions.SnapshotPostponed, connectapi.Subject{})
	}
	s.areNamesChecked = false
	if s.replicas != nil && s.look == nil {
		err := s.beginLook()
		s.postponeSurvey(time.Since(started))
		return err
	}
	return s.forgetDroppedColumns()
}

func (s *stream) report() {
	_ = s.driver.Report(s) // only an error of Lag would come
}

// Lag implements [cdc.Stream].
func (s *stream) Lag(metrics map[string]float64) (cdc.Lag, error) {
	bytes := s.monitor.BytesAfter(s.offset.Position)
	if committed := time.UnixMicro(s.offset.Micros); s.isIdle && bytes == 0 {
		s.capturedUntil = time.Now()
	} else if committed.After(s.capturedUntil) {
		s.capturedUntil = committed
	}

	s.counts.addTo(metrics)
	return cdc.Lag{
		Seconds: max(int64(time.Since(s.capturedUntil).Seconds()), 0),
		Bytes:   bytes,
		Details: s.viewWait.describe() + s.describeInsertOnly() + s.monitor.DescribeSlot(),
	}, nil
}

func (t *task) describeInsertOnly() string {
	if t.insertOnly == "" {
		return ""
	}
	return "; only inserts of " + t.insertOnly + " (no replica identity)"
}

func (t *task) refreshCoverage() error {
	c, err := publications.Survey(t.settings, t.conn, t.offset.Publications)
	if err == nil {
		t.coverage = c
	}
	return err
}
