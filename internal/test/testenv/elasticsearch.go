package testenv

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Elasticsearch is a running server.
type Elasticsearch struct {
	URL string
	Dir string

	process *process
}

var sharedElasticsearch sharedServer[*Elasticsearch]

// SharedElasticsearch returns a server that all tests of a package share.
func SharedElasticsearch(t testing.TB) *Elasticsearch {
	t.Helper()
	return sharedElasticsearch.get(t, func() (*Elasticsearch, error) { return StartElasticsearch("") })
}

// StartElasticsearch starts a server. The caller has to stop it. extra is added to elasticsearch.yml, and env
// to the environment of the script parts/elasticsearch/start.sh, which explains its variables.
func StartElasticsearch(extra string, env ...string) (*Elasticsearch, error) {
	cache := filepath.Join(Cache(), "elasticsearch")
	if ok, _ := filepath.Glob(filepath.Join(cache, "elasticsearch-*", ".ok")); len(ok) == 0 {
		return nil, fmt.Errorf("Elasticsearch is not in %s: run make deps", cache)
	}

	return startSearchServer("elasticsearch", append([]string{"ES_CACHE=" + cache, "ES_EXTRA_YML=" + extra}, env...))
}

// StartOpenSearch starts an OpenSearch, which has the API of Elasticsearch. The caller has to stop it.
func StartOpenSearch() (*Elasticsearch, error) {
	if err := Install("opensearch"); err != nil {
		return nil, err
	}

	env := []string{"OS_CACHE=" + filepath.Join(Cache(), "opensearch")}
	if version := os.Getenv("OS_VERSION"); version == "" || strings.HasPrefix(version, "2.") {
		javaHome, err := Java17() // OpenSearch 2 needs the security manager, which Java 24 has removed
		if err != nil {
			return nil, err
		}
		env = append(env, "OS_JAVA_HOME="+cmp.Or(os.Getenv("OS_JAVA_HOME"), javaHome))
	}
	return startSearchServer("opensearch", env)
}

func startSearchServer(product string, env []string) (*Elasticsearch, error) {
	dir := TempDir("pses")
	port := FreePort()
	script := filepath.Join(Root(), "internal/test/testenv/parts", product, "start.sh")
	cmd := exec.Command("bash", script, dir, strconv.Itoa(port))
	cmd.Env = append(os.Environ(), env...)
	p, err := start(filepath.Join(dir, "out.log"), cmd)
	if err != nil {
		return nil, err
	}

	s := &Elasticsearch{URL: "http://127.0.0.1:" + strconv.Itoa(port), Dir: dir, process: p}
	if err := s.Await(); err != nil {
		s.Stop()
		return nil, err
	}
	return s, nil
}

// Await waits until the server has started. Its error has the end of the server's log.
func (s *Elasticsearch) Await() error {
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	return s.process.await(ctx, "the search server", func() bool {
		code, _, err := s.Do("GET", "/_cluster/health?wait_for_status=yellow&timeout=1s", "")
		return err == nil && (code == 200 || code == 401)
	})
}

// Stop ends the server.
func (s *Elasticsearch) Stop() { s.process.stop(10 * time.Second) }

// Crash kills the server, and starts it again with its data, without waiting for it.
func (s *Elasticsearch) Crash() (err error) {
	s.process.kill()

	again := exec.Command(s.process.cmd.Path, s.process.cmd.Args[1:]...)
	again.Env = append(s.process.cmd.Environ(), "ES_KEEP_DATA=1")
	s.process, err = start(s.process.log, again)
	return err
}

// Do sends a request with a JSON body, and returns the status and the body of the response.
func (s *Elasticsearch) Do(method, path, body string) (int, []byte, error) {
	return sendJSON(method, s.URL+path, []byte(body), 30*time.Second)
}
