package mqtt

import "github.com/penstockio/penstock/internal/wait"

// latch is a channel that is closed, once, when something has happened.
type latch chan struct{}

func (l latch) set() { close(l) }

// await waits until a latch is set. It reports false if stop was closed first.
func await(done latch, stop <-chan struct{}) bool {
	select {
	case <-done:
		return true
	case <-stop:
		return wait.IsClosed(done)
	}
}
