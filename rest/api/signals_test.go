package api

import "testing"

func TestEachFailedSignalHasItsOwnReason(t *testing.T) {
	task := TaskState{Signals: &SignalOutcomes{Failed: map[string]string{"a": "no table", "b": "no key"}}}

	for id, want := range map[string]string{"a": "no table", "b": "no key", "c": ""} {
		if reason, hasFailed := task.SignalFailure(id); reason != want || hasFailed != (want != "") {
			t.Errorf("signal %s: %q, %v", id, reason, hasFailed)
		}
	}
}

func TestOnlyAListedSignalIsAccepted(t *testing.T) {
	task := TaskState{Signals: &SignalOutcomes{Accepted: []string{"b"}}}

	if task.HasAcceptedSignal("a") || !task.HasAcceptedSignal("b") || (TaskState{}).HasAcceptedSignal("b") {
		t.Error("the accepted signals are misread")
	}
}
