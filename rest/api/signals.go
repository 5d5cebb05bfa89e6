package api

import (
	"cmp"
	"slices"
)

// SignalOutcomes says what has become of the last signals of a task. A signal may fail after it was accepted.
type SignalOutcomes struct {
	Accepted []string          `json:"accepted,omitempty"` // their IDs
	Failed   map[string]string `json:"failed,omitempty"`   // the reasons, by ID
}

// SignalFailure returns why a signal has failed, if the task says that it has.
func (t TaskState) SignalFailure(id string) (reason string, hasFailed bool) {
	reason, hasFailed = t.signals().Failed[id]
	return reason, hasFailed
}

// HasAcceptedSignal reports whether the task says that it has accepted a signal.
func (t TaskState) HasAcceptedSignal(id string) bool {
	return slices.Contains(t.signals().Accepted, id)
}

func (t TaskState) signals() *SignalOutcomes {
	return cmp.Or(t.Signals, &SignalOutcomes{})
}
