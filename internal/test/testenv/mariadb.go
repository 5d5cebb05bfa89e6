package testenv

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// MariaDB is a running server. Its root has no password.
type MariaDB struct {
	Port    int
	Socket  string
	Dir     string
	base    string // the folder usr of another version than the installed one
	args    []string
	process *process
}

// smallRedoLog makes a data directory of MariaDB cheap to copy.
const smallRedoLog = "--innodb-log-file-size=24M"

var sharedMariaDB sharedServer[*MariaDB]

// SharedMariaDB returns a server that all tests of a package share. Its binary log has complete rows, and no metadata
// about columns. That is MariaDB's default.
func SharedMariaDB(t testing.TB) *MariaDB {
	t.Helper()
	return sharedMariaDB.get(t, func() (*MariaDB, error) { return StartMariaDB() })
}

// StartMariaDB starts a new server. args are added to its command line. The caller has to stop it.
func StartMariaDB(args ...string) (*MariaDB, error) {
	return startMariaDB(os.Getenv(mariaDBVariable), args)
}

// StartMariaDB11 is like StartMariaDB, for a version that has vectors.
func StartMariaDB11() (*MariaDB, error) {
	if err := Install("mariadb-11"); err != nil {
		return nil, err
	}
	return startMariaDB(filepath.Join(Cache(), "mariadb-11/usr"), nil)
}

func startMariaDB(base string, args []string) (*MariaDB, error) {
	dir := TempDir("psmaria")
	s := &MariaDB{Port: FreePort(), Dir: dir, Socket: filepath.Join(dir, "s.sock"), base: base, args: args}
	install, err := s.program("bin/mariadb-install-db")
	if err != nil {
		return nil, err
	}
	installed, err := os.Stat(install)
	if err != nil {
		return nil, err
	}

	initArgs := []string{
		"--no-defaults", "--user=" + currentUser(), "--auth-root-authentication-method=normal",
		"--skip-test-db", "--skip-name-resolve", "--force", smallRedoLog,
	}
	if base != "" {
		initArgs = append(initArgs, "--basedir="+base)
		s.args = append([]string{"--basedir=" + base}, args...)
	}
	err = createDataDir(dir, fmt.Sprint(installed.ModTime().Unix(), initArgs), func(dirArgs []string) *exec.Cmd {
		return exec.Command(install, slices.Concat(initArgs, dirArgs)...)
	})
	if err != nil {
		return nil, fmt.Errorf("initialising MariaDB: %w", err)
	}
	return s, s.Start()
}

// mariaDBVariable may name the folder usr of another version.
const mariaDBVariable = "PENSTOCK_MARIADB"

// program returns the path of a program, which is given relative to the folder usr.
func (s *MariaDB) program(name string) (string, error) {
	if s.base != "" {
		return filepath.Join(s.base, name), nil
	}
	return Lookup(filepath.Base(name))
}

func currentUser() string {
	if os.Geteuid() == 0 {
		return "root"
	}
	return os.Getenv("USER")
}

// Start starts the server. After Stop or Kill it has the same port and the same data again.
func (s *MariaDB) Start() error { return s.StartWith() }

// StartWith is like Start, with more arguments for this one time.
func (s *MariaDB) StartWith(more ...string) error {
	bin, err := s.program("sbin/mariadbd")
	if err != nil {
		return err
	}

	args := slices.Concat([]string{
		"--no-defaults", "--user=" + currentUser(), "--datadir=" + filepath.Join(s.Dir, "data"),
		"--tmpdir=" + filepath.Join(s.Dir, "tmp"),
		"--socket=" + s.Socket, "--port=" + strconv.Itoa(s.Port), "--bind-address=127.0.0.1",
		"--pid-file=" + filepath.Join(s.Dir, "pid"),
		"--log-bin=mysql-bin", "--binlog-format=ROW", "--binlog-row-image=FULL", "--server-id=1", "--skip-name-resolve",
		"--innodb-flush-log-at-trx-commit=0", "--sync-binlog=0", "--character-set-server=utf8mb4", smallRedoLog,
	}, s.args, more)
	p, err := start(filepath.Join(s.Dir, "log"), exec.Command(bin, args...))
	if err != nil {
		return err
	}
	s.process = p

	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	err = p.await(ctx, "MariaDB", func() bool {
		if !fileExists(s.Socket) { // each query starts a process, which takes time from the server
			return false
		}
		_, err := s.Query("select 1")
		return err == nil
	})
	if err != nil {
		p.kill()
	}
	return err
}

// Stop ends the server.
func (s *MariaDB) Stop() { s.process.stop(20 * time.Second) }

// Kill ends the server with SIGKILL.
func (s *MariaDB) Kill() { s.process.kill() }

// Query runs SQL and returns the rows, with columns separated by tabs.
func (s *MariaDB) Query(sql string) (string, error) {
	bin, err := Lookup("mariadb")
	if err != nil {
		return "", err
	}

	cmd := exec.Command(bin, "--no-defaults", "-uroot", "-S", s.Socket, "--default-character-set=utf8mb4", "-N", "-B")
	cmd.Stdin = strings.NewReader(sql)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return trim(out), fmt.Errorf("running SQL: %w: %s", err, trim(out))
	}
	return trim(out), nil
}

// Exec is like Query. If there is an error, the test fails.
func (s *MariaDB) Exec(t testing.TB, sql string) string {
	t.Helper()
	out, err := s.Query(sql)
	if err != nil {
		t.Fatal(err)
	}
	return out
}
