package audit

import (
	"testing"
	"time"
)

func TestEventsAreCountedTogetherOnlyIfTheirLinesAreEqual(t *testing.T) {
	first := Event{Kind: Login, Interface: "kafka", Listener: "SASL_SSL", Source: "10.0.0.1", Who: "User:ann", Mechanism: "PLAIN"}

	for name, change := range map[string]func(*Event){
		"interface": func(e *Event) { e.Interface = "rest" },
		"listener":  func(e *Event) { e.Listener = "INTERNAL" },
		"mechanism": func(e *Event) { e.Mechanism = "SCRAM-SHA-512" },
		"request":   func(e *Event) { e.Request = "Fetch" },
		"owner":     func(e *Event) { e.Owner = "User:bob" },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			l := newLog(t, Config{Dir: dir})
			second := first
			change(&second)

			for _, event := range []Event{first, second, second} {
				l.Note(event, nil)
			}
			if err := l.Close(); err != nil {
				t.Fatal(err)
			}

			counts := map[Event]int{}
			for _, line := range readEvents(t, dir) {
				count := line.Count
				line.Time, line.Number, line.Count, line.Previous = time.Time{}, 0, 0, ""
				counts[line] += count
			}
			if counts[first] != 1 || counts[second] != 2 {
				t.Errorf("the first event is counted %d times and the second %d times, want 1 and 2", counts[first], counts[second])
			}
		})
	}
}
