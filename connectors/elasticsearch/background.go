package elasticsearch

import (
	"time"

	"github.com/penstockio/penstock/connect-api/backoff"
)

// commitOften asks for a commit each second until the task ends. The worker follows a reload by its committed offsets.
func (t *task) commitOften() {
	for backoff.Sleep(t.ctx, time.Second) == nil {
		t.Host.RequestCommit()
	}
}

// watchIndices checks indices, their notes and open version conflicts in rounds, until the task ends.
func (t *task) watchIndices() {
	const stepPause = 100 * time.Millisecond // between two indices, of which there may be thousands

	for {
		for _, topic := range t.watchedTopics() {
			t.checkWatched(topic)
			if backoff.Sleep(t.ctx, stepPause) != nil {
				return
			}
		}

		for _, index := range t.env.KeptNotes.Indices() {
			t.indices.RestoreNotes(t.ctx, index)
			if backoff.Sleep(t.ctx, stepPause) != nil {
				return
			}
		}

		t.checkConflicts()
		if backoff.Sleep(t.ctx, t.watchPause) != nil {
			return
		}
	}
}

func (t *task) watchedTopics() []string {
	t.writeMu.Lock()
	defer t.writeMu.Unlock()
	return t.indices.WatchedTopics(t.assigned)
}

func (t *task) checkWatched(topic string) {
	t.writeMu.Lock()
	defer t.writeMu.Unlock()
	t.indices.CheckWatched(t.ctx, topic)
}

func (t *task) checkConflicts() {
	t.writeMu.Lock()
	defer t.writeMu.Unlock()

	if held, _ := t.sender.Queue.Held(); held == 0 {
		t.conflicts.WarnOfUnsettled(t.assigned, t.quietTime)
	}
}
