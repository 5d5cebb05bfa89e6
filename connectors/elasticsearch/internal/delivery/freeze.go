package delivery

import (
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
)

// A process that was frozen, as in a suspended machine, does not know yet that another task has taken its partitions. Its
// records may be outdated, and versions do not always stop them: Elasticsearch forgets that of a deleted document after
// index.gc_deletes, which is one minute by default. So a task that has stood still sends nothing more.

const (
	pulseInterval = 5 * time.Second
	maxFreeze     = 40 * time.Second
)

// KeepPulse notes that the process runs, until the task ends.
func (d *Sender) KeepPulse() {
	for backoff.Sleep(d.Queue.Context(), pulseInterval) == nil && d.checkNotFrozen() == nil {
		d.LastPulse.Store(time.Now().UnixMilli())
	}
}

// checkNotFrozen fails the task if its process has stood still. It goes by the wall clock, since the other one stops with
// a suspended machine.
func (d *Sender) checkNotFrozen() error {
	still := time.Since(time.UnixMilli(d.LastPulse.Load()))
	if still < maxFreeze {
		return nil
	}

	d.Queue.Fail(connectapi.NotConnectedError(fmt.Errorf("the task has stood still for %v, or the clock has jumped. Another task "+
		"may have written newer records meanwhile, so this one has to start again", still.Round(time.Second))))
	return d.Queue.Err()
}
