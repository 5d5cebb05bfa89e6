package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/penstockio/penstock/internal/testenv"
)

// inBrowser runs a file of tests in rest/console/web/test, which drives Chromium. env has more variables for it.
func inBrowser(t *testing.T, s *testenv.Penstock, file string, env ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "node", "--test", "--test-reporter=spec", filepath.Join("test", file))
	cmd.Dir = filepath.Join(testenv.Root(), "rest/console/web")
	cmd.Env = append(append(os.Environ(), "PENSTOCK_URL="+s.REST), env...)
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	if err := cmd.Run(); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
}

func needBrowser(t *testing.T) {
	if os.Getenv("PENSTOCK_BROWSER") == "" {
		t.Skip("make console-test runs it")
	}
}

func TestConsoleInABrowser(t *testing.T) {
	needBrowser(t)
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
