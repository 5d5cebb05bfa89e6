package cdc

import (
	"fmt"
	"testing"
)

func TestOffsetTellsOfAReloadWhenItsLastJobHasEnded(t *testing.T) {
	o := SnapshotState{IncrementalJobs: Jobs{{SignalID: "reload-1"}}}

	o.countForReload(reloadCount{Signal: "of a user", Sent: 1})
	o.countForReload(reloadCount{Signal: "reload-1", Asked: 3})
	o.countForReload(reloadCount{Signal: "reload-1", Sent: 1})
	if fields := o.reloadFields(); len(fields) > 0 {
		t.Errorf("while a job is left, the offset has %v", fields)
	}

	o.IncrementalJobs = nil // the other jobs are given up or stopped
	if fields := fmt.Sprint(o.reloadFields()); fields != "[penstock_loaded:reload-1 1 penstock_missed:reload-1 2]" {
		t.Errorf("the offset has %s", fields)
	}
}
