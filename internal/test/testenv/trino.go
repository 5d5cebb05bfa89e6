package testenv

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Trino is a running Trino whose catalog lake is a REST catalog of Iceberg.
type Trino struct{ url string }

// StartTrino starts a Trino, which is stopped when the test ends.
func StartTrino(t testing.TB, catalogURL string) *Trino {
	t.Helper()
	Need(t, "trino")
	home, dir, port := filepath.Join(Cache(), "trino"), t.TempDir(), strconv.Itoa(FreePort())
	server, trino := filepath.Join(home, "opt", "trino-server"), &Trino{"http://127.0.0.1:" + port}

	err := errors.Join(
		os.MkdirAll(filepath.Join(dir, "etc", "catalog"), 0o755),
		os.Mkdir(filepath.Join(dir, "plugin"), 0o755),
		os.Symlink(filepath.Join(server, "plugin", "iceberg"), filepath.Join(dir, "plugin", "iceberg")),
		os.WriteFile(filepath.Join(dir, "etc", "catalog", "lake.properties"),
			[]byte("connector.name=iceberg\niceberg.catalog.type=rest\niceberg.rest-catalog.uri="+catalogURL), 0o600),
		os.WriteFile(filepath.Join(dir, "etc", "config.properties"),
			[]byte("coordinator=true\nhttp-server.http.port="+port+"\ndiscovery.uri="+trino.url), 0o600),
	)
	if err != nil {
		t.Fatal(err)
	}

	java := exec.Command(filepath.Join(home, "bin", "java"), "-Xmx1g", "-XX:TieredStopAtLevel=1", "-Djdk.attach.allowAttachSelf=true",
		"-Dconfig=etc/config.properties", "-Dnode.environment=test", "-Dnode.bind-ip=127.0.0.1", "-Dnode.internal-address=127.0.0.1",
		"-cp", filepath.Join(server, "lib", "*"), "io.trino.server.TrinoServer")
	java.Dir = dir
	startListener(t, port, java)

	Eventually(t, 3*time.Minute, "Trino takes queries", func() bool {
		_, err := trino.Query(t.Context(), "SELECT * FROM system.runtime.nodes")
		return err == nil
	})
	return trino
}

// Query returns the rows of a statement as [Result.Lines] does.
func (s *Trino) Query(ctx context.Context, sql string) (lines []string, err error) {
	for method, next := http.MethodPost, s.url+"/v1/statement"; next != ""; method, sql = http.MethodGet, "" {
		var page struct {
			NextURI string
			Data    [][]any
			Error   *struct{ Message string }
		}
		if err := askTrino(ctx, method, next, sql, &page); err != nil {
			return nil, err
		}
		if page.Error != nil {
			return nil, errors.New(page.Error.Message)
		}

		for _, row := range page.Data {
			values := make([]string, len(row))
			for i, value := range row {
				if values[i] = fmt.Sprint(value); value == nil {
					values[i] = "NULL"
				}
			}
			lines = append(lines, strings.Join(values, "|"))
		}
		next = page.NextURI
	}
	slices.Sort(lines)
	return lines, nil
}

func askTrino(ctx context.Context, method, url, body string, answer any) error {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("X-Trino-User", "test")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()

	decoder := json.NewDecoder(response.Body)
	decoder.UseNumber()
	return decoder.Decode(answer)
}
