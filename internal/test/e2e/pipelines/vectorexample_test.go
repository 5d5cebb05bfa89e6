package pipelines

import (
	"bufio"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func examplePython(t *testing.T, script string, args ...string) *exec.Cmd {
	python, folder := filepath.Join(testenv.Cache(), "embeddings", "bin", "python"), filepath.Join(testenv.Root(), "examples", "embeddings")
	cmd := exec.CommandContext(t.Context(), python, append([]string{filepath.Join(folder, script)}, args...)...)
	cmd.Env = append(cmd.Environ(), "HF_HOME="+filepath.Join(testenv.Cache(), "embeddings", "models"), "HF_HUB_DISABLE_TELEMETRY=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

// startRealModel runs the example's server, and returns its URL.
func startRealModel(t *testing.T) string {
	testenv.Need(t, "embedding-model")
	server, problems := examplePython(t, "model_server.py", "0"), &output{}
	server.Stderr = problems
	printed, err := server.StdoutPipe()
	must(t, err)
	must(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() })

	line, err := bufio.NewReader(printed).ReadString('\n')
	if err != nil {
		t.Fatalf("the model's server has ended: %s", problems)
	}
	return strings.TrimSpace(line[strings.Index(line, "http"):])
}

func TestTheExamplesServerStartsNoTelemetry(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "embedding-model")
	t.Setenv("PENSTOCK_CACHE", testenv.Cache()) // its default may depend on XDG_CACHE_HOME
	cache := t.TempDir()
	t.Setenv("XDG_CACHE_HOME", cache)
	t.Setenv("ORT_DISABLE_TELEMETRY", "")

	startRealModel(t)

	if found, _ := filepath.Glob(filepath.Join(cache, "Microsoft", "*")); len(found) > 0 {
		t.Errorf("ONNX Runtime has created %v", found)
	}
}

func TestTheExampleFindsAProductByItsNewDescription(t *testing.T) {
	tier.In(t, tier.Oracle)
	modelURL := startRealModel(t)
	server, err := testenv.StartMariaDB()
	must(t, err)
	t.Cleanup(server.Stop)
	db, search := newDatabaseAt(t, mariaDB, server.Port, "catalog"), newTarget(t, elasticsearch)
	server.Exec(t, strings.Replace(readFile(t, "examples/embeddings/catalog.sql"), "CREATE DATABASE catalog;", "", 1))
	p := newPipelineOf(t, db.url, mySQL, search)
	addresses := strings.NewReplacer(":3306", fmt.Sprint(":", server.Port), "elasticsearch+http://127.0.0.1:9200", search.url,
		"http://127.0.0.1:8080/v1", modelURL)
	p.useFile(db, addresses.Replace(readFile(t, "examples/embeddings/catalog.yaml")))
	awaitFirst := func(question, title string) {
		testenv.Eventually(t, patience, question+" finds "+title, func() bool {
			found, _ := examplePython(t, "search.py", question, "--model-url", modelURL, "--search-url", search.server.URL).Output()
			first, _, _ := strings.Cut(string(found), "\n")
			return strings.Contains(first, title)
		})
	}

	p.start()
	awaitFirst("something to keep me dry in the rain", "Harbor")
	awaitFirst("I want to make coffee", "Crema")

	began := time.Now()
	db.exec("UPDATE products SET description = 'A padded carrier for taking a cat to the vet.' WHERE id = 8")
	awaitFirst("travel with my pet", "Atlas: A padded")
	t.Logf("the new description was found after %v", time.Since(began))
}
