package sink

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/sink/internal/offsets"
)

// slowAfter is when the status begins to say that the task waits for a response.
const slowAfter = 3 * time.Second

// call is one use of the database, which has a time limit.
type call struct {
	outer, ctx context.Context
	start      time.Time
	end        func()
}

func (t *task) beginCall(ctx context.Context) *call {
	limited, cancel := context.WithTimeout(ctx, t.settings.Timeout)
	start := time.Now()
	endWait := t.Meter.IfSlow(slowAfter, func() string {
		return fmt.Sprintf("%s to respond, since %s", t.db, start.UTC().Format(time.RFC3339))
	})

	return &call{outer: ctx, ctx: limited, start: start, end: func() {
		endWait()
		cancel()
	}}
}

// endCall returns the error for the worker.
func (t *task) endCall(c *call, err error) error {
	defer c.end()

	switch {
	case err == nil:
		t.failingSince, t.retries = time.Time{}, 0
		return nil
	case c.outer.Err() != nil:
		return err
	case c.ctx.Err() != nil:
		err = fmt.Errorf("no response within query.timeout.ms: %w", c.ctx.Err())
	}
	if t.failingSince.IsZero() {
		t.failingSince = c.start
	}
	return t.explain(err)
}

// explain says what an error of the database means for the task.
func (t *task) explain(err error) error {
	_, isFenced := errors.AsType[*offsets.FencedError](err)
	if _, isDecided := errors.AsType[*connectapi.Error](err); isDecided || isFenced {
		return err
	}

	since := t.failingSince.UTC().Format(time.RFC3339)
	switch sqldb.Classify(err) {
	case sqldb.Away:
		if cause, ok := errors.AsType[*net.OpError](err); ok { // the driver for PostgreSQL repeats it for each attempt
			err = cause
		}
		return connectapi.Retry(fmt.Errorf("%s is not available since %s: %w", t.db, since, err), 0)
	case sqldb.Conflict:
		return connectapi.Retry(fmt.Errorf("other transactions in %s hold locks since %s: %w", t.db, since, err), 0)
	case sqldb.LoginRefused:
		return connectapi.ConfigErrorf("connection.password", "logging in to %s: %w", t.db, err)
	case sqldb.Refused:
		return fmt.Errorf("%s has refused: %w", t.db, err)
	}

	t.forgetTables()
	if t.retries++; t.retries > int(t.settings.MaxRetries) {
		return fmt.Errorf("giving up on %s after %d attempts (max.retries): %w", t.db, t.retries, err)
	}
	return connectapi.Retry(fmt.Errorf("using %s: %w", t.db, err), t.settings.Backoff)
}
