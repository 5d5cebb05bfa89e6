package sink

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/internal/wait"
)

// drain lets the plugin write what it has, commits that, and lets the plugin close the task (I2). It does nothing if
// a failure has ended the task already. ctx is the context of Run, which the drain timeout depends on.
func (t *Task) drain(ctx, work context.Context) error {
	if wait.IsClosed(t.failed.Done()) || wait.IsClosed(work.Done()) {
		return nil
	}
	timeout := t.cfg.DrainTimeout(ctx)
	drainCtx, cancel := context.WithTimeout(work, timeout)
	defer cancel()

	// A plugin that receives nothing any more would block even Flush. closeStreamAfterDrainTimeout does the same, but
	// only for a task that was stopped, not for one that fails.
	defer context.AfterFunc(drainCtx, t.stream.Close)()

	if err := t.flushAndCommit(drainCtx, flushAll); err != nil {
		if drainCtx.Err() == nil && !wait.IsClosed(t.stream.Done()) {
			return fmt.Errorf("draining the task failed; what was not committed is read again: %w", err)
		}
		return fmt.Errorf("the task did not drain within %v and was cut off; "+
			"what was not committed is read again: %w", timeout, err)
	}

	t.isStopping.Store(true)
	if err := t.stream.Stop(); err != nil {
		return nil // the plugin is gone, but everything is committed
	}
	select {
	case <-t.stream.Done():
	case <-drainCtx.Done():
	}
	return nil
}

// closeStreamAfterDrainTimeout closes the plugin's stream if the task has not drained within the timeout after ctx
// ended. A plugin that receives nothing any more would block the task's sends otherwise.
func (t *Task) closeStreamAfterDrainTimeout(ctx context.Context, drained <-chan struct{}) {
	select {
	case <-ctx.Done():
	case <-drained:
		return
	}

	timer := time.NewTimer(t.cfg.DrainTimeout(ctx))
	defer timer.Stop()
	select {
	case <-timer.C:
		t.stream.Close()
	case <-drained:
	}
}

const (
	// closeTimeout is how long the client may take to close. While another member of the group does not answer, the
	// coordinator answers no JoinGroup request until that member's session has timed out, and the client would wait for
	// it.
	closeTimeout = 2 * time.Second

	leaveTimeout = 2 * time.Second
)

// closeClient closes the client. The task keeps its place in the group until leaveGroup is called or its session times
// out.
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
