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

	"github.com/go-mysql-org/go-mysql/client"
)

// MySQL is a running server. Its user root has no password.
type MySQL struct {
	Port int
	Dir  string // contains the data directory, which is called data

	program string // empty: the default version
	args    []string
	process *process
}

// smallMySQL contains the arguments that make a server start fast and use little memory.
var smallMySQL = []string{
	"--innodb-buffer-pool-size=32M", "--innodb-log-buffer-size=4M", "--loose-innodb-redo-log-capacity=16M",
	"--innodb-doublewrite=OFF", "--innodb-flush-method=nosync", "--performance-schema=OFF",
}

// FullSizeMySQL contains the arguments that give a server MySQL's default settings again. Benchmarks use them.
var FullSizeMySQL = []string{
	"--innodb-buffer-pool-size=128M", "--innodb-log-buffer-size=64M", "--innodb-redo-log-capacity=100M",
	"--innodb-doublewrite=ON", "--innodb-flush-method=O_DIRECT", "--performance-schema=ON",
}

var sharedMySQL sharedServer[*MySQL]

// SharedMySQL returns a server that all tests of a package share. Its binary log has GTIDs and complete rows.
func SharedMySQL(t testing.TB) *MySQL {
	t.Helper()
	return sharedMySQL.get(t, func() (*MySQL, error) { return StartMySQL() })
}

// StartMySQL starts a new server with a uuid of its own. args are added to its command line. At first use it downloads
// MySQL, which takes some seconds. The caller has to stop it.
//
// PENSTOCK_MYSQLD may name the program of another version.
func StartMySQL(args ...string) (*MySQL, error) {
	return startMySQL(os.Getenv("PENSTOCK_MYSQLD"), args)
}

// StartMySQLVersion starts a server of the version 5.7, 8.0 or 8.4, which is stopped when the test ends.
func StartMySQLVersion(t testing.TB, version string, args ...string) *MySQL {
	t.Helper()
	Need(t, "mysql-"+version)
	s, err := startMySQL(filepath.Join(Cache(), "mysql-"+version, "bin", "mysqld"), args)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Kill)
	return s
}

// laterDefaults makes MySQL 5.7 behave as later versions do by default.
var laterDefaults = []string{
	"--log-bin=binlog", "--log-slave-updates", "--character-set-server=utf8mb4", "--max-allowed-packet=64M",
	"--explicit-defaults-for-timestamp",
}

func startMySQL(program string, args []string) (*MySQL, error) {
	s := &MySQL{Port: FreePort(), Dir: TempDir("psmysql"), program: program, args: args}
	version, err := s.mysqld("--version").CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("installing MySQL: %w\n%s", err, version)
	}
	if strings.Contains(string(version), "Ver 5.7.") {
		messages := "--lc-messages-dir=" + filepath.Join(filepath.Dir(program), "..", "share", "mysql")
		s.args = slices.Concat(laterDefaults, []string{messages}, args)
	}

	initArgs := append([]string{"--initialize-insecure"}, smallMySQL...)
	for _, arg := range args {
		if strings.HasPrefix(arg, "--lower-case-table-names") { // can't be changed later
			initArgs = append(initArgs, arg)
		}
	}
	err = createDataDir(s.Dir, fmt.Sprint(string(version), initArgs), func(dirArgs []string) *exec.Cmd {
		return s.mysqld(slices.Concat(initArgs, dirArgs)...)
	})
	if err != nil {
		return nil, fmt.Errorf("initialising MySQL: %w", err)
	}

	if err := os.Remove(filepath.Join(s.Dir, "data", "auto.cnf")); err != nil { // contains the uuid
		return nil, err
	}
	return s, s.Start()
}

// mysqld returns a command that runs the server.
func (s *MySQL) mysqld(args ...string) *exec.Cmd {
	if s.program != "" {
		return exec.Command(s.program, append([]string{"--no-defaults", "--user=" + strconv.Itoa(os.Getuid())}, args...)...)
	}

	script := filepath.Join(Root(), "internal/test/testenv/parts/mysql/mysqld.sh")
	return exec.Command("bash", append([]string{script, filepath.Join(Cache(), "mysql")}, args...)...)
}

// RSAServerCertificate returns the arguments that give MySQL or MariaDB a self-signed certificate with an RSA key.
func RSAServerCertificate(t testing.TB) []string {
	t.Helper()
	certificate, key := filepath.Join(t.TempDir(), "certificate.pem"), filepath.Join(t.TempDir(), "key.pem")

	for _, args := range [][]string{
		{"genrsa", "-traditional", "-out", key, "2048"}, // MySQL 5.7 reads no other format
		{"req", "-x509", "-key", key, "-subj", "/CN=server", "-out", certificate},
	} {
		if _, err := runWith(exec.Command("openssl", args...), nil); err != nil {
			t.Fatal(err)
		}
	}
	return []string{"--ssl-cert=" + certificate, "--ssl-key=" + key}
}

// Start starts the server. After Stop or Kill it has the same port and the same data again.
func (s *MySQL) Start() error { return s.StartWith() }

// StartWith is like Start, with more arguments for this one time.
func (s *MySQL) StartWith(more ...string) error {
	args := slices.Concat(dataDirArgs(s.Dir), smallMySQL, []string{
		"--socket=" + filepath.Join(s.Dir, "s.sock"), "--pid-file=" + filepath.Join(s.Dir, "pid"),
		"--port=" + strconv.Itoa(s.Port), "--bind-address=127.0.0.1", "--loose-mysqlx=OFF", "--secure-file-priv=NULL",
		"--server-id=1", "--gtid-mode=ON", "--enforce-gtid-consistency=ON",
		"--innodb-flush-log-at-trx-commit=0", "--sync-binlog=0",
	}, s.args, more)
	p, err := start(filepath.Join(s.Dir, "log"), s.mysqld(args...))
	if err != nil {
		return err
	}
	s.process = p

	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	err = p.await(ctx, "MySQL", func() bool { return s.Exec("select 1") == nil })
	if err != nil {
		p.kill()
	}
	return err
}

// Exec runs SQL statements.
func (s *MySQL) Exec(statements ...string) error {
	connection, err := client.Connect("127.0.0.1:"+strconv.Itoa(s.Port), "root", "", "")
	if err != nil {
		return err
	}
	defer func() { _ = connection.Close() }()
	for _, statement := range statements {
		if _, err := connection.Execute(statement); err != nil {
			return fmt.Errorf("running SQL (%.100s): %w", statement, err)
		}
	}
	return nil
}

// Stop ends the server.
func (s *MySQL) Stop() { s.process.stop(20 * time.Second) }

// Kill ends the server with SIGKILL.
func (s *MySQL) Kill() { s.process.kill() }
