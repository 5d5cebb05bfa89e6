package connectors

import (
	"context"
	"time"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

// awaitSignal waits until the status of a task tells what has become of a signal. It returns an error if the signal
// has failed, or if there is no answer within the limit. With a limit of 0 it does nothing.
func (c *cluster) awaitSignal(ctx context.Context, connector, id string, limit time.Duration) error {
	if limit == 0 {
		return nil
	}

	for deadline := time.Now().Add(limit); wait.Sleep(ctx, client.AwaitInterval); {
		status, err := c.readStatus(ctx, connector)
		if err != nil {
			return err
		}
		if isAnswered, err := answerToSignal(status, id); isAnswered {
			return err
		}

		if time.Now().After(deadline) {
			return exit.Errorf(exit.TimedOut, "signal %s is stored, but %s has not responded within %v. It takes signals while "+
				"it streams, so do not send this one again; see penstock connector status %[2]s --watch", id, connector, limit)
		}
	}
	return ctx.Err()
}

func answerToSignal(status api.StateInfo, id string) (isAnswered bool, err error) {
	for _, task := range status.Tasks {
		if reason, hasFailed := task.SignalFailure(id); hasFailed {
			return true, exit.Errorf(exit.Refused, "signal %s has failed: %s", id, reason)
		}
		if task.HasAcceptedSignal(id) {
			return true, nil
		}
	}
	return false, nil
}
