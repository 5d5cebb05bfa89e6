package wait

import (
	"context"
	"sync"
)

// Mutexes has a lock for each name. Only those that are held take memory. The zero value is ready for use.
type Mutexes struct {
	mu   sync.Mutex
	held map[string]chan struct{} // closed by Unlock
}

// Lock waits until the caller holds the lock of a name. If ctx ends first, it returns the cause.
func (m *Mutexes) Lock(ctx context.Context, name string) error {
	for {
		unlocked := m.tryLock(name)
		if unlocked == nil {
			return nil
		}

		select {
		case <-unlocked:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// tryLock returns nil if it has taken the lock. Otherwise it returns a channel that is closed when the lock is released.
func (m *Mutexes) tryLock(name string) <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	if unlocked, isHeld := m.held[name]; isHeld {
		return unlocked
	}

	if m.held == nil {
		m.held = map[string]chan struct{}{}
	}
	m.held[name] = make(chan struct{})
	return nil
}

// Unlock releases the lock of a name. Only its holder may call it.
func (m *Mutexes) Unlock(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	close(m.held[name])
	delete(m.held, name)
}
