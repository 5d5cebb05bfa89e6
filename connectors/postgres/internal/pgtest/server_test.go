package pgtest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/penstockio/penstock/connectors/postgres/internal/pgtest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestMain(m *testing.M) {
	testenv.Main(m)
}

func TestDatabaseIsDroppedWithItsSlots(t *testing.T) {
	server := testenv.SharedPostgres(t)

	t.Run("owner", func(t *testing.T) {
		pgtest.NewDatabase(t, server).Exec("SELECT pg_create_logical_replication_slot('left', 'pgoutput')",
			"BEGIN", "CREATE TABLE t ()", "PREPARE TRANSACTION 'left'")
	})

	if got := pgtest.Connect(t, server, "postgres").Value("SELECT slot_name FROM pg_replication_slots"); got != "" {
		t.Errorf("the slot %s is left", got)
	}
}

func TestRowsSurviveKillAndPromotion(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	versions := []int{0}
	if tier.IsLong() {
		versions = append(versions, 17, 18)
	}

	for _, version := range versions {
		t.Run(fmt.Sprint(version), func(t *testing.T) {
			db := pgtest.NewDatabase(t, testenv.StartPostgresWith(t, testenv.PostgresOptions{Version: version}))
			db.Exec("CREATE TABLE t AS SELECT 1 AS id")

			db.Server.Kill()
			must(t, db.Server.Start())
			standby := db.Server.StartStandby(t)
			db.Exec("INSERT INTO t VALUES (2)")
			db.AwaitReplay(standby)
			db.Server.Stop()
			must(t, standby.Promote())
			db.Server = standby
			db.Exec("INSERT INTO t VALUES (4)")

			if got := db.Value("SELECT sum(id) FROM t"); got != "7" {
				t.Errorf("the sum is %s, want 7", got)
			}
		})
	}
}

func TestRulesCanRequireTLS(t *testing.T) {
	authority := testenv.NewAuthority(t)
	server := testenv.StartPostgresWith(t, testenv.PostgresOptions{TLS: authority})
	address := fmt.Sprintf("postgres://postgres:secret@%s/postgres?sslrootcert=%s&sslmode=", server.Addr(), authority.File)

	must(t, server.SetHBA("hostnossl all all all reject"))

	conn, err := pgconn.Connect(t.Context(), address+"verify-full")
	must(t, err)
	conn.Close(t.Context())
	if _, err := pgconn.Connect(t.Context(), address+"disable"); err == nil || !strings.Contains(err.Error(), "rejects") {
		t.Errorf("without TLS: got %v, want a rejection", err)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
