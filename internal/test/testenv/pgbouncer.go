package testenv

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// StartPgBouncer starts a PgBouncer for all databases and users of s, and returns its port. Each setting is name=value,
// such as pool_mode=transaction. It is stopped when the test ends.
func (s *Postgres) StartPgBouncer(t testing.TB, settings ...string) (port int) {
	t.Helper()
	Need(t, "pgbouncer")
	port, dir := FreePort(), postgresTempDir()

	config := fmt.Sprintf(`[databases]
* = host=127.0.0.1 port=%d
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_type = scram-sha-256
auth_file = users
auth_user = %s
%s
`, s.Port, port, PostgresUser, strings.Join(settings, "\n"))
	users := fmt.Sprintf("%q %q\n", PostgresUser, PostgresPassword)
	for name, content := range map[string]string{"pgbouncer.ini": config, "users": users} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	program := filepath.Join(Cache(), "pgbouncer", "usr", "sbin", "pgbouncer")
	p, err := start(filepath.Join(dir, "log"), commandAsPostgres(dir, program, "pgbouncer.ini"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.kill)

	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	if err := p.await(ctx, "PgBouncer", func() bool { return listens("127.0.0.1:" + strconv.Itoa(port)) }); err != nil {
		t.Fatal(err)
	}
	return port
}

// SkipBehindPgBouncer skips a test that needs a direct connection while make matrix tests through PgBouncer.
func SkipBehindPgBouncer(t testing.TB, reason string) {
	t.Helper()
	if os.Getenv("PENSTOCK_PGBOUNCER") != "" {
		SkipForVersion(t, "through PgBouncer, "+reason)
	}
}

// PortForConnectors returns the port at which a connector under test reaches s. If PENSTOCK_PGBOUNCER names a pool mode,
// that is the port of a new PgBouncer.
func (s *Postgres) PortForConnectors(t testing.TB) int {
	t.Helper()
	if mode := os.Getenv("PENSTOCK_PGBOUNCER"); mode != "" {
		return s.StartPgBouncer(t, "pool_mode="+mode)
	}
	return s.Port
}
