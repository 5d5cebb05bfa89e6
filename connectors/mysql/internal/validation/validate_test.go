package validation

import (
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"
	mock "github.com/go-mysql-org/go-mysql/server"
)

// mariaDB is a MariaDB 12.3 without tables, which knows only some global variables.
type mariaDB struct {
	mock.EmptyHandler
	variables map[string]any
}

func (m mariaDB) HandleQuery(query string) (*mysql.Result, error) {
	var row []any
	switch name, isVariable := strings.CutPrefix(query, "SELECT @@global."); {
	case strings.HasPrefix(query, "SELECT @@version,"):
		row = []any{"12.3.2-MariaDB", "0", "utf8mb4", "1", "STRICT_TRANS_TABLES"}
	case strings.HasPrefix(query, "SET "), query == "COMMIT":
		return nil, nil
	case !isVariable:
		return nil, mysql.NewError(mysql.ER_NOT_SUPPORTED_YET, "the mock does not know this statement")
	default:
		value, exists := m.variables[name]
		if !exists {
			return nil, mysql.NewDefaultError(mysql.ER_UNKNOWN_SYSTEM_VARIABLE, name)
		}
		row = []any{value}
	}

	rows, err := mysql.BuildSimpleTextResultset(make([]string, len(row)), [][]any{row})
	return mysql.NewResult(rows), err
}

// start returns the configuration of a connector for the server.
func (m mariaDB) start(t *testing.T) map[string]string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })

	users := mock.NewInMemoryAuthenticationHandler(mysql.AUTH_NATIVE_PASSWORD)
	if err := users.AddUser("cdc", "secret"); err != nil {
		t.Fatal(err)
	}
	server := mock.NewServer("12.3.2-MariaDB", mysql.DEFAULT_COLLATION_ID, mysql.AUTH_NATIVE_PASSWORD, nil, nil)
	go func() {
		for socket, err := listener.Accept(); err == nil; socket, err = listener.Accept() {
			go func() {
				defer func() { _ = socket.Close() }()
				conn, err := server.NewCustomizedConn(socket, users, m)
				for err == nil {
					err = conn.HandleCommand()
				}
			}()
		}
	}()

	return map[string]string{
		"topic.prefix":      "p",
		"database.hostname": "127.0.0.1",
		"database.port":     strconv.Itoa(listener.Addr().(*net.TCPAddr).Port),
		"database.user":     "cdc",
		"database.password": "secret",
		"database.ssl.mode": "disabled",
	}
}

func TestABinlogInAStorageEngineIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		variables map[string]any
		isRefused bool
	}{
		"in InnoDB":           {variables: map[string]any{"binlog_storage_engine": "innodb"}, isRefused: true},
		"in files":            {variables: map[string]any{"binlog_storage_engine": nil}},
		"without the setting": {},
	} {
		err := Validate(t.Context(), mariaDB{variables: c.variables}.start(t))

		if err == nil || !strings.Contains(err.Error(), "the mock does not know") {
			t.Fatalf("%s: validation has not got past the settings: %v", name, err)
		}
		if strings.Contains(err.Error(), "remove binlog_storage_engine") != c.isRefused {
			t.Errorf("%s: validation says %v", name, err)
		}
	}
}
