package waiting

import (
	"sync"
	"time"
)

// Reason is what a task waits for, and since when. The zero value stands for nothing.
type Reason struct {
	For   string
	Since time.Time

	IsForServer bool // the plugin waits for the connector's own system
}

// Reasons holds the waits of one task that have not ended. The zero value is ready to use, and safe for concurrent use.
type Reasons struct {
	mu      sync.Mutex
	nextID  int
	current map[int]Reason
}

// Begin notes that the task waits for something from now on. The function it returns ends the wait.
func (r *Reasons) Begin(what string) (end func()) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.current == nil {
		r.current = map[int]Reason{}
	}
	id := r.nextID
	r.nextID++
	r.current[id] = Reason{For: what, Since: time.Now()}

	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()

		delete(r.current, id)
	}
}

// Longest returns the wait that began first.
func (r *Reasons) Longest() Reason {
	r.mu.Lock()
	defer r.mu.Unlock()

	var longest Reason
	for _, reason := range r.current {
		if longest.For == "" || reason.Since.Before(longest.Since) {
			longest = reason
		}
	}
	return longest
}
