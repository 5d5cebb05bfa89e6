package testenv

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
)

const apicurioVersion = "2.6.13.Final"

// StartApicurio starts Apicurio's schema registry, which keeps everything in memory, and returns the address of its
// Confluent-compatible API. The first call fetches the server with Maven. It is stopped when the test ends.
func StartApicurio(t testing.TB) (url string) {
	t.Helper()
	NeedServers(t)
	jar, err := fetchApicurio()
	if err != nil {
		t.Fatal(err)
	}

	port := strconv.Itoa(FreePort())
	dir := t.TempDir()
	cmd := exec.Command("java", "-Xmx700m", "-Djava.io.tmpdir="+dir,
		"-Dquarkus.http.host=127.0.0.1", "-Dquarkus.http.port="+port, "-jar", jar)
	p, err := start(filepath.Join(dir, "log"), cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.kill)
	url = "http://127.0.0.1:" + port + "/apis/ccompat/v7"

	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	err = p.await(ctx, "Apicurio", func() bool {
		resp, err := http.Get(url + "/subjects")
		if err != nil {
			return false
		}
		_ = resp.Body.Close()
		return resp.StatusCode == http.StatusOK
	})
	if err != nil {
		t.Fatal(err)
	}
	return url
}

// fetchApicurio returns the path of the server's jar in the cache. Its libraries are beside it.
func fetchApicurio() (jar string, err error) {
	dir := filepath.Join(Cache(), "apicurio")
	jar = filepath.Join(dir, "apicurio-registry-app-"+apicurioVersion+"-runner.jar")
	if fileExists(filepath.Join(dir, ".ok")) && fileExists(jar) {
		return jar, nil
	}

	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}

	archive := filepath.Join(dir, "apicurio-registry-app-"+apicurioVersion+"-all.tar.gz")
	for _, args := range [][]string{
		{
			"mvn", "-q", "-B", "dependency:copy", "-DoutputDirectory=" + dir,
			"-Dartifact=io.apicurio:apicurio-registry-app:" + apicurioVersion + ":tar.gz:all",
		},
		{"tar", "-xzf", archive, "-C", dir},
	} {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("fetching Apicurio with %s: %w: %s", args[0], err, trim(out))
		}
	}
	_ = os.Remove(archive)
	return jar, os.WriteFile(filepath.Join(dir, ".ok"), nil, 0o644)
}
