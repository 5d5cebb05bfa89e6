package plugins

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func TestMain(m *testing.M) { plugintest.Main(m, nil) }

func newRegistry(t *testing.T, dir string) *Registry {
	t.Helper()
	registry, err := New([]string{dir}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return registry
}

// installPlugin puts a plugin into a folder in one step, as an installation should.
func installPlugin(t *testing.T, dir, pkg string) {
	t.Helper()
	binary, err := os.ReadFile(plugintest.Build(t, pkg))
	if err != nil {
		t.Fatal(err)
	}
	temporary, final := filepath.Join(dir, "plugin.new"), filepath.Join(dir, "z-plugin")
	if err := os.WriteFile(temporary, binary, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(temporary, final); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(final, 0o700); err != nil {
		t.Fatal(err)
	}
}

// TestHangingFileDelaysNoOtherPlugin installs a plugin beside a file that hangs when it is asked.
func TestHangingFileDelaysNoOtherPlugin(t *testing.T) {
	dir := t.TempDir()
	started := filepath.Join(t.TempDir(), "started")
	script := "#!/bin/sh\ntouch " + started + "\nexec sleep 1000\n"
	plugintest.Build(t, "connectors/cmd/penstock-connector-file") // now, since it may take longer than the file is waited for
	if err := os.WriteFile(filepath.Join(dir, "a-hangs"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	registry := newRegistry(t, dir)
	ctx, cancel := context.WithCancel(t.Context())
	runEnded := make(chan struct{})
	go func() {
		defer close(runEnded)
		registry.Run(ctx)
	}()
	testenv.Eventually(t, time.Minute, "the file is asked", func() bool { _, err := os.Stat(started); return err == nil })
	start := time.Now()

	installPlugin(t, dir, "connectors/cmd/penstock-connector-file")
	testenv.Eventually(t, time.Minute, "the plugin is found", func() bool { return registry.Lookup("file-source") != nil })
	if p, err := registry.Find(ctx, Selector{Class: "FileStreamSink"}); err != nil || p.Name != "file-sink" {
		t.Fatalf("found %v, %v", p, err)
	}

	cancel()
	<-runEnded
	if err := registry.Close(); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(start); took > 25*time.Second { // a plugin has 30 s for its handshake
		t.Errorf("the hanging file was waited for: %v", took)
	}
}

func TestBrokenFileIsNamedInTheErrorForAClassItMayHave(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "rude"), []byte("#!/bin/sh\necho hello\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	registry := newRegistry(t, dir)
	defer registry.Close()

	registry.Scan(t.Context())
	_, err := registry.Find(t.Context(), Selector{Class: "mysql"})

	if err == nil || !strings.Contains(err.Error(), "rude") || !strings.Contains(err.Error(), "hello") {
		t.Fatalf("got %v", err)
	}
}

// TestUnknownClassErrorStaysShort checks which unusable files the error describes, and which it only names.
func TestUnknownClassErrorStaysShort(t *testing.T) {
	cause := errors.New("it said " + strings.Repeat("much ", 100))
	unusable := func(names ...string) []Problem {
		var problems []Problem
		for _, name := range names {
			problems = append(problems, Problem{Path: "/plugins/" + name, Err: cause})
		}
		return problems
	}

	for _, c := range []struct {
		name     string
		class    string
		problems []Problem
		suffix   string
	}{
		{
			name:   "no unusable file",
			class:  "mysql",
			suffix: "Available connectors are: file-sink.",
		},
		{
			name:     "a single one",
			class:    "mysql",
			problems: unusable("rude"),
			suffix:   fmt.Sprintf("Unusable: /plugins/rude: %v.", cause),
		},
		{
			name:     "two that are probably others",
			class:    "mysql",
			problems: unusable("a", "b"),
			suffix:   "Unusable files (the log says why): a, b.",
		},
		{
			name:     "many that are probably others",
			class:    "mysql",
			problems: unusable("a", "b", "c", "d", "e"),
			suffix:   "Unusable files (the log says why): a, b, c, 2 more.",
		},
		{
			name:     "one is named after the connector",
			class:    "mysql",
			problems: unusable("a", "penstock-connector-mysql"),
			suffix: fmt.Sprintf("Unusable: /plugins/penstock-connector-mysql: %v. "+
				"Unusable files (the log says why): a.", cause),
		},
		{
			name:     "one is named after the connector that a Java class stands for",
			class:    "io.debezium.connector.mysql.MySqlConnector",
			problems: unusable("b", "mysql"),
			suffix:   fmt.Sprintf("Unusable: /plugins/mysql: %v. Unusable files (the log says why): b.", cause),
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := &UnknownClassError{Class: c.class, Known: []string{"file-sink"}, Problems: c.problems}
			if !strings.HasSuffix(err.Error(), c.suffix) {
				t.Errorf("got %q, want it to end with %q", err, c.suffix)
			}
		})
	}
}

func TestOtherProgramsInAFolderOfJavaAreNotStarted(t *testing.T) {
	for _, jar := range []string{"a.jar", "connector/a.jar", "connector/lib/a.jar"} {
		dir := t.TempDir()
		if err := os.MkdirAll(filepath.Join(dir, "connector/lib"), 0o700); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{jar, "uninstall.sh", "penstock-connector-x"} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		registry := newRegistry(t, dir)
		defer registry.Close()

		registry.Scan(t.Context())

		_, err := registry.Find(t.Context(), Selector{Class: "x"})
		if err == nil || strings.Contains(err.Error(), "uninstall.sh") || !strings.Contains(err.Error(), "connector-x") {
			t.Errorf("beside %s: got %v, want only penstock-connector-x to be tried", jar, err)
		}
	}
}

func TestAJarKeepsRunningIfOurConnectorYieldsToIt(t *testing.T) {
	const class = "com.example.StoreSinkConnector"
	jar, native := &ConnectorClass{IsJava: true}, &ConnectorClass{}
	jar.Name, native.Name, native.Aliases = class, "store", []string{class}
	registry := newRegistry(t, t.TempDir())
	defer registry.Close()

	for _, c := range []struct {
		yields    bool
		installed []*ConnectorClass
		wanted    Selector
		want      *ConnectorClass
	}{
		{true, []*ConnectorClass{jar, native}, Selector{Class: class}, jar},
		{true, []*ConnectorClass{jar, native}, Selector{Class: "StoreSink"}, jar},
		{true, []*ConnectorClass{jar, native}, Selector{Class: class, Plugin: NativePlugin}, native},
		{true, []*ConnectorClass{jar, native}, Selector{Class: "store"}, native},
		{true, []*ConnectorClass{native}, Selector{Class: class}, native},
		{false, []*ConnectorClass{jar, native}, Selector{Class: class}, native},
	} {
		native.Capabilities = &connectapi.Capabilities{YieldsToJar: c.yields}
		registry.files["plugin"] = &pluginFile{classes: c.installed}

		if got := registry.Select(c.wanted); got != c.want {
			t.Errorf("%+v among %d classes, yields=%t: got %+v", c.wanted, len(c.installed), c.yields, got)
		}
	}
}

func TestSpacesAroundTheClassAreIgnored(t *testing.T) {
	dir := t.TempDir()
	installPlugin(t, dir, "connectors/cmd/penstock-connector-file")
	registry := newRegistry(t, dir)
	defer registry.Close()

	class, err := registry.Find(t.Context(), SelectorOf(map[string]string{"connector.class": "FileStreamSource "}))

	if err != nil || class.Name != "file-source" {
		t.Errorf("got %v, %v", class, err)
	}
}

func TestOnlyPluginsAreStartedInTheFolderOfTheProgram(t *testing.T) {
	dir := t.TempDir()
	installPlugin(t, dir, "connectors/cmd/penstock-connector-file")
	registry := newRegistry(t, filepath.Join(dir, "plugins"))
	defer registry.Close()
	registry.SetProgramDir(dir)

	_, err := registry.Find(t.Context(), Selector{Class: "FileStreamSource"})
	if err == nil || !strings.Contains(err.Error(), "run `penstock plugin install file`") {
		t.Errorf("with another name: got %v", err)
	}

	if err := os.Rename(filepath.Join(dir, "z-plugin"), filepath.Join(dir, filePrefix+"file")); err != nil {
		t.Fatal(err)
	}
	if _, err := registry.Find(t.Context(), Selector{Class: "FileStreamSource"}); err != nil {
		t.Error(err)
	}
}
