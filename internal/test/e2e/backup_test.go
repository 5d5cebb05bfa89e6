package e2e

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestBackupOfARunningServerIsRestored(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := newServer(t, "file")
	sh := newShell(t, s.REST, s.Broker)
	backups, in := t.TempDir(), sh.path("in")
	write(t, sh.path("server.properties"), "broker.backup.dirs="+backups)
	s.Args = append(s.Args, "--config", sh.path("server.properties"))
	s.Start(t)
	write(t, in, "before\n")
	s.Create(t, "in", fileSource(in, "lines"))
	s.Create(t, "paused", fileSink(sh.path("none"), "none"))
	sh.expect(0, "connector pause paused")
	sh.await("topic consume lines", "before")

	sh.expect(4, "backup /tmp/elsewhere", "broker.backup.dirs")
	sh.expect(0, "backup monday", backups)
	add(t, in, "after\n")
	sh.await("topic consume lines", "after")
	lostID := registerSchema(t, s, "lost", `\"int\"`)
	s.Kill()

	backup := filepath.Join(backups, "monday")
	check := exec.Command("sha256sum", "--check", "SHA256SUMS")
	check.Dir = backup
	if output, err := check.CombinedOutput(); err != nil {
		t.Fatalf("sha256sum: %v\n%s", err, output)
	}
	sh.expect(0, "restore --verify-only "+backup, "intact")
	sh.expect(0, "restore --data-dir restored "+backup, "penstock connector resume 'in'")
	s.Args = append(s.Args, "--data-dir", sh.path("restored"))
	s.Start(t)

	const key = "keys/secrets.key"
	if readFile(t, filepath.Join(s.Dir, "data", key)) != readFile(t, sh.path("restored/"+key)) {
		t.Error("the key for secrets is another one")
	}
	if id := registerSchema(t, s, "new", `\"long\"`); id <= lostID {
		t.Errorf("schema id %d was given before the restore, too", id)
	}
	sh.await("connector list", "STOPPED")
	sh.await("connector list", "PAUSED")
	sh.expect(0, "connector resume in")
	sh.await("topic consume lines", "after")
}

func registerSchema(t *testing.T, s *testenv.Penstock, subject, schema string) (id int) {
	t.Helper()
	var registered struct{ ID int }
	call(t, s, "POST", "/subjects/"+subject+"/versions", `{"schema":"`+schema+`"}`).into(t, &registered)
	if registered.ID == 0 {
		t.Fatal("the schema was not registered")
	}
	return registered.ID
}
