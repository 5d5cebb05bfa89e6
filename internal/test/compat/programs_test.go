package compat

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// run runs a program in a folder and returns its standard output. Variables for tests do not reach it.
func run(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	cmd.Env = slices.DeleteFunc(cmd.Environ(), func(v string) bool { return strings.HasPrefix(v, "PENSTOCK_") })

	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, stderr.String())
	}
	return string(out)
}

// binaries returns the folder with penstock and the named plugins.
func binaries(t *testing.T, plugins ...string) string {
	t.Helper()
	testenv.NeedServers(t)
	dir, err := testenv.Build(plugins...)
	check(t, err)
	return dir
}

// penstock runs the command line in an empty folder and returns its standard output.
func penstock(t *testing.T, args ...string) string {
	t.Helper()
	return run(t, t.TempDir(), filepath.Join(binaries(t), "penstock"), args...)
}

// call sends a request with a JSON body, and returns the body of the response. It must succeed.
func call(t *testing.T, method, url, body string) []byte {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	check(t, err)
	request.Header.Set("Content-Type", "application/json")

	response, err := http.DefaultClient.Do(request)
	check(t, err)
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	check(t, err)

	if response.StatusCode >= http.StatusMultipleChoices {
		t.Fatalf("%s %s: %s: %s", method, url, response.Status, content)
	}
	return content
}

func get(t *testing.T, url string) []byte {
	t.Helper()
	return call(t, http.MethodGet, url, "")
}

// retainForever are the settings of a broker that deletes nothing for its age. Archives are opened years after they
// were written.
var retainForever = []string{
	"broker.log.retention.ms=-1",
	"broker.offsets.retention.minutes=52560000",
}

// newServer returns a server that keeps its data in a workspace. It is not started yet. Each setting is name=value.
func newServer(t *testing.T, w workspace, plugins []string, settings ...string) *testenv.Penstock {
	t.Helper()
	settings = append(settings, "session.timeout.ms=50000") // if a busy machine ended the lease, sources would repeat records
	server := testenv.NewPenstock(t, plugins, "--config", writeSettings(t, settings...), "--data-dir", w.path("data"))
	server.Env = []string{"AWS_EC2_METADATA_DISABLED=true"}
	return server
}

// writeSettings returns the path of a file with some settings, and with those that all scenarios have.
func writeSettings(t *testing.T, settings ...string) string {
	t.Helper()
	settings = slices.Concat(settings, retainForever, []string{
		"broker.log.segment.bytes=8388608",
		"broker.message.max.bytes=1048576",
		"offset.flush.interval.ms=200",
	})
	file := filepath.Join(t.TempDir(), "server.properties")
	check(t, os.WriteFile(file, []byte(strings.Join(settings, "\n")), 0o644))
	return file
}
