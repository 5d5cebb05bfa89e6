package runtime

import "testing"

func TestTaskPhases(t *testing.T) {
	for _, c := range []struct {
		name   string
		events []taskEvent
		want   taskPhase
	}{
		{"opened", []taskEvent{eventOpened}, phaseRunning},
		{"paused", []taskEvent{eventOpened, eventPause}, phasePaused},
		{"resumed", []taskEvent{eventOpened, eventPause, eventResume}, phaseRunning},
		{"not pausable before it is open", []taskEvent{eventPause}, phaseStarting},
		{"stopped while it starts", []taskEvent{eventStop, eventOpened}, phaseStopping},
		{"failed", []taskEvent{eventOpened, eventFailed}, phaseFailed},
		{"restarted after a failure", []taskEvent{eventFailed, eventRestart}, phaseReplaceable},
		{"process died", []taskEvent{eventOpened, eventProcessDied}, phaseReplaceable},
		{"process died after a failure", []taskEvent{eventFailed, eventProcessDied}, phaseReplaceable},
		{"ended by itself", []taskEvent{eventOpened, eventFinished}, phaseFinished},
	} {
		t.Run(c.name, func(t *testing.T) {
			phase := phaseStarting
			for _, event := range c.events {
				phase = phase.next(event)
			}
			if phase != c.want {
				t.Errorf("got phase %d, want %d", phase, c.want)
			}
		})
	}
}
