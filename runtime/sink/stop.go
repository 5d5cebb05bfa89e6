package sink

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// errDrained is the cause with which Task.work ends when the plugin has closed the task as it was asked to.
var errDrained = errors.New("the task has drained")

// drain lets the plugin write what it has, commits that, and asks the plugin to close the task (I2). It reports whether
// the commit succeeded. If not, the cause of t.work tells why.
func (t *Task) drain() (isCommitted bool) {
	if t.hasEnded() {
		t.commitBeforeRejected()
		return false
	}

	if err := t.flushAndCommit(t.work, flushAll); err != nil {
		if !t.hasEnded() { // otherwise err is only a consequence
			t.endWork(fmt.Errorf("draining the task failed; what was not committed is read again: %w", err))
		}
		t.commitBeforeRejected()
		return false
	}

	t.isStopping.Store(true)
	_ = t.stream.Stop() // if the stream is broken, eventLoop learns why
	return true
}

// commitBeforeRejected commits the durable offsets of a task that has ended, if its plugin has rejected a record. So that
// record is the next one after a restart.
func (t *Task) commitBeforeRejected() {
	if !t.hasRejected.Load() {
		return
	}

	t.committing.Lock()
	defer t.committing.Unlock()

	ctx, cancel := context.WithTimeout(context.Background(), lastCommitTimeout)
	defer cancel()
	if err := t.commit(ctx); err != nil {
		t.cfg.Log.Warn("the records before the failed one could not be committed, and are read again", "error", err)
	}
}

// closeStreamWithin closes the plugin's stream when t.work ends, and cuts the task off if that takes longer than the
// timeout. Only closing the stream ends a send to a plugin that receives nothing any more.
func (t *Task) closeStreamWithin(timeout time.Duration) {
	select {
	case <-t.work.Done():
	case <-time.After(timeout):
		t.endWork(fmt.Errorf("the task did not drain within %v and was cut off; what was not committed is read again", timeout))
	}
	t.stream.Close()
}

const (
	// closeTimeout is how long the client may take to close. While another member of the group does not answer, the
	// coordinator answers no JoinGroup request until that member's session has timed out, and the client would wait for
	// it.
	closeTimeout = 2 * time.Second

	leaveTimeout      = 2 * time.Second
	lastCommitTimeout = 5 * time.Second
)

// closeClient closes the client. One with a group.instance.id does not leave its group by that; that takes leaveGroup.
func (t *Task) closeClient() {
	timer := time.AfterFunc(closeTimeout, t.dropClient)
	t.client.CloseAllowingRebalance()
	timer.Stop()
	t.dropClient()
}

// leaveGroup gives up the task's place in the group, so that other tasks get its partitions at once.
func (t *Task) leaveGroup() {
	client, err := t.cfg.Clients.ConsumerCluster("leave-"+t.cfg.Connector, t.cfg.ConsumerOverrides)
	if err != nil {
		return
	}
	defer client.Close()

	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	member := kadm.LeaveGroup(t.cfg.Group).InstanceIDs(t.cfg.InstanceID).Reason("the task was stopped")
	if _, err := kadm.NewClient(client).LeaveGroup(ctx, member); err != nil {
		t.cfg.Log.Debug("leaving the consumer group failed; the session will run out", "group", t.cfg.Group, "error", err)
	}
}
