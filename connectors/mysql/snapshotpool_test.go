package mysql

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestAPoolHasSeveralConnectionsOnlyIfTheirSnapshotsAreEqual(t *testing.T) {
	tier.In(t, tier.Full)
	for name, start := range map[string]func(*testing.T) *mysqltest.Server{
		"MySQL":   func(t *testing.T) *mysqltest.Server { return mysqltest.StartServer(t, mysqltest.MySQL) },
		"MariaDB": func(t *testing.T) *mysqltest.Server { return mysqltest.StartServer(t, mysqltest.MariaDB) },
		"MySQL without GTIDs": func(t *testing.T) *mysqltest.Server {
			return mysqltest.StartServer(t, mysqltest.MySQL, "--gtid-mode=OFF")
		},
		"MariaDB without a binlog": func(t *testing.T) *mysqltest.Server {
			return mysqltest.StartServer(t, mysqltest.MariaDB, "--skip-log-bin")
		},
	} {
		t.Run(name, func(t *testing.T) { testSnapshotPool(t, start(t)) })
	}
}

func testSnapshotPool(t *testing.T, server *mysqltest.Server) {
	const wanted = 4
	server.Exec(t, "CREATE DATABASE shop", "CREATE TABLE shop.counter (n int)", "INSERT INTO shop.counter VALUES (0)",
		"CREATE USER reader@'127.0.0.1'", "GRANT SELECT ON shop.* TO reader@'127.0.0.1'")
	settings, err := config.New(map[string]string{
		"database.hostname": "127.0.0.1",
		"database.port":     fmt.Sprint(server.Port),
		"database.user":     "reader",
		"topic.prefix":      "shop",
	})
	if err != nil {
		t.Fatal(err)
	}

	testenv.Eventually(t, time.Minute, "an idle server has all readers", func() bool {
		return len(readCounters(t, settings, wanted)) == wanted
	})

	ctx, stop := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	defer writing.Wait()
	defer stop()
	writer := server.Session(t)
	writing.Go(func() {
		for i := 0; ctx.Err() == nil && writer.Try("UPDATE shop.counter SET n = n + 1") == nil; i++ {
			time.Sleep(time.Duration(i%10) * 300 * time.Microsecond) // so that some proofs succeed
		}
	})

	for range 40 {
		counters := readCounters(t, settings, wanted)
		for _, counter := range counters {
			if counter != counters[0] {
				t.Fatalf("the connections of a pool see the counters %q", counters)
			}
		}
	}
}

// readCounters opens a pool, and returns what each of its connections sees.
func readCounters(t *testing.T, settings *config.Settings, wanted int) (counters []string) {
	pool, err := openSnapshotPool(t.Context(), settings, wanted)
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()

	for range pool.Size() {
		session, err := pool.Borrow(t.Context(), cdc.NewUnreportedStatus())
		if err != nil {
			t.Fatal(err)
		}
		defer session.Close()

		counter, err := session.(*polledSession).conn.Value("n FROM shop.counter")
		if err != nil {
			t.Fatal(err)
		}
		counters = append(counters, counter)
	}
	return counters
}
