package pause

import (
	"context"
	"sync"
)

// Switch pauses and resumes one task. It is safe for concurrent use.
type Switch struct {
	mu        sync.Mutex
	isPaused  bool
	resumed   chan struct{} // closed while the task is not paused
	interrupt func()        // see InterruptOnPause
}

// NewSwitch returns the switch of a task that is not paused.
func NewSwitch() *Switch {
	s := &Switch{resumed: make(chan struct{})}
	close(s.resumed)

	return s
}

// Pause holds the task back from its next call of Wait on.
func (s *Switch) Pause() {
	s.mu.Lock()
	defer s.mu.Unlock()

	if !s.isPaused {
		s.isPaused = true
		s.resumed = make(chan struct{})
	}
	if s.interrupt != nil {
		s.interrupt()
	}
}

// InterruptOnPause sets the function that Pause calls to end the task's wait for records. If the task is paused
// already, it is called at once. It must not block.
func (s *Switch) InterruptOnPause(interrupt func()) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.interrupt = interrupt
	if s.isPaused {
		interrupt()
	}
}

// Resume lets the task go on.
func (s *Switch) Resume() {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.isPaused {
		s.isPaused = false
		close(s.resumed)
	}
}

// IsPaused reports whether the task is paused now.
func (s *Switch) IsPaused() bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	return s.isPaused
}

// Wait returns nil as soon as the task is not paused, or the error of ctx when that ends first.
func (s *Switch) Wait(ctx context.Context) error {
	s.mu.Lock()
	resumed := s.resumed
	s.mu.Unlock()

	select {
	case <-resumed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
