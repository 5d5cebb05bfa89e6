package audit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/penstockio/penstock/internal/test/golden"
)

func newLog(t *testing.T, cfg Config) *Log {
	l := New(cfg, slog.New(slog.DiscardHandler))
	t.Cleanup(func() { l.Close() })
	return l
}

func mustWrite(t *testing.T, l *Log, n int) {
	t.Helper()
	for i := range n {
		if err := l.Write(Event{Kind: Change, Resource: fmt.Sprint("topic:", i)}); err != nil {
			t.Fatal(err)
		}
	}
}

func lastFile(t *testing.T, dir string) (path string, content []byte) {
	t.Helper()
	paths, err := listFiles(dir)
	if err != nil || len(paths) == 0 {
		t.Fatalf("no files: %v", err)
	}
	content, _ = os.ReadFile(paths[len(paths)-1])
	return paths[len(paths)-1], content
}

func readEvents(t *testing.T, dir string) (events []Event) {
	t.Helper()
	_, content := lastFile(t, dir)
	for line := range bytes.Lines(content) {
		var event Event
		if err := json.Unmarshal(line, &event); err != nil {
			t.Fatal(err)
		}
		events = append(events, event)
	}
	return events
}

func TestLinesHaveTheDocumentedFormat(t *testing.T) {
	dir := t.TempDir()
	at := time.Date(2026, 12, 24, 18, 0, 0, 0, time.UTC)

	err := newLog(t, Config{Dir: dir}).Write(
		Event{Time: at, Kind: Login, Interface: "rest", Source: "10.0.0.1", Who: "User:ann", Mechanism: "basic", Why: "wrong", Count: 3},
		Event{Time: at, Kind: Check, Interface: "kafka", Listener: "SSL", Request: "Produce", Operation: "write", Resource: "topic:a", Rule: "17"},
		Event{Time: at, Kind: Change, Operation: "alter", Resource: "topic:a", OK: true, Before: 1, After: 2},
	)
	if err != nil {
		t.Fatal(err)
	}

	_, content := lastFile(t, dir)
	golden.Compare(t, "audit.jsonl", content)
}

func TestTheChainGoesOnOverFilesRestartsAndHalfLines(t *testing.T) {
	cfg := Config{Dir: t.TempDir(), fileBytes: 500}
	for range 3 {
		l := newLog(t, cfg)
		mustWrite(t, l, 20)
		l.Close()

		path, content := lastFile(t, cfg.Dir)
		if err := os.WriteFile(path, append(content, `{"t":"20`...), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	summary, err := Verify(cfg.Dir)

	if paths, _ := listFiles(cfg.Dir); err != nil || summary.Last != 60 || summary.First == 1 || len(paths) != maxFiles {
		t.Errorf("%d files with %+v: %v", len(paths), summary, err)
	}
}

func TestVerifyNamesALineThatWasChangedOrRemoved(t *testing.T) {
	for want, spoil := range map[string]func([]string) []string{
		"line 3: event 4 follows event 2": func(lines []string) []string { return slices.Delete(lines, 2, 3) },
		"line 1: the events before 2":     func(lines []string) []string { return lines[1:] },
		"line 2: it is no event":          func(lines []string) []string { return slices.Insert(lines, 1, "x") },
		"line 3: event 2 before it was changed": func(lines []string) []string {
			lines[1] = strings.Replace(lines[1], "topic:1", "topic:x", 1)
			return lines
		},
	} {
		dir := t.TempDir()
		mustWrite(t, newLog(t, Config{Dir: dir}), 5)
		path, content := lastFile(t, dir)
		if err := os.WriteFile(path, []byte(strings.Join(spoil(strings.Split(string(content), "\n")), "\n")), 0o600); err != nil {
			t.Fatal(err)
		}

		if _, err := Verify(dir); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestTwoProcessesDoNotShareAFolder(t *testing.T) {
	cfg := Config{Dir: t.TempDir()}
	mustWrite(t, newLog(t, cfg), 1)

	if err := newLog(t, cfg).Write(Event{}); err == nil || !strings.Contains(err.Error(), "another process") {
		t.Errorf("the second one: %v", err)
	}
}

func TestAFloodIsCountedWholeInFewLinesAndHidesNoOtherClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		l := newLog(t, Config{Dir: dir})
		const seconds, inSecond = 20, 5000

		for i := range seconds * inSecond {
			l.Note(Event{Kind: Check, Source: "10.0.0.1", Resource: fmt.Sprint("topic:", i%(i%7*1000+1))}, nil)
			if i == inSecond {
				l.Note(Event{Kind: Login, Source: "10.0.0.2"}, nil)
			}
			time.Sleep(time.Second / inSecond)
		}
		written := readEvents(t, dir)
		l.Close()

		counted := 0
		for _, event := range readEvents(t, dir) {
			counted += event.Count
		}
		hasOther := slices.ContainsFunc(written, func(e Event) bool { return e.Kind == Login })
		if len(written) > 100*seconds || counted != seconds*inSecond+1 || !hasOther {
			t.Errorf("%d lines count %d events; the other client is among them: %v", len(written), counted, hasOther)
		}
	})
}

func TestDenialsDoNotHideWhatElseTheirClientDoes(t *testing.T) {
	dir := t.TempDir()
	l := newLog(t, Config{Dir: dir})

	for i := range 2 * maxNotesPerSource {
		l.Note(Event{Kind: Check, Source: "10.0.0.1", Resource: fmt.Sprint("topic:", i)}, nil)
	}
	l.Note(Event{Kind: Check, Source: "10.0.0.1", Resource: "topic:read", OK: true}, nil)
	l.Note(Event{Kind: Login, Source: "10.0.0.1"}, nil)
	l.Close()

	others := slices.DeleteFunc(readEvents(t, dir), func(e Event) bool { return !e.OK && e.Kind != Login })
	if len(others) != 2 {
		t.Errorf("got %+v", others)
	}
}

func TestNoClientPushesOlderLinesOut(t *testing.T) {
	for name, eventOf := range map[string]func(text string) Event{
		"an address":  func(text string) Event { return Event{Kind: Check, Source: "10.0.0.1", Resource: text, Why: text} },
		"a connector": func(text string) Event { return Event{Kind: Check, Who: text, Owner: "User:shop"} },
	} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			l := newLog(t, Config{Dir: dir})
			defer l.Close()
			const seconds = 40
			long := strings.Repeat("<", 10_000)

			for i := range seconds * 100 {
				l.Note(eventOf(fmt.Sprint(i, long)), nil)
				time.Sleep(10 * time.Millisecond)
			}
			l.Note(Event{Kind: Login, Source: "10.0.0.2"}, nil)
			time.Sleep(time.Second)

			written, size := readEvents(t, dir), 0
			for _, event := range written {
				line, _ := json.Marshal(event)
				size += len(line)
			}
			hasOther := slices.ContainsFunc(written, func(e Event) bool { return e.Kind == Login })
			if size > shareBytes+2*seconds*shareBytesPerSecond || !hasOther {
				t.Errorf("%s has written %d bytes; the other client has a line: %v", name, size, hasOther)
			}
		})
	}
}
