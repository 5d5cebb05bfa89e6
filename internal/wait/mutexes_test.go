package wait

import (
	"context"
	"errors"
	"testing"
)

func TestMutexesExcludeOnlyHoldersOfTheSameName(t *testing.T) {
	var m Mutexes
	ended, cancel := context.WithCancel(t.Context())
	cancel()

	if err := errors.Join(m.Lock(ended, "a"), m.Lock(ended, "b")); err != nil {
		t.Fatal(err)
	}
	if err := m.Lock(ended, "a"); err == nil {
		t.Error("a name was locked twice")
	}

	go m.Unlock("a")
	if err := m.Lock(t.Context(), "a"); err != nil {
		t.Error(err)
	}
}
