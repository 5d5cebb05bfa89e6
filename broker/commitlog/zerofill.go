package commitlog

import (
	"errors"
	"fmt"
	"sync"
	"syscall"

	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/internal/wait"
)

// zeroFiller writes zeros ahead of the log's end. An fdatasync of blocks that were written before is several
// times cheaper than one that must record new blocks as well. It never touches bytes that the writer has
// claimed.
//
// It pauses while sync batches are large: then the cost of new blocks is spread over many bytes, and writing
// everything twice costs more (a quarter of the CPU time was measured).
type zeroFiller struct {
	mu          sync.Mutex
	stepDone    sync.Cond
	segment     *segment
	claimed     int64 // the writer may be writing below this position
	filled      int64 // zeros were written up to here
	averageSize int64 // of sync batches, smoothed
	isWriting   bool

	hasStepFailed bool // the last one; only the goroutine that writes zeros uses it

	wake wait.Signal
	quit chan struct{}
	done chan struct{}
}

const (
	zeroFillStep = 1 << 20

	// largestFilledBatch is the average size of sync batches up to which zeros are written.
	largestFilledBatch = 256 << 10
)

func (z *zeroFiller) init() {
	z.stepDone.L = &z.mu
	z.wake, z.quit, z.done = wait.NewSignal(), make(chan struct{}), make(chan struct{})
}

func (z *zeroFiller) reset(end int64) { z.claimed, z.filled = end, end }

// claim is called before the writer writes positions from one to another. It waits for a step that may reach
// into them.
func (z *zeroFiller) claim(s *segment, from, to int64) {
	z.mu.Lock()
	defer z.mu.Unlock()

	for z.isWriting && z.segment == s && from < z.filled+zeroFillStep && to > z.filled {
		z.stepDone.Wait()
	}
	z.segment, z.claimed = s, to
	z.filled = max(z.filled, to)
	z.averageSize += (to - from - z.averageSize) / 8
}

func (z *zeroFiller) stop() {
	close(z.quit)
	<-z.done
}

// nextStep returns the positions to be filled next, and false if there is nothing to do.
func (z *zeroFiller) nextStep(fillAhead int64) (s *segment, from, to int64, ok bool) {
	z.mu.Lock()
	defer z.mu.Unlock()

	s, from = z.segment, z.filled
	if s == nil || from >= s.end() || from-z.claimed >= fillAhead || z.averageSize > largestFilledBatch {
		return nil, 0, 0, false
	}
	z.isWriting = true
	return s, from, min(from+zeroFillStep, s.end()), true
}

// endStep notes how far zeros were written.
func (z *zeroFiller) endStep(s *segment, to int64, err error) {
	z.mu.Lock()
	defer z.mu.Unlock()

	z.isWriting = false
	if z.segment == s && err == nil {
		z.filled = max(z.filled, to)
	}
	z.stepDone.Broadcast()
}

// fillZeros is the goroutine that writes zeros whenever it is woken.
func (l *Log) fillZeros() {
	defer close(l.zeroFill.done)
	for {
		select {
		case <-l.zeroFill.quit:
			return
		case <-l.zeroFill.wake:
		}
		for l.fillStep() && !wait.IsClosed(l.zeroFill.quit) {
		}
	}
}

// fillStep writes one step of zeros and reports whether there may be more to do.
func (l *Log) fillStep() bool {
	s, from, to, ok := l.zeroFill.nextStep(l.options.FillAhead)
	if !ok {
		if l.zeroFill.hasStepFailed { // its zeros are no longer needed, so appends must not wait for them
			l.zeroFill.hasStepFailed = false
			l.noteFillResult(nil)
		}
		return false
	}

	err := l.writeAndSyncZeros(s, from, to)
	l.zeroFill.endStep(s, to, err)
	l.zeroFill.hasStepFailed = err != nil
	return l.noteFillResult(err)
}

// writeAndSyncZeros opens the file anew: the operating system reports a failed write to one fdatasync of each open
// file. If the filler shared a file with the writer, its fdatasync could get the error of the writer's bytes, and the
// writer's own would succeed.
func (l *Log) writeAndSyncZeros(s *segment, from, to int64) error {
	f, err := l.fs.Open(s.path)
	if err != nil {
		return fmt.Errorf("opening %s: %w", s.path, err)
	}
	defer f.Close()

	if err := s.writeZeros(f, from, to); err != nil {
		return err
	}
	if err := f.SyncData(); err != nil {
		return fmt.Errorf("syncing %s: %w", s.path, err)
	}
	return nil
}

// noteFillResult reports whether a step has succeeded. If space is missing, appends are refused until a later
// step succeeds or none is needed. An error that may mean a broken disk ends writing.
func (l *Log) noteFillResult(err error) bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	switch {
	case err == nil:
		if l.space.isFillingBlocked {
			l.space = spaceState{lastAttempt: l.space.lastAttempt}
			l.logger.Info("the log grows again")
		}
		return true
	case disk.MayHeal(err):
		l.metrics.spaceFailures.Inc()
		if !l.space.isFillingBlocked {
			l.logger.Warn("the log cannot grow; appends are refused until there is space", "error", err)
		}
		l.space = spaceState{err: &SpaceError{err}, lastAttempt: l.options.Now(), isFillingBlocked: true}
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
	// Too many files are open. Nothing was written, and the log works without zeros.
	case l.state != writerClosed:
		l.fail(err)
	}
	return false
}

// retryZeroFill lets the filler try again, unless it has done so just before. The caller holds the lock.
func (l *Log) retryZeroFill() {
	if now := l.options.Now(); l.space.mayRetry(now) {
		l.space.lastAttempt = now
		l.zeroFill.wake.Set()
	}
}
