package leangrpc

import (
	"sync"
	"time"
)

// Most streams never wait, so the types of this file allocate only when one does. The connection's lock guards them.

// signal wakes a goroutine that is in Stream.wait.
type signal struct{ cond *sync.Cond }

func (s *signal) raise() {
	if s.cond != nil {
		s.cond.Broadcast()
	}
}

// stallTimer closes the connection if the waits of one operation take longer than Config.StallTimeout.
type stallTimer struct {
	err   error // nil: there is no limit
	timer *time.Timer
}

func (t *stallTimer) stop() {
	if t.timer != nil {
		t.timer.Stop()
	}
}

// wait releases the lock until one of the stream's signals is raised.
func (s *Stream) wait(on *signal, t *stallTimer) {
	c := s.conn
	s.detach()
	if err := t.err; err != nil && t.timer == nil {
		t.timer = time.AfterFunc(c.config.StallTimeout, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.close(err)
		})
	}
	if on.cond == nil {
		on.cond = sync.NewCond(&c.mu)
	}
	on.cond.Wait()
}
