package sink

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/wait"
)

// minCommitInterval limits how often a task commits with Config.StoresOffsets. Such a plugin may flush dozens of times a second,
// and each commit costs the broker a sync.
const minCommitInterval = 250 * time.Millisecond

// commitLoop commits durable offsets at each interval, and when the plugin asks for it, until ctx ends.
func (t *Task) commitLoop(ctx context.Context) {
	tick := time.NewTicker(t.cfg.CommitInterval)
	defer tick.Stop()

	var committedAt time.Time
	var postponed <-chan time.Time // nil unless a flush has had no commit yet
	for {
		needsFlush := true
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-t.commitRequested:
		case <-postponed:
			needsFlush = false
		}

		var err error
		t.committing.Lock()
		if needsFlush {
			err = t.flush(ctx, flushReady)
		}
		if left := minCommitInterval - time.Since(committedAt); t.cfg.StoresOffsets && left > 0 {
			postponed = time.After(left)
		} else if err == nil {
			committedAt, postponed = time.Now(), nil
			err = t.commit(ctx)
		}
		t.committing.Unlock()

		if err != nil {
			t.warnOfCommit(ctx, err)
		}
		if pause := pauseFor(t.partitions.count()); pause > 0 && needsFlush {
			wait.Sleep(ctx, pause)
		}
	}
}

// flushScope is what a plugin writes when it flushes.
type flushScope bool

const (
	flushReady flushScope = false // what it would write soon anyway
	flushAll   flushScope = true  // everything that it has
)

// flushAndCommit lets the plugin flush, and commits the offsets that are durable then.
func (t *Task) flushAndCommit(ctx context.Context, scope flushScope) error {
	t.committing.Lock()
	defer t.committing.Unlock()

	if err := t.flush(ctx, scope); err != nil {
		return err
	}
	return t.commit(ctx)
}

// flush waits until the plugin has flushed. The caller holds t.committing.
func (t *Task) flush(ctx context.Context, scope flushScope) error {
	flushed, err := t.flushes.send(func() error { return t.stream.Flush(bool(scope)) })
	if err != nil {
		return err
	}
	return t.awaitFlush(ctx, flushed)
}

// awaitFlush waits for the response to a flush, which blocks while the target is down. With Config.StoresOffsets, it commits the
// durable offsets meanwhile. Otherwise a pipeline would show a growing lag for tables that are up to date.
func (t *Task) awaitFlush(ctx context.Context, flushed <-chan *host.Flushed) error {
	defer t.waits.Begin("the plugin to write the records it has")()

	var commitDue <-chan time.Time
	if t.cfg.StoresOffsets {
		commitDue = time.After(minCommitInterval)
	}
	for {
		select {
		case <-flushed:
			return nil
		case <-commitDue:
			if err := t.commit(ctx); err != nil {
				t.warnOfCommit(ctx, err)
			}
			commitDue = time.After(t.cfg.CommitInterval)
		case <-t.work.Done():
			return context.Cause(t.work)
		case <-t.stream.Done():
			return errors.New("the plugin's stream has ended")
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// warnOfCommit logs a commit that has failed, unless the task ends anyway.
func (t *Task) warnOfCommit(ctx context.Context, err error) {
	if ctx.Err() == nil && !t.hasEnded() {
		t.cfg.Log.Warn("committing consumer offsets failed, trying again at the next interval", "error", err)
	}
}

// commit commits what is committable.
func (t *Task) commit(ctx context.Context) error {
	offsets := t.partitions.committable()
	if len(offsets) == 0 {
		t.cfg.Metrics.failedCommits.Set(0) // another task may have got the partitions
		return nil
	}
	t.cfg.ErrorPolicy.FlushLog()
	if t.cfg.BeforeCommit != nil {
		t.cfg.BeforeCommit()
	}

	byTopic := map[string]map[int32]kgo.EpochOffset{}
	for tp, offset := range offsets {
		if byTopic[tp.Topic] == nil {
			byTopic[tp.Topic] = map[int32]kgo.EpochOffset{}
		}
		byTopic[tp.Topic][tp.Partition] = offset
	}

	start := time.Now()
	endWait := t.waits.Begin("the broker to store the offsets of consumer group " + t.cfg.Group)
	err := t.commitOffsets(ctx, byTopic)
	endWait()
	if err != nil {
		t.cfg.Metrics.failedCommits.Inc()
		return fmt.Errorf("committing offsets of %d partitions in group %s: %w", len(offsets), t.cfg.Group, err)
	}

	t.cfg.Metrics.failedCommits.Set(0)
	t.cfg.Metrics.commit.Observe(time.Since(start).Seconds())
	t.partitions.noteCommitted(offsets)
	t.cfg.Trace.Committed(offsets)
	if t.cfg.Log.Enabled(ctx, slog.LevelDebug) {
		for tp, next := range offsets {
			t.cfg.Log.Debug("an offset was committed", "topic", tp.Topic, "partition", tp.Partition, "offset", next.Offset)
		}
	}
	return nil
}

// commitOffsets sends an OffsetCommit request, and returns the first error in its answer.
func (t *Task) commitOffsets(ctx context.Context, offsets map[string]map[int32]kgo.EpochOffset) error {
	var failed error
	onAnswer := func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, err error) {
		if err != nil {
			failed = err
			return
		}
		for _, topic := range resp.Topics {
			for _, p := range topic.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil && failed == nil {
					failed = err
				}
			}
		}
	}

	t.client.CommitOffsetsSync(withTopicIDs(ctx), offsets, onAnswer)
	return failed
}
