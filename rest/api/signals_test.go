package api

import "testing"

func TestEachFailedSignalHasItsOwnReason(t *testing.T) {
	task := TaskState{Activity: "streaming; signal a has failed: no table; signal b has failed: no key; at log.1:4"}

	for id, want := range map[string]string{"a": "no table", "b": "no key", "c": ""} {
		if reason, hasFailed := task.SignalFailure(id); reason != want || hasFailed != (want != "") {
			t.Errorf("signal %s: %q, %v", id, reason, hasFailed)
		}
	}
}

func TestTypedOutcomesOfSignalsPrecedeSentences(t *testing.T) {
	released := TaskState{Activity: "streaming; signal a was accepted; at log.1:4"}
	present := TaskState{Activity: released.Activity, Signals: &SignalOutcomes{Accepted: []string{"b"}}}

	if !released.HasAcceptedSignal("a") || released.HasAcceptedSignal("b") {
		t.Error("the sentence of a released server is misread")
	}
	if present.HasAcceptedSignal("a") || !present.HasAcceptedSignal("b") {
		t.Error("the sentence counts although there is a typed value")
	}
}
