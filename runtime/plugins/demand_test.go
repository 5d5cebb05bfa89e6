package plugins

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/plugintest"
)

// writeScript adds a file to a folder that notes its start in another folder, and then runs a command.
func writeScript(t *testing.T, dir, name, starts, command string) {
	t.Helper()
	script := fmt.Sprintf("#!/bin/sh\n: > %s\nexec %s\n", filepath.Join(starts, name), command)
	if err := os.WriteFile(filepath.Join(dir, name), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
}

func namesIn(t *testing.T, dir string) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

func TestOnlyNeededPluginsAreStartedOnDemand(t *testing.T) {
	dir, starts := t.TempDir(), t.TempDir()
	writeScript(t, dir, filePrefix+"file", starts, plugintest.Build(t, "connectors/cmd/penstock-connector-file"))
	writeScript(t, dir, filePrefix+"mysql", starts, "false")
	writeScript(t, dir, "other", starts, "false")
	registry := newRegistry(t, dir)
	defer registry.Close()
	registry.DescribeOnDemand()

	if _, err := registry.Find(t.Context(), Selector{Class: "file-sink"}); err != nil {
		t.Fatal(err)
	}
	if got := namesIn(t, starts); !slices.Equal(got, []string{filePrefix + "file"}) {
		t.Errorf("%v were started for a bundled class", got)
	}

	registry.AwaitURLs(t.Context(), []URLKind{{Type: "source", Scheme: "unheard-of"}})
	if got := namesIn(t, starts); len(got) != 3 {
		t.Errorf("only %v were started for a URL that any file may take", got)
	}
}

func TestANeededPluginDoesNotWaitForItsTurn(t *testing.T) {
	dir, starts := t.TempDir(), t.TempDir()
	writeScript(t, dir, filePrefix+"file", starts, plugintest.Build(t, "connectors/cmd/penstock-connector-file"))
	registry := newRegistry(t, dir)
	defer registry.Close()
	for range maxDescribing { // as if so many files hung
		registry.describingPermit <- struct{}{}
	}
	registry.scan()

	if _, err := registry.Find(t.Context(), Selector{Class: "file-sink"}); err != nil {
		t.Error(err)
	}
}

func TestAPluginThatHasNotAnsweredYetIsUnavailableAndNotMissing(t *testing.T) {
	dir, files := t.TempDir(), URLKind{Type: "source", Scheme: "file"}
	writeScript(t, dir, filePrefix+"files", t.TempDir(), "sleep 1000")
	registry := newRegistry(t, dir)
	defer registry.Close()
	registry.DescribeOnDemand()
	ended, cancel := context.WithCancel(t.Context())
	cancel()

	registry.AwaitURLs(ended, []URLKind{files})

	got := registry.Unavailable()
	if len(got) != 1 || !got[0].IsPluginFor(files) || !errors.Is(got[0].Err, errStillStarting) {
		t.Errorf("the unavailable files are %v", got)
	}
}

func TestAPluginThatIsSlowIsNotCalledMissing(t *testing.T) {
	err := &UnknownClassError{Class: "iceberg", Known: []string{"lake"}}
	if !strings.Contains(err.Error(), "To install") {
		t.Errorf("the error for a missing plugin is: %v", err)
	}

	err.Problems = []Problem{{Path: "/plugins/penstock-connector-iceberg", Err: errStillStarting}}
	if text := err.Error(); strings.Contains(text, "To install") || !strings.Contains(text, err.Problems[0].Path) {
		t.Errorf("the error for a slow plugin is: %v", err)
	}
}
