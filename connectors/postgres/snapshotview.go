package postgres

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/conditions"
	"github.com/penstockio/penstock/connectors/postgres/internal/offsets"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/slots"
	"github.com/penstockio/penstock/internal/wait"
)

// view is a set of sessions that see exactly the transactions before a position of the log.
type view struct {
	position     pgoutput.LSN
	history      offsets.History // of a log that ends there
	publications []string        // that a stream from there can name
	readers      []*server.Conn
}

func (v *view) close() {
	for _, reader := range v.readers {
		reader.Close()
	}
	v.readers = nil
}

// openFirstView prepares the publications, and creates the slot unless it exists.
func (t *task) openFirstView(ctx context.Context, readers int) (*view, error) {
	s := t.settings
	if !s.Streams {
		return t.openViewWithoutSlot(ctx, readers)
	}

	slot, err := slots.Await(ctx, s, t.conn)
	if err != nil {
		return nil, err
	}
	if slot != nil && slot.IsLost {
		t.log.Warn("the slot is recreated", "reason", slots.DescribeLoss(s.Slot, slot))
		if err := t.conn.DropSlot(s.Slot); err != nil {
			return nil, err
		}
		slot = nil
	}

	if err := t.refreshCoverage(); err != nil {
		return nil, err
	}
	if err := t.coverage.CheckTableCount(); err != nil {
		return nil, err
	}

	checked, err := t.checkCoverage(t.coverage) // before there is a slot that would keep WAL
	if err != nil {
		return nil, err
	}
	t.coverage = checked

	always := func(*server.Table) bool { return true }
	t.coverage, err = t.coverage.Publish(t.conn, t.status, t.offset.Publications, always)
	t.hasPublishingFailed = err != nil
	if pausesTables := t.replicas != nil && t.coverage.Main != nil && !t.conn.IsBroken(); err != nil && !pausesTables {
		return nil, err
	}
	t.showCoverage()

	if slot != nil {
		return t.openLaterView(ctx, readers)
	}
	t.offset.MadeSlot = s.Slot
	return t.openView(ctx, server.NewSlot{Name: s.Slot, IsFailover: s.IsFailoverSlot}, readers)
}

// openLaterView opens a view with a slot that is dropped again at once.
func (t *task) openLaterView(ctx context.Context, readers int) (*view, error) {
	if !t.settings.Streams {
		return t.openViewWithoutSlot(ctx, readers)
	}
	return t.openView(ctx, temporarySlot(), readers)
}

func temporarySlot() server.NewSlot {
	return server.NewSlot{Name: fmt.Sprintf("penstock_view_%x", rand.Uint64()), IsTemporary: true}
}

func (t *task) openView(ctx context.Context, slot server.NewSlot, readers int) (*view, error) {
	r, err := t.conn.Replication(ctx)
	if err != nil {
		return nil, err
	}
	defer r.Close()

	position, snapshot, err := t.createSlot(ctx, r, slot)
	if err != nil {
		return nil, err
	}
	v := &view{
		position: position,
		history: offsets.History{
			System:    r.System,
			Timeline:  r.Timeline,
			IsStandby: r.IsStandby,
			Start:     position,
			QuietFrom: position,
			Sent:      position,
		},
		publications: t.coverage.PublicationNames(),
	}
	return v, t.addReaders(ctx, v, snapshot, readers)
}

// unknownPosition is that of a snapshot of a server that does not tell its own. Zero would mean that there is no offset.
const unknownPosition pgoutput.LSN = 1

// openViewWithoutSlot opens a view whose position is only roughly known.
func (t *task) openViewWithoutSlot(ctx context.Context, readers int) (*view, error) {
	exporter, err := t.conn.Sibling(ctx)
	if err != nil {
		return nil, err
	}
	defer exporter.Close()

	v := &view{}
	switch v.position, err = exporter.LogEnd(); {
	case server.IsRefusalOfWALFunction(err):
		v.position = unknownPosition
	case err != nil:
		return nil, err
	}
	snapshot, err := exporter.ExportSnapshot()
	if err != nil {
		return nil, err
	}
	return v, t.addReaders(ctx, v, snapshot, readers)
}

// createSlot creates a slot, and meanwhile shows what the server waits for.
func (t *task) createSlot(ctx context.Context, r *server.Replication, slot server.NewSlot) (pgoutput.LSN, string, error) {
	ctx, stop := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for pause := time.Second; wait.Sleep(ctx, pause); pause = t.settings.CheckInterval {
			t.status.SetWaiting(describeSlotBlockers(t.conn))
		}
	})

	position, snapshot, err := r.CreateSlot(slot)
	stop()
	watching.Wait()
	t.status.SetWaiting("")

	if server.Code(err) == server.CodeLockTimeout {
		err = fmt.Errorf("%w; it needs %s", err, describeSlotBlockers(t.conn))
	}
	return position, snapshot, err
}

func describeSlotBlockers(conn *server.Conn) string {
	if conn.IsStandby {
		return "the primary's next list of open transactions; to hurry that, run SELECT pg_log_standby_snapshot() there"
	}
	oldest, _, _ := conn.OldestTransactions() // a broken connection shows elsewhere
	return "the end of the transactions that are open, before a slot can be created: " + oldest
}

// addReaders opens the sessions of a view. It is content with fewer if the server has no more connections.
func (t *task) addReaders(ctx context.Context, v *view, snapshot string, count int) error {
	for len(v.readers) < count {
		reader, err := t.conn.Sibling(ctx)
		if server.Code(err) == server.CodeTooManyConnections && len(v.readers) > 0 {
			t.log.Warn("the server allows too few connections for snapshot.max.threads", "threads", len(v.readers))
			return nil
		}

		if err == nil {
			v.readers = append(v.readers, reader)
			err = reader.ImportSnapshot(snapshot, t.settings.LockTimeout)
		}
		if err != nil {
			v.close()
			return err
		}
	}
	return nil
}

// viewWait is the time in which a view is wanted, and the stream still goes on. A view can't be opened before the open
// transactions have ended. And the server has to keep old rows for it, so the stream should have caught up.
type viewWait struct {
	logEnd    pgoutput.LSN
	open      []uint32
	since     time.Time
	checkedAt time.Time
	blockers  string

	isDefined func() (bool, error) // see areQueuedTablesDefined; nil until the look has begun
}

// wantsView reports whether there are tables to read, or publications that the stream does not name yet.
func (t *task) wantsView() bool {
	const pauseAfterFailure = time.Minute
	if len(t.offset.ConsistentJobs) == 0 && !t.hasNewPublication() {
		return false
	}
	return time.Since(t.viewFailedAt) > pauseAfterFailure
}

func (t *task) hasNewPublication() bool {
	c := t.coverage
	isNew := func(p *server.Publication) bool { return p != nil && !slices.Contains(t.offset.Publications, p.Name) }
	return c.Main != nil && (isNew(c.Main) || isNew(c.Inserts))
}

// IsSnapshotDue implements [cdc.SnapshotScheduler].
func (s *stream) IsSnapshotDue() (_ bool, err error) {
	defer s.showViewWait()
	if !s.wantsView() {
		s.viewWait = nil
		return false, nil
	}

	if s.definesByLook() {
		if s.viewWait == nil {
			s.viewWait = &viewWait{}
		}
		isDefined, err := s.areQueuedTablesDefined(s.viewWait)
		if isDefined {
			s.endedForLook = s
		}
		return isDefined, err
	}

	w := s.viewWait
	if w != nil && time.Since(w.checkedAt) < idleWait {
		return false, nil
	}
	open, err := s.conn.OpenTransactions()
	if err != nil {
		return false, err
	}

	if w == nil || w.since.IsZero() {
		w = &viewWait{open: open, since: time.Now()}
		if w.logEnd, err = s.awaitedEnd(); err != nil {
			return false, err
		}
		s.viewWait = w
	}
	w.checkedAt, w.blockers = time.Now(), ""
	w.open = slices.DeleteFunc(w.open, func(xid uint32) bool { return !slices.Contains(open, xid) })

	if len(w.open) > 0 && time.Since(w.since) > time.Second {
		w.blockers, _, err = s.conn.OldestTransactions()
	}
	return len(w.open) == 0 && s.offset.Position >= w.logEnd && !s.replay.isRunning, err
}

// showViewWait tells the tables of a pipeline what their loads wait for.
func (s *stream) showViewWait() {
	switch w := s.viewWait; {
	case s.replicas == nil:
	case w == nil || w.blockers == "":
		s.replicas.SetLoadsWaiting("")
	default:
		s.replicas.SetLoadsWaiting("the end of open transactions: " + w.blockers)
	}
}

// describe returns a part of the task's activity. The wait may be nil.
func (w *viewWait) describe() string {
	if w == nil || w.blockers == "" {
		return ""
	}
	return "; a snapshot waits for the end of open transactions: " + w.blockers
}

// postponeView lets the stream go on after a view could not be opened, unless that may mend itself or the first snapshot
// needs it.
func (t *task) postponeView(err error) error {
	if !isFinal(err) || t.offset.IsInFirstSnapshot() {
		return err
	}

	t.viewFailedAt = time.Now()
	t.status.SetWarning(conditions.SnapshotPostponed, relational.NoRemedy,
		errorText("a snapshot can't begin, and is tried again each minute: ", err))
	return nil
}

// isFinal reports whether a snapshot would fail again at once.
func isFinal(err error) bool {
	return !server.IsTransient(err) && !errors.Is(err, server.ErrTableChanged) && !errors.Is(err, context.Canceled)
}
