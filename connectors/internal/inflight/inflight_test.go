package inflight

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestARequestOutlastsItsTaskOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		task, stop := context.WithCancel(t.Context())
		request, cancel := WithGrace(task)
		defer cancel()
		time.Sleep(time.Hour)

		stop()
		stoppedAt := time.Now()
		late, cancel := WithGrace(task)
		defer cancel()

		if late.Err() == nil {
			t.Error("a request may begin after the task has stopped")
		}
		if <-request.Done(); time.Since(stoppedAt) != grace {
			t.Errorf("the request has ended %v after its task", time.Since(stoppedAt))
		}
	})
}
