package mysqltest

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

const defaultTimeout = 30 * time.Second

// Flavor is a kind of server.
type Flavor string

// The flavors have the names that events use for them.
const (
	MySQL   Flavor = "mysql"
	MariaDB Flavor = "mariadb"
)

// Flavors lists the flavors to test: all of them, or the one that make matrix has chosen.
var Flavors = func() []Flavor {
	if chosen := testenv.MatrixServer(); chosen != "" {
		return []Flavor{Flavor(chosen)}
	}
	return []Flavor{MySQL, MariaDB}
}()

// Process controls a server's process. After Stop or Kill, Start starts it with the same port and data.
type Process interface {
	Start() error
	StartWith(args ...string) error
	Stop()
	Kill()
}

// Server is a real server on 127.0.0.1. Its user root has no password.
type Server struct {
	Process
	Flavor Flavor
	Port   int

	dir string
}

// SharedServer returns a server that all tests of a package share.
func SharedServer(t testing.TB, flavor Flavor) *Server {
	t.Helper()
	testenv.SkipUnlessInMatrix(t, string(flavor))
	s := &Server{Flavor: flavor}
	if flavor == MySQL {
		shared := testenv.SharedMySQL(t)
		s.Process, s.Port, s.dir = shared, shared.Port, shared.Dir
	} else {
		shared := testenv.SharedMariaDB(t)
		s.Process, s.Port, s.dir = shared, shared.Port, shared.Dir
	}

	s.createMarkerTable(t)
	return s
}

// StartServer starts a server that lives until the test ends. args are added to its command line.
func StartServer(t testing.TB, flavor Flavor, args ...string) *Server {
	t.Helper()
	testenv.NeedServers(t)
	testenv.SkipUnlessInMatrix(t, string(flavor))
	s := &Server{Flavor: flavor}
	if flavor == MySQL {
		started, err := testenv.StartMySQL(args...)
		must(t, err)
		s.Process, s.Port, s.dir = started, started.Port, started.Dir
	} else {
		started, err := testenv.StartMariaDB(args...)
		must(t, err)
		s.Process, s.Port, s.dir = started, started.Port, started.Dir
	}
	t.Cleanup(func() {
		s.Kill()
		_ = os.RemoveAll(s.dir)
	})

	s.createMarkerTable(t)
	return s
}

// Addr returns the server's host and port.
func (s *Server) Addr() string {
	return "127.0.0.1:" + strconv.Itoa(s.Port)
}

// IsMySQL57 reports whether the server is MySQL 5.7.
func (s *Server) IsMySQL57(t testing.TB) bool {
	t.Helper()
	return s.IsRelease(t, "5.7")
}

// NeedMySQL calls [testenv.SkipForVersion] if the server is MySQL before a release, such as 8.4.
func (s *Server) NeedMySQL(t testing.TB, release, reason string) {
	t.Helper()
	number := func(version string) int {
		var major, minor int
		_, err := fmt.Sscanf(version, "%d.%d", &major, &minor)
		must(t, err)
		return 100*major + minor
	}

	if s.Flavor == MySQL && number(s.Query(t, "SELECT @@version")[0][0]) < number(release) {
		testenv.SkipForVersion(t, "before MySQL "+release+": "+reason)
	}
}

// IsRelease reports whether the server has a release, such as 11.8.
func (s *Server) IsRelease(t testing.TB, release string) bool {
	t.Helper()
	return strings.HasPrefix(s.Query(t, "SELECT @@version")[0][0], release+".")
}

// Exec runs statements in a new session. If there is an error, the test fails.
func (s *Server) Exec(t testing.TB, statements ...string) {
	t.Helper()
	session := s.Session(t)
	defer session.Close()
	session.Exec(statements...)
}

// Query runs a query in a new session, see [Session.Query].
func (s *Server) Query(t testing.TB, query string) [][]string {
	t.Helper()
	session := s.Session(t)
	defer session.Close()
	return session.Query(query)
}

// Backup stops the server, copies its data and its binary log, and starts it again. It returns the folder of the copy.
func (s *Server) Backup(t testing.TB) string {
	t.Helper()
	backup := t.TempDir()
	s.Stop()
	must(t, os.CopyFS(backup, os.DirFS(filepath.Join(s.dir, "data"))))
	must(t, s.Start())
	return backup
}

// Restore restarts the server with the files of a backup.
func (s *Server) Restore(t testing.TB, backup string) {
	t.Helper()
	data := filepath.Join(s.dir, "data")
	s.Kill()
	must(t, os.RemoveAll(data))
	must(t, os.CopyFS(data, os.DirFS(backup)))
	must(t, s.Start())
}

// LoadKeyring restarts a MySQL server with a keyring, which it needs to encrypt its binary log.
func (s *Server) LoadKeyring(t testing.TB) {
	t.Helper()
	data := filepath.Join(s.dir, "data")
	manifest := `{"components": "file://component_keyring_file"}`
	config := fmt.Sprintf(`{"path": %q, "read_only": false}`, filepath.Join(s.dir, "keyring"))
	must(t, os.WriteFile(filepath.Join(data, "mysqld.my"), []byte(manifest), 0o400))
	must(t, os.WriteFile(filepath.Join(data, "component_keyring_file.cnf"), []byte(config), 0o400))

	s.Stop()
	must(t, s.Start())
}

// KillConnections ends all connections of clients. These include the threads that sent the binary log to a task, which
// the server keeps for a while after the task has ended.
func (s *Server) KillConnections(t testing.TB) {
	t.Helper()
	const others = `SELECT id FROM information_schema.processlist
		WHERE id <> CONNECTION_ID() AND user NOT IN ('system user', 'event_scheduler')`
	session := s.Session(t)
	defer session.Close()

	testenv.Eventually(t, defaultTimeout, "all connections end", func() bool {
		rows := session.Query(others)
		for _, row := range rows {
			_ = session.Try("KILL " + row[0]) // it may have ended meanwhile
		}
		return len(rows) == 0
	})
}

// ResetLog deletes the binary log and the GTID state, so that both begin again.
func (s *Server) ResetLog(t testing.TB) {
	t.Helper()
	session := s.Session(t)
	defer session.Close()

	if err := session.Try("RESET MASTER"); err != nil { // MySQL 8.4 has renamed it
		session.Exec("RESET BINARY LOGS AND GTIDS")
	}
}

// PurgeLog begins a new file of the binary log, and deletes all others. It waits while a connection reads one of them.
func (s *Server) PurgeLog(t testing.TB) {
	t.Helper()
	s.Exec(t, "FLUSH BINARY LOGS")
	testenv.Eventually(t, defaultTimeout, "the binary log is purged", func() bool {
		files := s.Query(t, "SHOW BINARY LOGS")
		s.Exec(t, "FLUSH LOCAL ENGINE LOGS", fmt.Sprintf("PURGE BINARY LOGS TO '%s'", files[len(files)-1][0]))
		return len(files) == 1
	})
}

// StartReplica starts a server with the id 2 that replicates the whole binary log of s by GTID. args are added to
// its command line.
func (s *Server) StartReplica(t testing.TB, args ...string) *Server {
	t.Helper()
	logUpdates := "--log-replica-updates"
	connect := "CHANGE REPLICATION SOURCE TO SOURCE_HOST='127.0.0.1', SOURCE_PORT=%d, SOURCE_USER='root', SOURCE_AUTO_POSITION=1"
	if s.Flavor == MariaDB {
		logUpdates = "--log-slave-updates"
		connect = "CHANGE MASTER TO MASTER_HOST='127.0.0.1', MASTER_PORT=%d, MASTER_USER='root', MASTER_USE_GTID=slave_pos"
	}
	start := "START REPLICA"
	if s.IsMySQL57(t) {
		logUpdates, start = "--log-slave-updates", "START SLAVE"
		connect = "CHANGE MASTER TO MASTER_HOST='127.0.0.1', MASTER_PORT=%d, MASTER_USER='root', MASTER_AUTO_POSITION=1"
	}

	replica := StartServer(t, s.Flavor, append([]string{"--server-id=2", logUpdates}, args...)...)
	replica.Exec(t, fmt.Sprintf(connect, s.Port), start)
	return replica
}

// AwaitReplication waits until s has applied all transactions of its primary.
func (s *Server) AwaitReplication(t testing.TB, primary *Server) {
	t.Helper()
	executed, await := "SELECT @@global.gtid_executed", "SELECT WAIT_FOR_EXECUTED_GTID_SET('%s', 30)"
	if s.Flavor == MariaDB {
		executed, await = "SELECT @@gtid_binlog_pos", "SELECT MASTER_GTID_WAIT('%s', 30)"
	}

	gtids := primary.Query(t, executed)[0][0]
	if s.Query(t, fmt.Sprintf(await, gtids))[0][0] != "0" {
		t.Fatalf("the replica has not reached %s: %v", gtids, s.Query(t, "SHOW REPLICA STATUS"))
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// MakeDirectory creates a directory within the server's data directory.
func (s *Server) MakeDirectory(t testing.TB, name string) {
	t.Helper()
	must(t, os.Mkdir(filepath.Join(s.dir, "data", name), 0o755))
}
