package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestPipelinesInABrowser creates a pipeline in the console, and breaks its target, its source and a table in turn. Each time the
// status, the metric, an alert and the console must agree with what the target lacks.
func TestPipelinesInABrowser(t *testing.T) {
	tier.In(t, tier.Browser)
	testenv.Need(t, "browser")
	s := newServer(t, "postgres", "jdbc")
	s.Env = []string{fmt.Sprint("PENSTOCK_ALERTS_SPEED=", alertSpeed)}
	s.Start(t)

	servers := map[string]*testenv.Postgres{
		"source": testenv.StartPostgresWith(t, testenv.PostgresOptions{}),
		"target": testenv.StartPostgresWith(t, testenv.PostgresOptions{}),
	}
	control := httptest.NewServer(controlPostgres(servers))
	defer control.Close()

	inBrowser(t, s, "pipelines.test.js",
		"DATABASES_URL="+control.URL,
		"SOURCE_URL="+servers["source"].URL("postgres"),
		"TARGET_URL="+servers["target"].URL("postgres"),
		"ARCHIVE_URL=sqlite://"+filepath.Join(t.TempDir(), "archive.db"))
}

// TestFormsAndEventsInABrowser creates a pipeline from files with the forms of the console, and breaks one of its tables.
func TestFormsAndEventsInABrowser(t *testing.T) {
	tier.In(t, tier.Browser)
	testenv.Need(t, "browser")
	s := newServer(t, "files", "postgres", "jdbc")
	s.Start(t)

	inBrowser(t, s, "files.test.js", "EXPORTS="+t.TempDir(), "COPY="+filepath.Join(t.TempDir(), "copy.db"))
}

// controlPostgres lets the tests in the browser run statements at /NAME, and use /stop-NAME and /start-NAME.
func controlPostgres(servers map[string]*testenv.Postgres) http.Handler {
	mux := http.NewServeMux()
	for name, server := range servers {
		mux.HandleFunc("/stop-"+name, func(http.ResponseWriter, *http.Request) { server.Stop() })
		mux.HandleFunc("/start-"+name, func(w http.ResponseWriter, _ *http.Request) {
			if err := server.Start(); err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
			}
		})
		mux.HandleFunc("/"+name, func(w http.ResponseWriter, r *http.Request) {
			sql, _ := io.ReadAll(r.Body)
			output, err := exec.Command(server.Program("psql"), server.URL("postgres"), "-Atc", string(sql)).CombinedOutput()
			if err != nil {
				w.WriteHeader(http.StatusInternalServerError)
			}
			_, _ = w.Write(output)
		})
	}
	return mux
}
