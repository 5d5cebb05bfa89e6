package testenv

import (
	"sync"
	"testing"
)

// sharedServer is started for the first test that needs it, and stopped after all tests of the package.
type sharedServer[S interface{ Stop() }] struct {
	mu      sync.Mutex
	server  S
	started bool
}

// get returns the server. The first call starts it.
func (s *sharedServer[S]) get(t testing.TB, start func() (S, error)) S {
	t.Helper()
	NeedServers(t)
	s.mu.Lock()
	defer s.mu.Unlock()

	if !s.started {
		server, err := start()
		if err != nil {
			t.Fatal(err)
		}
		OnStop(server.Stop)
		s.server, s.started = server, true
	}
	return s.server
}
