package testenv

import (
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// StartMeilisearch starts an empty Meilisearch, which ends with the test, and returns its host and port.
func StartMeilisearch(t *testing.T, masterKey string) string {
	t.Helper()
	Need(t, "meilisearch")

	address := fmt.Sprintf("127.0.0.1:%d", FreePort())
	server := exec.CommandContext(t.Context(), filepath.Join(Cache(), "meilisearch", "bin", "meilisearch"),
		"--no-analytics", "--http-addr", address, "--master-key", masterKey, "--log-level", "ERROR",
		"--max-indexing-memory", "64MiB", "--max-indexing-threads", "1")
	server.Dir = t.TempDir()
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() }) // it was killed

	Eventually(t, time.Minute, "Meilisearch has started", func() bool {
		response, err := http.Get("http://" + address + "/health")
		return err == nil && response.Body.Close() == nil
	})
	return address
}
