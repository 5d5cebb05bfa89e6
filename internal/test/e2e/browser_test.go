package e2e

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// inBrowser runs a file of tests in rest/internal/console/web/test, which drives Chromium. env has more variables for it.
func inBrowser(t *testing.T, s *testenv.Penstock, file string, env ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "node", "--test", "--test-reporter=spec", filepath.Join("test", file))
	cmd.Dir = filepath.Join(testenv.Root(), "rest/internal/console/web")
	cmd.Env = append(append(os.Environ(), "PENSTOCK_URL="+s.REST), env...)
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	if err := cmd.Run(); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
}

func TestEndedSessionsAndStaleDialogsInABrowser(t *testing.T) {
	tier.In(t, tier.Browser)
	testenv.Need(t, "browser")
	s := newServer(t, "file")
	password := filepath.Join(s.Dir, "password")
	write(t, password, "admin-password")
	s.Env = []string{"PENSTOCK_BOOTSTRAP_USER=admin", "PENSTOCK_BOOTSTRAP_PASSWORD_FILE=" + password}
	s.Start(t)
	records := filepath.Join(t.TempDir(), "salaries")
	write(t, records, "confidential\n")

	inBrowser(t, s, "access.test.js", "RECORDS="+records)
}

func TestConsoleInABrowser(t *testing.T) {
	tier.In(t, tier.Browser)
	testenv.Need(t, "browser")
	s := newServer(t, "mysql", "jdbc", "datagen", "file", "elasticsearch", "lake")
	password := filepath.Join(s.Dir, "password")
	write(t, password, "admin-password")
	s.Env = []string{"PENSTOCK_BOOTSTRAP_USER=admin", "PENSTOCK_BOOTSTRAP_PASSWORD_FILE=" + password}
	s.Start(t)

	source, err := testenv.StartMariaDB()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(source.Kill)
	source.Exec(t, readFile(t, filepath.Join(testenv.Root(), "examples/demo/shop.sql")))
	targetPort := testenv.StartPostgres(t)

	databases := httptest.NewServer(controlDatabases(source, targetPort))
	defer databases.Close()
	inBrowser(t, s, "console.test.js", "DATABASES_URL="+databases.URL,
		fmt.Sprint("SOURCE_PORT=", source.Port), fmt.Sprint("TARGET_PORT=", targetPort))
}

// controlDatabases lets the tests in the browser run statements, and kill the source.
func controlDatabases(source *testenv.MariaDB, targetPort int) http.Handler {
	actions := map[string]func(sql string) (string, error){
		"/source":       source.Query,
		"/kill-source":  func(string) (string, error) { source.Kill(); return "", nil },
		"/start-source": func(string) (string, error) { return "", source.Start() },
		"/target": func(sql string) (string, error) {
			url := fmt.Sprintf("postgresql://postgres:secret@127.0.0.1:%d/postgres", targetPort)
			output, err := exec.Command("psql", url, "-Atc", sql).CombinedOutput()
			return string(output), err
		},
	}

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sql, _ := io.ReadAll(r.Body)
		output, err := actions[r.URL.Path](string(sql))
		if err != nil {
			http.Error(w, fmt.Sprint(output, err), http.StatusInternalServerError)
			return
		}
		fmt.Fprint(w, output)
	})
}

// The connectors are stopped, but for a few: 1,000 plugin processes would not fit on a small machine.
func TestConsoleIsQuickWithManyConnectors(t *testing.T) {
	tier.In(t, tier.Browser)
	testenv.Need(t, "browser")
	s := server(t, "datagen")
	want(t, s, 200, "GET", "/ui/", "")
	if idle, err := process.ResidentMB(s.PID()); err != nil || idle > 100 {
		t.Errorf("an idle server has %.0f MB: %v", idle, err)
	} else {
		t.Logf("an idle server has %.0f MB", idle)
	}
	create := func(from, to int, state string) {
		for i := from; i < to; i++ {
			want(t, s, 201, "POST", "/connectors", fmt.Sprintf(`{"name": "c%04d", "initial_state": %q, "config": {
				"connector.class": "datagen", "quickstart": "orders", "kafka.topic": "t", "records.per.second": 1}}`, i, state))
		}
	}
	create(0, 5, "RUNNING")
	create(5, 200, "STOPPED")
	s.AwaitRunning(t, "c0004")

	without := shareOfACore(t, s, nil)
	list := shareOfACore(t, s, polls{"/api/v1/connectors": 2 * time.Second}) - without
	one := shareOfACore(t, s, polls{
		"/api/v1/connectors/c0000":       1250 * time.Millisecond,
		"/api/v1/series?connector=c0000": 5 * time.Second,
	}) - without
	t.Logf("50 consoles take %.1f %% of a core on the list, and %.1f %% on the page of a connector, besides %.1f %%",
		100*list, 100*one, 100*without)
	if max(list, one) > 0.02 {
		t.Error("they take more than 2 %")
	}

	create(200, 1000, "STOPPED")
	inBrowser(t, s, "speed.test.js")
}

// polls has the intervals of a page's calls, by their paths.
type polls map[string]time.Duration

// shareOfACore returns the server's CPU while 50 consoles poll as usePoll does.
func shareOfACore(t *testing.T, s *testenv.Penstock, page polls) float64 {
	const consoles, measured = 50, 20 * time.Second
	var calls sync.WaitGroup
	start, cpu := time.Now(), process.CPU(s.PID())
	for range consoles {
		client := api.Client{Base: s.REST, HTTP: &http.Client{Transport: &http.Transport{}}}
		offset := rand.N(50 * time.Millisecond) // clocks differ
		for path, interval := range page {
			calls.Go(func() {
				for at := offset; at < measured; at += interval {
					time.Sleep(time.Until(start.Add(at)))
					if err := client.Get(t.Context(), path, nil); err != nil {
						t.Error(err)
					}
				}
			})
		}
	}
	time.Sleep(measured)
	calls.Wait()
	return (process.CPU(s.PID()) - cpu).Seconds() / time.Since(start).Seconds()
}
