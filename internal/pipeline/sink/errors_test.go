package sink

import (
	"errors"
	"fmt"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
)

func TestAnErrorKeepsItsCauseWhenItGetsAnotherMeaning(t *testing.T) {
	cause := errors.New("the server's error")
	rejected := table.Reject(cause)
	prepared := &storedTable{state: tablestate.State{IsPrepared: true}}

	for name, c := range map[string]struct {
		err  error
		want errclass.Class
	}{
		"with two marks":         {fmt.Errorf("%w: %w", replica.ErrPending, rejected), errclass.Pending | errclass.Rejected},
		"while the table waits":  {keepWaiting(&replica.BlockedError{Err: cause}), errclass.Waiting},
		"a row in a transaction": {fmt.Errorf("writing: %w", abort(rejected)), errclass.Held},
		"DDL in a transaction":   {abort(fmt.Errorf("%w: %w", replica.ErrNeedsLoad, cause)), errclass.Aborted},
		"in a prepared table":    {abort(prepared.interpret(rejected)), errclass.Blocked},
		"in a writer of ranges":  {prepared.failureOf(rejected), errclass.Blocked},
		"in a spool":             {errclass.Reclassify(0, connectapi.Retry(cause, 0)), 0},
	} {
		if got, kind := errclass.Of(c.err), connectapi.KindOf(c.err); got != c.want || kind != connectapi.System {
			t.Errorf("%s: got the class %b and the kind %s, want %b and system", name, got, kind, c.want)
		}
		if !errors.Is(c.err, cause) {
			t.Errorf("%s: %q has lost its cause", name, c.err)
		}
	}
}
