package testenv

import "testing"

// Split is a `penstock worker` and a `penstock broker` in two processes, so that the broker can be killed alone.
type Split struct {
	*Penstock
	broker *Broker
}

// NewSplit returns a worker and a broker that are not started yet. They are stopped when the test ends.
func NewSplit(t testing.TB, plugins []string, args ...string) *Split {
	t.Helper()
	s := &Split{broker: NewBroker(t)} // made first, so it is stopped last: the worker still commits offsets
	s.Penstock = NewWorker(t, s.broker.Addr, plugins, args...)
	return s
}

// NewWorker returns a `penstock worker` for a broker. It is not started yet, and is stopped when the test ends.
func NewWorker(t testing.TB, broker string, plugins []string, args ...string) *Penstock {
	t.Helper()
	s := NewPenstock(t, plugins, args...)
	s.Broker = broker
	s.command = []string{"worker", "--bootstrap-servers", broker}
	return s
}

// NewSync returns a `penstock sync` with a data directory. It is not started yet, and is stopped when the test ends.
func NewSync(t testing.TB, dataDir string, plugins []string, args ...string) *Penstock {
	t.Helper()
	s := NewPenstock(t, plugins, args...)
	s.command = []string{"sync", "--data-dir", dataDir, "--broker-listen", s.Broker}
	return s
}

// StartBroker starts the broker and waits until it listens.
func (s *Split) StartBroker(t testing.TB) {
	t.Helper()
	s.broker.Start(t)
}

// KillBroker ends the broker with SIGKILL.
func (s *Split) KillBroker() { s.broker.Kill() }
