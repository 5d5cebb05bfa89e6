package testenv

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// The superuser of each [Postgres].
const (
	PostgresUser     = "postgres"
	PostgresPassword = "secret"
)

const postgresStopTimeout = time.Minute

// postgresSettings are those of all servers. They are in the configuration file, so that ALTER SYSTEM can change them.
var postgresSettings = []string{
	"listen_addresses=127.0.0.1", "unix_socket_directories=", "timezone=UTC", "fsync=off", "shared_buffers=32MB",
	"wal_level=logical", "max_replication_slots=100", "max_wal_senders=100", "max_prepared_transactions=20",
	"max_connections=200",
}

// Postgres is a running PostgreSQL on 127.0.0.1 with logical decoding. Users log in with SCRAM.
type Postgres struct {
	Version int // the major version
	Port    int
	Dir     string // contains the data directory, which is called data, and the file log

	programs *postgresPrograms
	process  *process
}

// PostgresOptions say how a server differs from the shared one.
type PostgresOptions struct {
	Version  int        // see [SharedPostgresVersion]
	Settings []string   // each is name=value
	HBA      []string   // see [Postgres.SetHBA]
	TLS      *Authority // issues the server's certificate, and verifies those of clients
}

// SharedPostgres returns a server of the default version that all tests of a package share.
func SharedPostgres(t testing.TB) *Postgres {
	t.Helper()
	return SharedPostgresVersion(t, 0)
}

// SharedPostgresVersion returns a server of a major version that all tests of a package share.
//
// Version 0 is the default: the one in the variable PENSTOCK_POSTGRES, or else the system's. With any other version than
// the default, the test must be in the tier Oracle. Version 17 has PostGIS and pgvector.
func SharedPostgresVersion(t testing.TB, version int) *Postgres {
	t.Helper()
	programs := findPostgres(t, version)
	return programs.shared.get(t, func() (*Postgres, error) { return startPostgres(programs, PostgresOptions{}) })
}

// StartPostgres starts a server, which is stopped when the test ends.
func StartPostgres(t testing.TB) (port int) {
	t.Helper()
	return StartPostgresWith(t, PostgresOptions{}).Port
}

// StartPostgresWith starts a server, which is stopped when the test ends.
func StartPostgresWith(t testing.TB, options PostgresOptions) *Postgres {
	t.Helper()
	s, err := startPostgres(findPostgres(t, options.Version), options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.remove)
	return s
}

// StartDefaultPostgres starts a server of the default version outside a test. Each setting is name=value.
func StartDefaultPostgres(settings ...string) (*Postgres, error) {
	version, err := defaultPostgresVersion()
	if err != nil {
		return nil, err
	}
	programs, err := programsOfPostgres(version)
	if err != nil {
		return nil, err
	}
	return startPostgres(programs, PostgresOptions{Settings: settings})
}

func startPostgres(programs *postgresPrograms, options PostgresOptions) (*Postgres, error) {
	template, err := programs.template()
	if err != nil {
		return nil, err
	}

	s := newPostgres(programs)
	if err := runAsPostgres(s.Dir, "cp", "-a", template, "data"); err != nil {
		return nil, err
	}
	if err := s.SetHBA(options.HBA...); err != nil {
		return nil, err
	}
	if options.TLS != nil {
		if err := s.enableTLS(options.TLS); err != nil {
			return nil, err
		}
	}
	if err := s.configure(slices.Concat(postgresSettings, options.Settings)...); err != nil {
		return nil, err
	}
	return s, s.Start()
}

func newPostgres(programs *postgresPrograms) *Postgres {
	return &Postgres{Version: programs.version, Port: FreePort(), Dir: postgresTempDir(), programs: programs}
}

// StartStandby starts a physical standby of s, which is stopped when the test ends. It has the settings of s and the given
// ones. Its slot on s and its application_name are both called standby.
func (s *Postgres) StartStandby(t testing.TB, settings ...string) *Postgres {
	t.Helper()
	standby := newPostgres(s.programs)
	primary := fmt.Sprintf("host=127.0.0.1 port=%d user=%s password=%s dbname=postgres application_name=standby",
		s.Port, PostgresUser, PostgresPassword)

	err := runAsPostgres(standby.Dir, s.Program("pg_basebackup"), "--dbname", primary, "--pgdata=data",
		"--write-recovery-conf", "--create-slot", "--slot=standby", "--checkpoint=fast", "--no-sync", "--no-manifest")
	if err == nil {
		err = standby.configure(settings...)
	}
	if err == nil {
		err = standby.Start()
	}
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(standby.remove)
	return standby
}

// Copy returns a stopped server with a copy of the files of s, which must be stopped too. It is what a backup of the disk
// would bring back.
func (s *Postgres) Copy(t testing.TB) *Postgres {
	t.Helper()
	copied := newPostgres(s.programs)
	if err := runAsPostgres(copied.Dir, "cp", "-a", filepath.Join(s.Dir, "data"), "data"); err != nil {
		t.Fatal(err)
	}

	copied.process = s.process // which has ended
	t.Cleanup(copied.remove)
	return copied
}

// Upgrade stops s, and returns the running server of a later version that pg_upgrade makes of it.
func (s *Postgres) Upgrade(t testing.TB, version int) *Postgres {
	t.Helper()
	later := StartPostgresWith(t, PostgresOptions{Version: version})
	later.Stop()
	s.Stop()
	if err := errors.Join(s.SetHBA("local all all trust"), later.SetHBA("local all all trust")); err != nil {
		t.Fatal(err)
	}

	// Since version 18, a new cluster has checksums by default, and pg_upgrade needs both to be alike.
	err := runAsPostgres(later.Dir, later.Program("pg_checksums"), "--disable", "--no-sync", "data")
	if err == nil {
		err = runAsPostgres(later.Dir, later.Program("pg_upgrade"), "--no-sync",
			"--username="+PostgresUser, "--old-port="+strconv.Itoa(s.Port), "--new-port="+strconv.Itoa(later.Port),
			"--old-bindir="+s.programs.dir, "--new-bindir="+later.programs.dir,
			"--old-datadir="+filepath.Join(s.Dir, "data"), "--new-datadir=data")
	}
	if err == nil {
		err = later.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	return later
}

// Promote makes a standby a primary, and waits until it accepts writes.
func (s *Postgres) Promote() error {
	return runAsPostgres(s.Dir, s.Program("pg_ctl"), "promote", "--pgdata=data", "--wait")
}

// Shell runs a script as the server's owner would, with its programs in the path, and with PGDATA and PGPORT.
func (s *Postgres) Shell(script string) error {
	// The output goes to the log, since a server that the script starts would keep a pipe open.
	cmd := commandAsPostgres(s.Dir, "bash", "-euc", script)
	cmd.Env = append(cmd.Env, "PATH="+s.programs.dir+":"+os.Getenv("PATH"), "PGDATA="+filepath.Join(s.Dir, "data"),
		"PGPORT="+strconv.Itoa(s.Port))
	p, err := start(filepath.Join(s.Dir, "log"), cmd)
	if err != nil {
		return err
	}

	if <-p.done; !cmd.ProcessState.Success() {
		return fmt.Errorf("running %s: %s\n%s", script, cmd.ProcessState, p.tail())
	}
	return nil
}

// Program returns the path of a program of the server's version, such as psql.
func (s *Postgres) Program(name string) string {
	return filepath.Join(s.programs.dir, name)
}

// Addr returns the server's host and port.
func (s *Postgres) Addr() string {
	return "127.0.0.1:" + strconv.Itoa(s.Port)
}

// URL returns the address at which the superuser logs in to a database.
func (s *Postgres) URL(database string) string {
	return fmt.Sprintf("postgres://%s:%s@%s/%s", PostgresUser, PostgresPassword, s.Addr(), database)
}

// SetHBA replaces the rules of pg_hba.conf. Whoever matches none of them logs in with SCRAM.
func (s *Postgres) SetHBA(rules ...string) error {
	defaults := []string{"host all all 127.0.0.1/32 scram-sha-256", "host replication all 127.0.0.1/32 scram-sha-256", ""}
	if err := s.writeFile("pg_hba.conf", []byte(strings.Join(slices.Concat(rules, defaults), "\n"))); err != nil {
		return err
	}

	if s.isRunning() {
		return s.process.cmd.Process.Signal(syscall.SIGHUP)
	}
	return nil
}

func (s *Postgres) enableTLS(authority *Authority) error {
	for name, path := range map[string]string{"server.pem": authority.Issue("localhost").File, "ca.pem": authority.File} {
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if err := s.writeFile(name, content); err != nil {
			return err
		}
	}
	return s.configure("ssl=on", "ssl_cert_file=server.pem", "ssl_key_file=server.pem", "ssl_ca_file=ca.pem")
}

// configure adds settings to the configuration file.
func (s *Postgres) configure(settings ...string) error {
	content, err := os.ReadFile(filepath.Join(s.Dir, "data", "postgresql.conf"))
	if err != nil {
		return err
	}

	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		content = fmt.Appendf(content, "%s = '%s'\n", name, strings.ReplaceAll(value, "'", "''"))
	}
	return s.writeFile("postgresql.conf", content)
}

// writeFile writes a file of the data directory.
func (s *Postgres) writeFile(name string, content []byte) error {
	path := filepath.Join(s.Dir, "data", name)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		return err
	}
	return giveToPostgres(path)
}

// Start starts the server. After Stop or Kill it has the same port and the same data again.
func (s *Postgres) Start() error { return s.StartWith() }

// StartWith is like Start, with more settings for this one time. Each is name=value.
func (s *Postgres) StartWith(settings ...string) error {
	args := []string{"-D", "data", "-p", strconv.Itoa(s.Port)}
	for _, setting := range settings {
		args = append(args, "-c", setting)
	}

	p, err := start(filepath.Join(s.Dir, "log"), commandAsPostgres(s.Dir, s.Program("postgres"), args...))
	if err != nil {
		return err
	}
	s.process = p

	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	if err := p.await(ctx, "PostgreSQL", s.isReady); err != nil {
		s.Kill()
		return err
	}
	return nil
}

// isReady reports whether the server accepts connections. Its file postmaster.pid says so.
func (s *Postgres) isReady() bool {
	const pidLine, statusLine = 0, 7
	content, _ := os.ReadFile(filepath.Join(s.Dir, "data", "postmaster.pid"))
	lines := strings.Split(string(content), "\n")
	return len(lines) > statusLine && lines[pidLine] == strconv.Itoa(s.process.cmd.Process.Pid) &&
		strings.TrimSpace(lines[statusLine]) == "ready"
}

func (s *Postgres) isRunning() bool {
	if s.process == nil {
		return false
	}

	select {
	case <-s.process.done:
		return false
	default:
		return true
	}
}

// Stop ends all sessions and the server, as pg_ctl stop does. The server first waits until the clients of its slots have
// confirmed what it has sent. After a minute it is killed.
func (s *Postgres) Stop() { s.shutDown(syscall.SIGINT) }

// remove ends the server without a checkpoint, and deletes its files. Unlike Kill, it leaves no shared memory behind.
func (s *Postgres) remove() {
	s.shutDown(syscall.SIGQUIT)
	_ = os.RemoveAll(s.Dir)
}

func (s *Postgres) shutDown(signal syscall.Signal) {
	_ = s.process.cmd.Process.Signal(signal)
	select {
	case <-s.process.done:
	case <-time.After(postgresStopTimeout):
		s.Kill()
	}
}

// Kill ends all processes of the server with SIGKILL.
func (s *Postgres) Kill() {
	if !s.isRunning() {
		return
	}

	// Each child has a process group of its own. The server can't start again while one of them is left.
	server := s.process.cmd.Process
	_ = server.Signal(syscall.SIGSTOP)
	deadline := time.Now().Add(postgresStopTimeout)
	for time.Now().Before(deadline) {
		time.Sleep(5 * time.Millisecond)
		children := livingChildren(server.Pid)
		if len(children) == 0 {
			break
		}
		for _, child := range children {
			_ = syscall.Kill(child, syscall.SIGKILL)
		}
	}
	s.process.kill()
}

// livingChildren returns the ids of the children of a process that have not ended.
func livingChildren(parent int) []int {
	var children []int
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}

		// The state and the parent follow the name, which is in parentheses.
		stat, _ := os.ReadFile(filepath.Join("/proc", entry.Name(), "stat"))
		fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
		if len(fields) > 1 && fields[0] != "Z" && fields[1] == strconv.Itoa(parent) {
			children = append(children, pid)
		}
	}
	return children
}
