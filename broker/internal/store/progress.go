package store

import (
	"sync"

	"github.com/penstockio/penstock/broker/commitlog"
)

// syncStage is a stage in the life of a sync batch. It only moves forward.
type syncStage uint8

const (
	stageBuffered syncStage = iota // in memory; frames may still be added
	stageWritten                   // handed to the operating system
	stageApplied                   // synced and in the index, so readers see it
	stageFailed                    // writing, syncing or applying it failed
)

// satisfies reports whether appends that ask for a durability are done at this stage. stageFailed ends all of them.
func (s syncStage) satisfies(d Durability) bool {
	switch d {
	case Buffered:
		return true
	case Written:
		return s >= stageWritten
	default:
		return s >= stageApplied
	}
}

// syncProgress follows a sync batch of the commit log through its stages, and finishes the appends that wait for it.
type syncProgress struct {
	mu             sync.Mutex
	stage          syncStage
	err            error // of stageFailed
	waitForWritten []*PendingAppend
	waitForApplied []*PendingAppend

	// producers are the states of idempotent producers right after their batches, in the order of the log. The
	// sequencer adds them, and the applier takes them.
	producers []producerChange
}

// progressOf returns the progress of a sync batch, nil if the batch holds only frames that the log adds itself.
func progressOf(b *commitlog.SyncBatch) *syncProgress {
	p, _ := b.Tag.(*syncProgress)
	return p
}

// finishWhen finishes an append when the sync batch has reached the durability asked for.
func (p *syncProgress) finishWhen(d Durability, a *PendingAppend) {
	p.mu.Lock()
	isDone, err := p.stage.satisfies(d), p.err
	switch {
	case isDone:
	case d == Written:
		p.waitForWritten = append(p.waitForWritten, a)
	default:
		p.waitForApplied = append(p.waitForApplied, a)
	}
	p.mu.Unlock()

	if isDone {
		a.finish(err)
	}
}

// reach moves the sync batch on to a stage, and finishes the appends that waited for it.
func (p *syncProgress) reach(stage syncStage, err error) {
	p.mu.Lock()
	p.stage = max(p.stage, stage)
	p.err = err
	finished := p.waitForWritten
	p.waitForWritten = nil
	if stage.satisfies(Durable) {
		finished = append(finished, p.waitForApplied...)
		p.waitForApplied = nil
	}
	p.mu.Unlock()

	for _, a := range finished {
		a.finish(err)
	}
}
