package lograte

import (
	"testing"
	"time"
)

func TestLinesAreBounded(t *testing.T) {
	began := time.Now()
	var l Limiter
	for i, c := range []struct {
		after time.Duration
		held  int
		ok    bool
	}{
		{0, 0, true},
		{1, 0, true},
		{2, 0, true},
		{3, 0, false},
		{time.Second / 4, 0, false},
		{time.Second / 2, 2, true},
		{time.Second / 2, 0, false},
		{time.Hour, 1, true},
		{2 * time.Hour, 0, true},
	} {
		if held, ok := l.next(began.Add(c.after)); held != c.held || ok != c.ok {
			t.Errorf("%d: after %v: %d held back, %v; want %d, %v", i, c.after, held, ok, c.held, c.ok)
		}
	}
}
