package herder

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/kafka/table"
	"github.com/penstockio/penstock/worker/topics"
)

// writeGate lets this worker write to the config topic, one write at a time. It owns the worker's right to write
// configurations, and the [topics.ConfigWriter] that comes with it.
//
// Every worker may write target states and log levels. All else is written by the leader of the group alone.
// But a worker may believe that it leads when another one has taken over. So all leaders write through the
// same transactional id: whoever acquires it fences the previous holder, on any broker. The right has these
// states:
//
//	following → elected     a rebalance made this worker the leader
//	elected   → writing     it has acquired the transactional id, for its first write
//	writing   → elected     a write failed, so the id has to be acquired again
//	writing   → fenced      another worker has acquired the id
//	fenced    → elected     another rebalance made this worker the leader again
//	any       → following   another worker leads, or this one is out of its group
//
// It is safe for concurrent use.
type writeGate struct {
	topic           *topics.Config
	transactionalID string
	membership      *membership
	lease           func() error    // see group.Member.Lease
	rebalance       func()          // asks for a rebalance
	workerCtx       context.Context // ends when the worker stops
	log             *slog.Logger

	mu    sync.Mutex
	state writeRight
	term  int // counts the rebalances that made this worker the leader

	turn   *semaphore.Weighted  // held by the write in progress
	writer *topics.ConfigWriter // has the transactional id; belongs to the holder of turn
}

func newWriteGate(workerCtx context.Context, cfg Config, membership *membership, log *slog.Logger) *writeGate {
	return &writeGate{
		topic:           cfg.Configs,
		transactionalID: "connect-cluster-" + cfg.Group, // that of Kafka Connect's leaders
		membership:      membership,
		lease:           cfg.Lease,
		rebalance:       cfg.Rebalance,
		workerCtx:       workerCtx,
		log:             log,
		turn:            semaphore.NewWeighted(1),
	}
}

type writeRight int

const (
	// following: another worker leads, or this one is out of its group.
	following writeRight = iota

	// elected: this worker leads. It acquires the transactional id with its next write.
	elected

	// writing: this worker leads and holds the transactional id.
	writing

	// fenced: the last rebalance made this worker the leader, but another one has acquired the transactional
	// id since. It probably leads, so this worker must not take the id back before another rebalance has made
	// it the leader again.
	fenced
)

// writeTimeout bounds a write with everything for which it waits: the worker's membership, earlier writes,
// and the broker.
const writeTimeout = 30 * time.Second

// elect, noteAcquired, noteFailure and resign are the only methods that change the state.

// elect notes that a rebalance has made this worker the leader.
func (g *writeGate) elect() {
	g.mu.Lock()
	defer g.mu.Unlock()

	g.term++
	if g.state != writing {
		g.state = elected
	}
}

// noteAcquired notes that this worker holds the transactional id.
func (g *writeGate) noteAcquired() {
	g.mu.Lock()
	defer g.mu.Unlock()

	if g.state == elected {
		g.state = writing
	}
}

// noteFailure notes that a write has failed. term is the one in which it began: if the worker was elected again
// since, it may acquire the transactional id again even if it was fenced.
func (g *writeGate) noteFailure(err error, term int) {
	g.mu.Lock()
	defer g.mu.Unlock()

	if g.state != writing {
		return
	}
	g.state = elected
	if errors.Is(err, table.ErrFenced) && g.term == term {
		g.state = fenced
	}
}

// resign notes that this worker does not lead.
func (g *writeGate) resign() {
	g.mu.Lock()
	defer g.mu.Unlock()

	g.state = following
	go g.closeIfFollowing()
}

// closeIfFollowing waits until a write in progress has ended, and closes the writer's connections if this worker still
// does not lead then.
func (g *writeGate) closeIfFollowing() {
	_ = g.turn.Acquire(context.Background(), 1) // can't fail, since this context never ends
	defer g.turn.Release(1)

	if state, _ := g.get(); state == following {
		g.closeWriter()
	}
}

func (g *writeGate) get() (state writeRight, term int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.state, g.term
}

// write calls do, which may write what every worker may write. Before that, it waits until earlier writes have ended
// and, if the worker has lost its membership, until it is a member again.
//
// The context that do gets ends writeTimeout after the call of write, or when the worker stops. It does not end when
// the caller goes away, so that a write is not given up halfway.
func (g *writeGate) write(ctx context.Context, do func(ctx context.Context) error) error {
	deadline := time.Now().Add(writeTimeout)
	if err := g.waitForTurn(ctx, deadline); err != nil {
		return err
	}
	defer g.turn.Release(1)

	ctx, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	defer stop(nil)
	defer context.AfterFunc(g.workerCtx, func() { stop(errStopping) })()
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()

	return do(ctx)
}

// waitForTurn waits until it is the caller's turn to write.
func (g *writeGate) waitForTurn(ctx context.Context, deadline time.Time) error {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()

	g.membership.awaitBroker(ctx)
	if err := g.membership.awaitRejoined(ctx); err != nil {
		return err
	}
	if err := g.turn.Acquire(ctx, 1); err != nil {
		return errs.Errorf(errs.Failed,
			"Nothing was changed: a write before this one still waits for the broker (%v); "+
				"try again when /health is healthy", err)
	}
	if g.workerCtx.Err() != nil {
		g.turn.Release(1)
		return errs.Errorf(errs.Failed, "Nothing was changed: %v", errStopping)
	}
	return nil
}

// writeAsLeader calls do, which may write what only the leader may write. The error is of kind
// [errs.Rebalancing] if this worker does not lead, or turns out not to lead any more.
func (g *writeGate) writeAsLeader(
	ctx context.Context, do func(ctx context.Context, w *topics.ConfigWriter) error,
) error {
	return g.write(ctx, func(ctx context.Context) error {
		term, err := g.ensureTransactionalID(ctx)
		if err != nil {
			return err
		}

		err = do(ctx, g.writer)
		if writerErr := g.writer.Err(); writerErr != nil {
			g.recoverFromFailure(writerErr, term)
		}
		if errors.Is(err, table.ErrFenced) {
			return errs.Errorf(errs.Rebalancing, "%v", err)
		}
		return err
	})
}

// ensureTransactionalID makes sure that this worker holds the transactional id. It returns the term in which that is so.
//
// It waits for the lease: without it another worker may lead by now, and must not be fenced.
func (g *writeGate) ensureTransactionalID(ctx context.Context) (term int, err error) {
	for {
		state, term := g.get()
		if state == following || state == fenced {
			return 0, errs.Errorf(errs.Rebalancing, "this worker does not lead its group any more")
		}

		leaseErr := g.lease()
		if leaseErr == nil {
			return term, g.openWriter(ctx)
		}
		if !wait.Sleep(ctx, pollInterval) {
			return 0, notAcquiredError(leaseErr)
		}
	}
}

func (g *writeGate) openWriter(ctx context.Context) error {
	if g.writer == nil || g.writer.Err() != nil {
		g.closeWriter()
		writer, err := g.topic.AcquireWriter(ctx, g.transactionalID)
		if err != nil {
			return notAcquiredError(err)
		}
		g.writer = writer
	}
	g.noteAcquired()
	return nil
}

func notAcquiredError(err error) error {
	return errs.Errorf(errs.Failed, "Nothing was changed: taking the right to write configurations failed: %v", err)
}

func (g *writeGate) closeWriter() {
	if g.writer != nil {
		g.writer.Close()
		g.writer = nil
	}
}

// recoverFromFailure is called when a write has failed, after which the writer can't be used any more.
func (g *writeGate) recoverFromFailure(err error, term int) {
	g.noteFailure(err, term)

	if errors.Is(err, table.ErrFenced) {
		g.log.Warn("another worker has taken the right to write configurations; this one asks for a rebalance")
		g.rebalance()
		return
	}

	// The write may have left a transaction open. Until that ends, readers see nothing that is written after it.
	// Acquiring the id again ends it.
	go func() {
		err := g.writeAsLeader(g.workerCtx, func(context.Context, *topics.ConfigWriter) error { return nil })
		if err != nil {
			g.log.Debug("taking the right to write configurations again failed; the next write tries again",
				"error", err)
		}
	}()
}

// close is called when the worker has stopped, which also ends a write in progress.
func (g *writeGate) close() {
	g.resign()
	g.closeIfFollowing()
}
