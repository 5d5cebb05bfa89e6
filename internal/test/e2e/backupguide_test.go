package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func backupGuide(t *testing.T) string {
	return readFile(t, filepath.Join(testenv.Root(), "docs", "operation", "backup.md"))
}

// runFromGuide runs the block of commands in docs/operation/backup.md that begins with a text.
func runFromGuide(sh shell, beginning string) {
	sh.t.Helper()
	_, rest, exists := strings.Cut(backupGuide(sh.t), "```sh\n"+beginning)
	if !exists {
		sh.t.Fatalf("docs/operation/backup.md has no commands that begin with %q", beginning)
	}
	rest, _, _ = strings.Cut(rest, "```")

	cmd := exec.Command("sh", "-ec", beginning+rest)
	cmd.Dir, cmd.Env = sh.home, []string{"HOME=" + sh.home, "PATH=" + filepath.Dir(sh.binary) + ":" + os.Getenv("PATH")}
	if output, err := cmd.CombinedOutput(); err != nil {
		sh.t.Fatalf("%s%s: %v\n%s", beginning, rest, err, output)
	}
}

func TestTheDocumentedBackupCanBeRestored(t *testing.T) {
	tier.In(t, tier.Oracle)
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
