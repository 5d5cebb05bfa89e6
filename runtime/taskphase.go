package runtime

// taskPhase is where a task is in its life. It changes only in taskPhase.next.
//
//	starting ──> running <──> paused
//
// Each of these phases may lead to one of the following:
//
//	stopping      it drains                    ──> it is removed; if it is still wanted, a new task takes its place
//	replaceable   it has ended                 ──> a new task takes its place as soon as possible
//	failed        it has ended with an error   ──> a new task takes its place when its retry is due
//	finished      it has ended by itself       ──> it stays until it is unwanted
//
// A task that could not be opened because its server is away has failed here, but users see it as running and waiting.
//
// A task that has failed or finished becomes replaceable when a user restarts it, or when its plugin process dies.
type taskPhase int

const (
	phaseStarting taskPhase = iota
	phaseRunning
	phasePaused
	phaseStopping

	phaseReplaceable
	phaseFailed
	phaseFinished
)

// taskEvent is what happens to a task.
type taskEvent int

const (
	eventOpened      taskEvent = iota // the plugin has opened it
	eventPause                        // the user pauses the connector
	eventResume                       // the user resumes the connector
	eventStop                         // it should drain and end
	eventRestart                      // it has ended, and should be started again
	eventFailed                       // it has ended with an error
	eventFinished                     // it has ended by itself
	eventProcessDied                  // it has ended, and its plugin process has died
)

// isAlive reports whether the task's goroutine still runs.
func (p taskPhase) isAlive() bool { return p < phaseReplaceable }

// next returns the phase after an event. Events that mean nothing in a phase don't change it.
func (p taskPhase) next(event taskEvent) taskPhase {
	switch event {
	case eventOpened:
		if p == phaseStarting {
			return phaseRunning
		}
	case eventPause:
		if p == phaseRunning {
			return phasePaused
		}
	case eventResume:
		if p == phasePaused {
			return phaseRunning
		}
	case eventStop:
		if p.isAlive() {
			return phaseStopping
		}
	case eventRestart:
		if !p.isAlive() {
			return phaseReplaceable
		}
	case eventFailed:
		return phaseFailed
	case eventFinished:
		return phaseFinished
	case eventProcessDied:
		return phaseReplaceable
	}
	return p
}
