package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/testenv"
)

func operationGuide(t *testing.T) string {
	return readFile(t, filepath.Join(testenv.Root(), "docs", "operation.md"))
}

func TestEveryMetricIsDocumented(t *testing.T) {
	t.Parallel()
	s := server(t, "file")
	write(t, filepath.Join(s.Dir, "in"), "a\n")
	s.Create(t, "crashing", fileSink(filepath.Join(s.Dir, "none"), "none"))
	syscall.Kill(plugin(t, s, "file")[0], syscall.SIGKILL)
	produce(t, s, value("lines", "first"))
	s.Create(t, "in", fileSource(filepath.Join(s.Dir, "in"), "lines"))
	s.Create(t, "out", fileSink(filepath.Join(s.Dir, "out"), "lines"))

	// Some metrics appear only after a while.
	guide, metrics := operationGuide(t), ""
	for _, name := range regexp.MustCompile(`penstock_\w+`).FindAllString(guide, -1) {
		if strings.HasPrefix(name, "penstock_tls_") || name == "penstock_broker_refusals_total" {
			continue // they need TLS, or a client that is refused; see security_test.go
		}
		if name == "penstock_user_memory_bytes" || name == "penstock_user_memory_refusals_total" {
			continue // they need an owner; see usermemory_test.go
		}
		testenv.Eventually(t, 30*time.Second, "the documented metric "+name+" exists", func() bool {
			if strings.Contains(metrics, "# TYPE "+name+" ") {
				return true
			}
			metrics = call(t, s, "GET", "/metrics", "").body
			return false
		})
	}

	for _, match := range regexp.MustCompile(`(?:# TYPE |metric=")(\w+)`).FindAllStringSubmatch(metrics, -1) {
		name := strings.Replace(match[1], "_cold_log_", "_log_", 1)
		isStandard := strings.HasPrefix(name, "go_") || strings.HasPrefix(name, "process_")
		if !isStandard && !strings.Contains(guide, "`"+name+"`") {
			t.Errorf("docs/operation.md does not explain %s", name)
		}
	}
}

// runFromGuide runs the block of commands in docs/operation.md that begins with a text.
func runFromGuide(sh shell, beginning string) {
	sh.t.Helper()
	_, rest, exists := strings.Cut(operationGuide(sh.t), "```sh\n"+beginning)
	if !exists {
		sh.t.Fatalf("docs/operation.md has no commands that begin with %q", beginning)
	}
	rest, _, _ = strings.Cut(rest, "```")

	cmd := exec.Command("sh", "-ec", beginning+rest)
	cmd.Dir, cmd.Env = sh.home, []string{"HOME=" + sh.home, "PATH=" + filepath.Dir(sh.binary) + ":" + os.Getenv("PATH")}
	if output, err := cmd.CombinedOutput(); err != nil {
		sh.t.Fatalf("%s%s: %v\n%s", beginning, rest, err, output)
	}
}

func TestTheDocumentedBackupCanBeRestored(t *testing.T) {
	if os.Getenv("PENSTOCK_SLOW") == "" {
		t.Skip("slow: set PENSTOCK_SLOW=1, or run make oracle")
	}
	t.Parallel()
	db := testenv.SharedMariaDB(t)
	db.Exec(t, "CREATE DATABASE saved; CREATE TABLE saved.t (v CHAR(20) PRIMARY KEY); INSERT INTO saved.t VALUES ('row 1')")
	s := newServer(t, "mysql")
	sh := newShell(t, s.REST, s.Broker)
	s.Args = append(s.Args, "--data-dir", sh.path("penstock-data"))
	s.Start(t)
	s.Create(t, "saved", mysqlSource(db, "shop", "saved", nil))
	const consume = "topic consume shop.saved.t"
	sh.await(consume, "row 1")
	db.Exec(t, "INSERT INTO saved.t VALUES ('row 2')")
	sh.await(consume, "row 2")

	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	runFromGuide(sh, "tar --create")
	s.Start(t)
	db.Exec(t, "ALTER TABLE saved.t ADD n INT; INSERT INTO saved.t VALUES ('row 3', 3)")
	sh.await(consume, "row 3")
	s.Kill()
	runFromGuide(sh, "mkdir restored-data")
	s.Args = append(s.Args, "--data-dir", sh.path("restored-data"))
	s.Start(t)

	sh.await(consume, "row 3")
	if records := sh.expect(0, consume, "row 1", "row 2"); strings.Count(records, "\n") != 3 {
		t.Error("the topic does not have each row once")
	}
	runFromGuide(sh, "penstock connector get")
}
