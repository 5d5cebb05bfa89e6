package plugins

import (
	"log/slog"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/wait"
)

// registryThatKeepsWarm returns a registry that has described the file plugin before it had a lease, and one of that plugin's classes.
func registryThatKeepsWarm(t *testing.T) (*Registry, *ConnectorClass) {
	t.Helper()
	dir := t.TempDir()
	writeScript(t, dir, filePrefix+"file", t.TempDir(), plugintest.Build(t, "connectors/cmd/penstock-connector-file"))
	registry := newRegistry(t, dir)
	t.Cleanup(func() { _ = registry.Close() })
	registry.KeepWarm()
	registry.warmTime = time.Hour

	class, err := registry.Find(t.Context(), Selector{Class: "file-sink"})
	if err != nil {
		t.Fatal(err)
	}
	return registry, class
}

func releaseNewProcess(t *testing.T, registry *Registry, class *ConnectorClass) *host.Process {
	t.Helper()
	process, err := registry.Start(t.Context(), class, slog.Default())
	if err != nil {
		t.Fatal(err)
	}
	registry.Release(t.Context(), process, class)
	return process
}

func TestProcessThatHasDescribedAPluginIsKeptWarmOnlyIfItHasALease(t *testing.T) {
	registry, class := registryThatKeepsWarm(t)
	if process := registry.TakeWarm(class, slog.Default()); process != nil {
		process.Kill()
		t.Error("a process without a lease is kept warm")
	}

	registry.SetLease(time.Hour, func() error { return nil })
	classes, err := registry.describe(t.Context(), ConnectorClass{Path: class.Path})
	if err != nil {
		t.Fatal(err)
	}

	if process := registry.TakeWarm(class, slog.Default()); process != nil {
		process.Kill()
		t.Fatal("the process is kept warm for the class of an earlier description")
	}
	process := registry.TakeWarm(classes[0], slog.Default())
	if process == nil {
		t.Fatal("a process with a lease is not kept warm")
	}
	process.Kill()
}

func TestWarmProcessIsTakenOnceAndThenBelongsToItsCaller(t *testing.T) {
	registry, class := registryThatKeepsWarm(t)
	process := releaseNewProcess(t, registry, class)
	defer process.Kill()

	first, second := registry.TakeWarm(class, slog.Default()), registry.TakeWarm(class, slog.Default())
	if err := registry.Close(); err != nil {
		t.Fatal(err)
	}

	if first != process || second != nil {
		t.Errorf("the callers got %p and %p, want %p and nil", first, second, process)
	}
	if _, err := process.Describe(t.Context()); err != nil {
		t.Errorf("the process that was taken does not respond: %v", err)
	}
}

func TestWarmProcessThatHasDiedIsNotTaken(t *testing.T) {
	registry, class := registryThatKeepsWarm(t)

	releaseNewProcess(t, registry, class).Kill()

	if registry.TakeWarm(class, slog.Default()) != nil {
		t.Error("a dead process was taken")
	}
}

func TestWarmProcessThatNobodyTakesIsStopped(t *testing.T) {
	registry, class := registryThatKeepsWarm(t)
	kept := releaseNewProcess(t, registry, class)
	registry.warmTime = time.Nanosecond

	<-releaseNewProcess(t, registry, class).Done()
	if wait.IsClosed(kept.Done()) {
		t.Error("a warm process was stopped before its time")
	}

	if err := registry.Close(); err != nil {
		t.Fatal(err)
	}
	if !wait.IsClosed(kept.Done()) {
		t.Error("a warm process has outlived its registry")
	}
}
