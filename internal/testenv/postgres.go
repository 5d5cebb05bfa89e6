package testenv

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// Postgres is a running PostgreSQL with the superuser postgres and the password secret.
type Postgres struct {
	Port int
	Dir  string // contains the data directory, which is called data

	process *process
}

var sharedPostgres sharedServer[*Postgres]

// SharedPostgres returns a server that all tests of a package share.
func SharedPostgres(t testing.TB) *Postgres {
	t.Helper()
	return sharedPostgres.get(t, startPostgres)
}

// StartPostgres starts a server, which is stopped when the test ends.
func StartPostgres(t testing.TB) (port int) {
	t.Helper()
	NeedServers(t)
	s, err := startPostgres()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Stop)
	return s.Port
}

func startPostgres() (_ *Postgres, err error) {
	s := &Postgres{Port: FreePort(), Dir: TempDir("pspostgres")}
	log := filepath.Join(s.Dir, "log")
	script := filepath.Join(Root(), "internal/testenv/parts/postgres/start.sh")
	if s.process, err = start(log, exec.Command("bash", script, s.Dir, strconv.Itoa(s.Port))); err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	err = s.process.await(ctx, "PostgreSQL", func() bool {
		text, _ := os.ReadFile(log)
		return strings.Contains(string(text), "ready to accept connections")
	})
	if err != nil {
		s.process.kill()
	}
	return s, err
}

// Stop ends the server. It waits for clients that are still connected.
func (s *Postgres) Stop() { s.process.stop(startTimeout) }
