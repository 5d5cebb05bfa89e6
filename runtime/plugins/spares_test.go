package plugins

import (
	"log/slog"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/wait"
)

// registryWithSpares returns a registry that has described the file plugin before it had a lease, and one of that plugin's classes.
func registryWithSpares(t *testing.T) (*Registry, *ConnectorClass) {
	t.Helper()
	dir := t.TempDir()
	writeScript(t, dir, filePrefix+"file", t.TempDir(), plugintest.Build(t, "connectors/cmd/penstock-connector-file"))
	registry := newRegistry(t, dir)
	t.Cleanup(func() { _ = registry.Close() })
	registry.KeepSpares()
	registry.spareTime = time.Hour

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

func TestProcessThatHasDescribedAPluginIsASpareOnlyIfItHasALease(t *testing.T) {
	registry, class := registryWithSpares(t)
	if process := registry.TakeSpare(class, slog.Default()); process != nil {
		process.Kill()
		t.Error("a process without a lease is a spare")
	}

	registry.SetLease(time.Hour, func() error { return nil })
	classes, err := registry.describe(t.Context(), ConnectorClass{Path: class.Path})
	if err != nil {
		t.Fatal(err)
	}

	if process := registry.TakeSpare(class, slog.Default()); process != nil {
		process.Kill()
		t.Fatal("the process is a spare for the class of an earlier description")
	}
	process := registry.TakeSpare(classes[0], slog.Default())
	if process == nil {
		t.Fatal("a process with a lease is no spare")
	}
	process.Kill()
}

func TestSpareIsTakenOnceAndThenBelongsToItsCaller(t *testing.T) {
	registry, class := registryWithSpares(t)
	process := releaseNewProcess(t, registry, class)
	defer process.Kill()

	first, second := registry.TakeSpare(class, slog.Default()), registry.TakeSpare(class, slog.Default())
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

func TestSpareThatHasDiedIsNotTaken(t *testing.T) {
	registry, class := registryWithSpares(t)

	releaseNewProcess(t, registry, class).Kill()

	if registry.TakeSpare(class, slog.Default()) != nil {
		t.Error("a dead process was taken")
	}
}

func TestSpareThatNobodyTakesIsStopped(t *testing.T) {
	registry, class := registryWithSpares(t)
	kept := releaseNewProcess(t, registry, class)
	registry.spareTime = time.Nanosecond

	<-releaseNewProcess(t, registry, class).Done()
	if wait.IsClosed(kept.Done()) {
		t.Error("a spare was stopped before its time")
	}

	if err := registry.Close(); err != nil {
		t.Fatal(err)
	}
	if !wait.IsClosed(kept.Done()) {
		t.Error("a spare has outlived its registry")
	}
}
