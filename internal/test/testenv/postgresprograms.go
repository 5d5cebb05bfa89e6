package testenv

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

// nobodyID is the user and the group that run PostgreSQL if the tests run as root, which it refuses.
const nobodyID = 65534

// postgresPrograms is an installed version of PostgreSQL.
type postgresPrograms struct {
	version  int
	dir      string
	template func() (string, error) // returns a new data directory, from which those of the servers are copied
	shared   sharedServer[*Postgres]
}

// knownPostgres maps major versions to their *postgresPrograms.
var knownPostgres sync.Map

// DefaultPostgresVersion returns the major version in the variable PENSTOCK_POSTGRES, or else that of the system's
// newest PostgreSQL.
func DefaultPostgresVersion(t testing.TB) int {
	t.Helper()
	NeedServers(t)
	version, err := defaultPostgresVersion()
	if err != nil {
		t.Fatal(err)
	}
	return version
}

func defaultPostgresVersion() (int, error) {
	text := os.Getenv("PENSTOCK_POSTGRES")
	if text == "" {
		installed, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
		if len(installed) == 0 {
			return 0, errors.New("PostgreSQL is not installed: run make deps")
		}
		text = filepath.Base(filepath.Dir(filepath.Dir(installed[len(installed)-1])))
	}

	version, err := strconv.Atoi(text)
	if err != nil {
		return 0, fmt.Errorf("%q is no major version of PostgreSQL: set PENSTOCK_POSTGRES to a number such as 17", text)
	}
	return version, nil
}

// findPostgres returns the programs of a version, see [SharedPostgresVersion].
func findPostgres(t testing.TB, version int) *postgresPrograms {
	t.Helper()
	defaultVersion := DefaultPostgresVersion(t)
	version = cmp.Or(version, defaultVersion)
	if version != defaultVersion {
		tier.In(t, tier.Oracle)
		Need(t, fmt.Sprintf("postgres-%d", version))
	}

	programs, err := programsOfPostgres(version)
	if err != nil {
		t.Fatal(err)
	}
	return programs
}

func programsOfPostgres(version int) (*postgresPrograms, error) {
	dir := fmt.Sprintf("/usr/lib/postgresql/%d/bin", version)
	if fetched := filepath.Join(Cache(), "postgres", strconv.Itoa(version)); fileExists(filepath.Join(fetched, ".ok")) {
		dir = filepath.Join(fetched, dir)
	} else if fromConda := filepath.Join(fetched, "bin"); fileExists(fromConda) {
		dir = fromConda
	}
	if !fileExists(filepath.Join(dir, "initdb")) {
		return nil, fmt.Errorf("PostgreSQL %d is not installed: run tools/deps.sh postgres-%[1]d", version)
	}

	programs, _ := knownPostgres.LoadOrStore(version, &postgresPrograms{
		version:  version,
		dir:      dir,
		template: sync.OnceValues(func() (string, error) { return initPostgres(dir) }),
	})
	return programs.(*postgresPrograms), nil
}

// timescalePrograms returns a PostgreSQL 17 that has TimescaleDB, once that is installed.
var timescalePrograms = sync.OnceValue(func() *postgresPrograms {
	dir := filepath.Join(Cache(), "timescaledb", "usr/lib/postgresql/17/bin")
	return &postgresPrograms{version: 17, dir: dir, template: sync.OnceValues(func() (string, error) { return initPostgres(dir) })}
})

// StartTimescaleDB starts a server in which the extension timescaledb can be created. It is stopped when the test ends.
func StartTimescaleDB(t testing.TB) *Postgres {
	t.Helper()
	Need(t, "timescaledb")
	settings := []string{"shared_preload_libraries=timescaledb", "timescaledb.telemetry_level=off"}
	s, err := startPostgres(timescalePrograms(), PostgresOptions{Settings: settings})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.remove)
	return s
}

// initPostgres creates a data directory and returns its path.
func initPostgres(programsDir string) (string, error) {
	dir := postgresTempDir()
	password := filepath.Join(dir, "password")
	if err := os.WriteFile(password, []byte(PostgresPassword), 0o644); err != nil {
		return "", err
	}

	err := runAsPostgres(dir, filepath.Join(programsDir, "initdb"), "--pgdata=data", "--username="+PostgresUser,
		"--auth=scram-sha-256", "--pwfile="+password, "--no-sync", "--encoding=UTF8")
	return filepath.Join(dir, "data"), err
}

// postgresTempDir is like TempDir, for a folder in which PostgreSQL can write.
func postgresTempDir() string {
	dir := TempDir("pspostgres")
	if err := giveToPostgres(dir); err != nil {
		panic(fmt.Sprintf("testenv: %v", err))
	}
	return dir
}

// giveToPostgres makes the user that runs PostgreSQL the owner of a file.
func giveToPostgres(path string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	return os.Chown(path, nobodyID, nobodyID)
}

// commandAsPostgres returns a command that runs in dir, as the user that runs PostgreSQL.
func commandAsPostgres(dir, program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	if os.Geteuid() == 0 {
		id := strconv.Itoa(nobodyID)
		cmd = exec.Command("setpriv", append([]string{"--reuid", id, "--regid", id, "--clear-groups", "--", program}, args...)...)
	}

	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "LC_ALL=C")
	return cmd
}

func runAsPostgres(dir, program string, args ...string) error {
	if out, err := commandAsPostgres(dir, program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("running %s: %w\n%s", program, err, out)
	}
	return nil
}
