package logging

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestALevelHoldsForDescendants(t *testing.T) {
	levels := New(slog.LevelInfo, "worker", "worker.group", "connector")
	set := func(name string, level slog.Level, affected ...string) {
		t.Helper()
		got, err := levels.Set(name, level)
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(affected, got); d != "" {
			t.Errorf("setting %s affects other loggers than expected: %s", name, d)
		}
	}
	expect := func(name string, want slog.Level) {
		t.Helper()
		if got := levels.Get(name).Level; got != want {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}

	set("connector.orders", slog.LevelDebug, "connector.orders")
	expect("connector.orders", slog.LevelDebug)
	expect("connector.orders.eu", slog.LevelDebug)
	expect("connector.orders-eu", slog.LevelInfo) // another connector, although its name begins alike
	expect("connector", slog.LevelInfo)

	set("worker", slog.LevelWarn, "worker", "worker.group")
	expect("worker.topics", slog.LevelWarn)

	set("connector", Trace, "connector", "connector.orders")
	expect("connector.orders", Trace)

	set("ROOT", slog.LevelError, "connector", "connector.orders", "root", "worker", "worker.group")
	expect("worker.group", slog.LevelError)
	expect("anything", slog.LevelError)

	if levels.Get("root").Changed.IsZero() || !levels.Get("anything").Changed.IsZero() {
		t.Error("the times of changes are wrong")
	}
}

func TestOnlyComponentsAndTheirDescendantsExist(t *testing.T) {
	levels := New(slog.LevelInfo, "worker", "connector")

	for name, want := range map[string]bool{
		"worker.herder":    true,
		"Root":             true,
		"connector.x.y":    true,
		"org.apache.kafka": false,
		"workers":          false,
	} {
		if levels.Exists(name) != want {
			t.Errorf("%s exists: %v, want %v", name, !want, want)
		}
	}
}

func TestNamesAreBounded(t *testing.T) {
	levels := New(slog.LevelInfo)

	for _, name := range []string{"", strings.Repeat("x", maxNameLength+1)} {
		if _, err := levels.Set(name, Off); err == nil {
			t.Errorf("a name of %d bytes was accepted", len(name))
		}
	}

	for i := range maxLoggers - 1 {
		if _, err := levels.Set(fmt.Sprint("x", i), Off); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := levels.Set("one more", Off); err == nil {
		t.Error("the number of loggers has no limit")
	}
	if _, err := levels.Set("x1", Trace); err != nil {
		t.Error("a logger that has a level can't be changed any more:", err)
	}
}

func TestLevelNames(t *testing.T) {
	for _, name := range []string{"TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL", "OFF"} {
		if level, ok := ParseLevel(strings.ToLower(name)); !ok || LevelName(level) != name {
			t.Errorf("%s is read as %v (%v)", name, level, ok)
		}
	}
	if _, ok := ParseLevel("loud"); ok {
		t.Error("loud is accepted as a level")
	}
}

func TestLinesAreWrittenByTheLevelOfTheirLogger(t *testing.T) {
	var out bytes.Buffer
	levels := New(slog.LevelInfo, "worker")
	withoutTime := func(groups []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey && len(groups) == 0 {
			return slog.Attr{}
		}
		return a
	}
	options := &slog.HandlerOptions{Level: Trace, ReplaceAttr: withoutTime}
	root := slog.New(levels.Handler(slog.NewTextHandler(&out, options)))
	worker := root.With("logger", "worker", "a", 1)
	group := worker.With("logger", "worker.group", "b", 2)
	connector := root.With("logger", "connector.x")

	root.Info("one")
	worker.Debug("unwanted")

	if _, err := levels.Set("worker.group", slog.LevelDebug); err != nil {
		t.Fatal(err)
	}
	worker.Debug("unwanted")
	group.Debug("two", "c", 3)
	group.WithGroup("g").With("logger", "no name").Debug("three")
	connector.Info("four")

	if _, err := levels.Set("connector.x", Off); err != nil {
		t.Fatal(err)
	}
	connector.Error("unwanted")

	want := `level=INFO msg=one
level=DEBUG msg=two logger=worker.group a=1 b=2 c=3
level=DEBUG msg=three logger=worker.group a=1 b=2 g.logger="no name"
level=INFO msg=four logger=connector.x
`
	if d := cmp.Diff(want, out.String()); d != "" {
		t.Error(d)
	}
}

func TestCheckingALevelAllocatesNothing(t *testing.T) {
	levels := New(slog.LevelInfo, "worker")
	h := slog.New(levels.Handler(slog.DiscardHandler)).With("logger", "connector.a.b.c").Handler()

	// Others change levels meanwhile, for the race detector.
	var wg sync.WaitGroup
	for i := range 4 {
		wg.Go(func() {
			for j := range 100 {
				_, _ = levels.Set(fmt.Sprint("connector.", i, ".", j%7), slog.LevelDebug)
				h.Enabled(context.Background(), slog.LevelDebug)
				levels.Explicit()
			}
		})
	}
	wg.Wait()

	if n := testing.AllocsPerRun(100, func() { h.Enabled(context.Background(), slog.LevelDebug) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestJavasLoggersShowMoreOfConnectorsButNeverLess(t *testing.T) {
	for _, c := range []struct {
		name        string
		level, want slog.Level
	}{
		{"io.debezium.connector.mysql", Trace, Trace},
		{"io.confluent", slog.LevelDebug, slog.LevelDebug},
		{"org.apache.kafka.connect.runtime.rest", slog.LevelError, slog.LevelInfo},
		{"org.reflections", slog.LevelDebug, slog.LevelInfo},
	} {
		levels := New(slog.LevelInfo, "worker", "connector")

		_, err := levels.Set(c.name, c.level)

		if got := levels.Get("connector.orders").Level; got != c.want || err != nil {
			t.Errorf("%s at %v: a connector has %v (%v), want %v", c.name, c.level, got, err, c.want)
		}
	}
}
