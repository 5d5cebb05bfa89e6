package main

import (
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/rest/api"
)

// useEmptyHome keeps a test away from the contexts of its user.
func useEmptyHome(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	for _, name := range []string{"XDG_CONFIG_HOME", client.URLVariable, client.ContextVariable} {
		t.Setenv(name, "")
	}
}

func expectExit(t *testing.T, want exit.Code, line string) {
	t.Helper()
	var output strings.Builder
	root := rootCommand()
	root.SetArgs(strings.Fields(line))
	root.SetOut(&output)
	root.SetErr(&output)

	if got := client.Execute(root); got != int(want) {
		t.Fatalf("%s: exit code %d, want %d:\n%s", line, got, want, &output)
	}
}

func TestAddressesAreNotMixedWithTheCurrentContext(t *testing.T) {
	useEmptyHome(t)
	expectExit(t, exit.OK, "context set prod --url prod:1 --user me")
	expectExit(t, exit.OK, "context set prod --bootstrap-servers prod:2")
	expectExit(t, exit.OK, "context set test --url test:1")

	for _, c := range []struct {
		context     string
		given, want client.Target
	}{
		{"", client.Target{}, client.Target{URL: "http://prod:1", User: "me", Brokers: "prod:2"}},
		{"test", client.Target{}, client.Target{URL: "http://test:1"}},
		{"", client.Target{URL: "other:1"}, client.Target{URL: "http://other:1"}},
		{"prod", client.Target{URL: "other:1"}, client.Target{URL: "http://other:1", User: "me", Brokers: "prod:2"}},
	} {
		if got, err := client.ChooseTarget(c.context, c.given); err != nil || got != c.want {
			t.Errorf("%+v: got %+v, %v", c, got, err)
		}
	}

	path, _ := client.ContextsPath()
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("others can read the contexts: %v, %v", info, err)
	}
}

func TestExitCodesWithoutAServer(t *testing.T) {
	useEmptyHome(t)
	for line, want := range map[string]exit.Code{
		"connector lsit":                             exit.Usage,
		"connector apply":                            exit.Usage,
		"connector list -o xml":                      exit.Usage,
		"connector list --context none":              exit.Usage,
		"connector list --url me:secret@host":        exit.Usage,
		"topic list --url elsewhere:1":               exit.Usage,
		"context use none":                           exit.NotFound,
		"connector list --url 127.0.0.1:1":           exit.Unreachable,
		"topic list --bootstrap-servers 127.0.0.1:1": exit.Unreachable,
		"doctor --url 127.0.0.1:1":                   exit.Finding,
		"doctor --data-dir /no/such/folder":          exit.Finding,
	} {
		expectExit(t, want, line)
	}
}

func TestACallLogsInAndIsRepeatedDuringARebalance(t *testing.T) {
	var calls atomic.Int32
	proxy := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "me" || password != "hunter2" {
			w.WriteHeader(http.StatusUnauthorized)
		} else if calls.Add(1) == 1 {
			http.Error(w, `{"message":"Cannot complete request momentarily due to stale configuration"}`, http.StatusConflict)
		} else {
			io.Copy(w, r.Body)
		}
	}))
	defer proxy.Close()
	authority := filepath.Join(t.TempDir(), "ca.pem")
	os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: proxy.Certificate().Raw}), 0o600)

	useEmptyHome(t)
	t.Setenv(client.PasswordVariable, "hunter2")
	expectExit(t, exit.OK, "context set prod --user me --url "+proxy.URL+" --ca-file "+authority)
	s := client.NewSession()
	if err := s.ChooseServers(); err != nil {
		t.Fatal(err)
	}

	if info, err := s.Worker.Create(t.Context(), api.CreateRequest{Name: "a"}); err != nil || info.Name != "a" {
		t.Errorf("got %v, %v", info, err)
	}
}
