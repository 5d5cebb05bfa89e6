package api

import "strings"

// SignalFailure returns why a signal has failed, if the task's activity says that it has.
func (t TaskState) SignalFailure(id string) (reason string, hasFailed bool) {
	_, reason, hasFailed = strings.Cut(t.Activity, "signal "+id+" has failed: ")

	// Other signals and the position follow.
	reason, _, _ = strings.Cut(reason, "; signal ")
	reason, _, _ = strings.Cut(reason, "; at ")
	return reason, hasFailed
}
