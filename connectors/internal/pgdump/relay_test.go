package pgdump

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestMain(m *testing.M) { testenv.Main(m) }

func TestADumpLocksItsTablesOrNamesTheOneThatIsLocked(t *testing.T) {
	tier.In(t, tier.Full)
	server := testenv.SharedPostgres(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	connect := func(statements string) *pgconn.PgConn {
		conn, err := pgconn.Connect(t.Context(), server.URL("postgres"))
		must(err)
		t.Cleanup(func() { conn.Close(t.Context()) })
		must(conn.Exec(t.Context(), statements).Close())
		return conn
	}
	// lockAll sends what pg_dump does through a relay, and returns how many tables the session then has locked.
	lockAll := func() (string, error) {
		near, far := net.Pipe()
		session := connect("SET lock_timeout = 100")
		var relaying sync.WaitGroup
		relaying.Go(func() { relay(t.Context(), far, session) })
		defer relaying.Wait()
		defer near.Close()

		config, err := pgconn.ParseConfig("host=127.0.0.1 sslmode=disable")
		must(err)
		config.DialFunc = func(context.Context, string, string) (net.Conn, error) { return near, nil }
		client, err := pgconn.ConnectConfig(t.Context(), config)
		must(err)

		for _, statement := range []string{"BEGIN", "LOCK TABLE a", "LOCK TABLE b", "LOCK TABLE c"} {
			must(client.Exec(t.Context(), statement).Close())
		}
		const count = "SELECT count(*) FROM pg_locks WHERE pid = pg_backend_pid() AND mode = 'AccessExclusiveLock'; ROLLBACK"
		results, err := client.Exec(t.Context(), count).ReadAll()
		if err != nil {
			return "", err
		}
		return string(results[0].Rows[0][0]), nil
	}

	connect("CREATE TABLE IF NOT EXISTS a (); CREATE TABLE IF NOT EXISTS b (); CREATE TABLE IF NOT EXISTS c ()")
	if locked, err := lockAll(); locked != "3" {
		t.Errorf("%q tables were locked: %v", locked, err)
	}

	connect("BEGIN; LOCK TABLE b")
	if _, err := lockAll(); !strings.Contains(fmt.Sprint(err), "lock timeout, in LOCK TABLE b") {
		t.Errorf("the error is %v", err)
	}
}
