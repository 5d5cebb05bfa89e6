package e2e

import (
	"bytes"
	"context"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// commandsOf returns the indented blocks of commands in a document, each as one shell script.
func commandsOf(t *testing.T, document string) []string {
	t.Helper()
	return commandsIn(readFile(t, filepath.Join(testenv.Root(), document)))
}

// connectorQuickstart returns the part of that page which uses the REST API, and the part which applies files.
func connectorQuickstart(t *testing.T) (withREST, withFiles string) {
	t.Helper()
	withREST, withFiles, _ = strings.Cut(readFile(t, testenv.Root()+"/docs/connectors/quickstart.md"), "## Apply connectors from files")
	return withREST, withFiles
}

func commandsIn(text string) (blocks []string) {
	var block []string
	for line := range strings.SplitSeq(text+"\n", "\n") {
		if code, ok := strings.CutPrefix(line, "    "); ok {
			block = append(block, code)
		} else if len(block) > 0 {
			blocks = append(blocks, strings.Join(block, "\n"))
			block = nil
		}
	}
	return blocks
}

// withoutMake removes the blocks that call make, after it has checked that they name exactly these targets and that the
// Makefile has them. CI runs make itself, and a test starts its own server in place of "make run". It also removes penstock sync, which
// the package pipelines runs.
func withoutMake(t *testing.T, blocks []string, targets ...string) (others []string) {
	t.Helper()
	makefile := readFile(t, filepath.Join(testenv.Root(), "Makefile"))
	var named []string
	for _, block := range blocks {
		if strings.HasPrefix(block, "bin/penstock sync ") || strings.HasPrefix(block, "bin/penstock copy ") {
			continue
		}
		if !strings.HasPrefix(block, "make ") {
			others = append(others, block)
			continue
		}
		for line := range strings.Lines(block) {
			target := strings.Fields(line)[1]
			if !strings.Contains(makefile, "\n"+target+":") {
				t.Errorf("the Makefile has no target %s", target)
			}
			named = append(named, target)
		}
	}

	if !slices.Equal(named, targets) {
		t.Fatalf("the document calls make with %v, want %v", named, targets)
	}
	return others
}

// TestREADME runs what the README and the beginning of the quickstart for connectors tell a newcomer to type, with other ports,
// another plugin folder and another file.
func TestREADME(t *testing.T) {
	t.Parallel()
	page, _ := connectorQuickstart(t)
	blocks := slices.Concat(commandsOf(t, "README.md"), commandsOf(t, "docs/quickstart.md"), commandsIn(page))
	blocks = withoutMake(t, blocks, "build-copy", "demo", "test", "build", "demo", "run")
	s := server(t, "file", "datagen")
	bin, err := testenv.Build()
	if err != nil {
		t.Fatal(err)
	}
	consume := fmt.Sprintf("%s/penstock topic consume --bootstrap-servers %s --schema-registry %s ", bin, s.Broker, s.REST)
	file := filepath.Join(s.Dir, "lines.txt")
	write(t, file, "one\ntwo\n")
	var out string
	for _, b := range blocks {
		script := strings.NewReplacer(
			"127.0.0.1:8083", strings.TrimPrefix(s.REST, "http://"), "127.0.0.1:9092", s.Broker,
			"/tmp/lines.txt", file, "../../bin/plugins", s.PluginPath, "bin/penstock topic consume ", consume,
		).Replace(b)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		cmd := exec.CommandContext(ctx, "bash", "-euc", script)
		cmd.Dir = testenv.Root()
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=-trimpath") // so that go build finds its packages compiled
		var stderr bytes.Buffer
		cmd.Stderr = &stderr
		got, err := cmd.Output()
		cancel()
		if err != nil || strings.Contains(string(got), "error_code") {
			t.Errorf("%v running\n%s\n%s%s", err, script, got, stderr.Bytes())
		}
		out += string(got)
		if strings.Contains(b, `"name": "lines"`) {
			s.AwaitRunning(t, "lines")
			newTap(t, s, "lines").count(t, 20*time.Second, 3)
		}
	}
	s.AwaitRunning(t, "orders")
	if !strings.Contains(out, `"lines"`) {
		t.Errorf("no connector of the README came to run; its commands printed:\n%s", out)
	}
	got := string(testenv.Kcat(t, nil, "-b", s.Broker, "-t", "lines", "-C", "-e", "-q"))
	if !strings.Contains(got, "one") || !strings.Contains(got, "two") {
		t.Errorf("kcat reads %q", got)
	}
	testenv.Eventually(t, time.Minute, "the plugin that was built is listed", func() bool {
		return strings.Contains(call(t, s, "GET", "/connector-plugins", "").body, "ticker")
	})
}

// TestQuickstart runs the other commands of the quickstart for connectors in their order, against databases on other ports.
func TestQuickstart(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	source, err := testenv.StartMariaDB()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(source.Stop)
	source.Exec(t, readFile(t, testenv.Root()+"/examples/demo/shop.sql"))
	port := strconv.Itoa(testenv.StartPostgres(t))
	target, err := sql.Open("pgx", "postgres://postgres:secret@127.0.0.1:"+port+"/postgres")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { target.Close() })

	s := server(t, "datagen", "mysql", "jdbc")
	sh := newShell(t, s.REST, s.Broker)
	_, page := connectorQuickstart(t)
	_, pipeline, _ := strings.Cut(page, "```yaml\n")
	pipeline, _, _ = strings.Cut(pipeline, "```")
	write(t, sh.path("shop.yaml"), strings.NewReplacer("3306", strconv.Itoa(source.Port), "5432", port).Replace(pipeline))

	// Commands that only read are repeated until they print what the page says.
	outputs := map[string]string{
		"topic consume orders":              `"itemid"`,
		"connector status drain":            "has dropped",
		"topic consume shop.shop.customers": "Ada",
	}
	local := strings.NewReplacer("bin/penstock ", "", "examples/", testenv.Root()+"/examples/")
	for _, block := range commandsIn(page) {
		for line := range strings.SplitSeq(local.Replace(block), "\n") {
			if text, exists := outputs[line]; exists {
				sh.await(line, text)
				delete(outputs, line)
			} else {
				sh.expect(0, line)
			}
		}
	}

	if len(outputs) > 0 {
		t.Errorf("the quickstart lacks these commands: %v", outputs)
	}
	testenv.Eventually(t, time.Minute, "PostgreSQL has all orders", func() bool {
		var count int
		return target.QueryRow("SELECT count(*) FROM orders").Scan(&count) == nil && count == 1000
	})
}
