package postgres_test

import (
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

// A database stands in for each cloud service. It has the settings and the errors by which that service differs.

func TestInitialOnlyNeedsNoWALFunctionOnAurora(t *testing.T) {
	c := connectorFor(t, settings{"snapshot.mode": "initial_only"}, "CREATE TABLE t AS SELECT 1 AS n",
		`ALTER FUNCTION pg_catalog.pg_current_wal_flush_lsn RENAME TO refused;
		CREATE FUNCTION pg_catalog.pg_current_wal_flush_lsn() RETURNS pg_lsn LANGUAGE plpgsql AS
			$$BEGIN RAISE 'wal_level must be set to logical' USING ERRCODE = '55000'; END$$`)
	if errs, _ := findings(t, c); len(errs) > 0 {
		t.Fatal(errs)
	}

	for range 2 {
		c.Start()
		if err := c.Await(func() bool { return false }); !errors.Is(err, io.EOF) {
			t.Fatalf("the task has ended with %v, want it to be done", err)
		}
		c.Stop()
	}

	if events := c.Events(); !slices.Equal(events, []string{"r t n=1"}) {
		t.Errorf("got %q, want the row once", events)
	}
}

func TestPrivilegedRoleOfSupabaseMayPublishAllTables(t *testing.T) {
	c := connectorFor(t, settings{"publication.autocreate.mode": "all_tables"})
	user := "user_" + c.Database.Name
	fill := strings.NewReplacer("$u", user, "$d", c.Database.Name).Replace
	c.Database.Exec(fill(`CREATE ROLE $u_privileged; CREATE ROLE $u LOGIN REPLICATION PASSWORD 'secret';
		GRANT CREATE ON DATABASE $d TO $u; CREATE TABLE t (id int PRIMARY KEY); GRANT SELECT ON t TO $u;
		ALTER DATABASE $d SET supautils.privileged_role = '$u_privileged'`))
	c.Config["database.user"] = user

	errs, _ := findings(t, c)
	wantFinding(t, errs, "only a superuser")

	c.Database.Exec(fill("GRANT $u_privileged TO $u"))
	if errs, _ := findings(t, c); len(errs) > 0 {
		t.Errorf("the privileged role is refused: %q", errs)
	}
}

func TestValidateWarnsThatNeonDropsIdleSlots(t *testing.T) {
	testenv.SkipBehindPgBouncer(t, "a pooled session keeps the settings that it began with")
	c := connectorFor(t, nil, "CREATE TABLE t (id int PRIMARY KEY)")
	if _, warnings := findings(t, c); strings.Contains(strings.Join(warnings, ""), "Neon") {
		t.Errorf("another server gets the warning: %q", warnings)
	}

	c.Database.Exec("ALTER DATABASE " + c.Database.Name + " SET neon.tenant_id = '0123456789abcdef0123456789abcdef'")

	_, warnings := findings(t, c)
	wantFinding(t, warnings, "Neon 40 hours other slots active")
}

func TestAPasswordThatPgBouncerRefusesIsNamed(t *testing.T) {
	tier.In(t, tier.Oracle)
	c := connectorFor(t, nil, "CREATE TABLE t (id int PRIMARY KEY)")
	c.Config["database.port"] = strconv.Itoa(c.Database.Server.StartPgBouncer(t, "pool_mode=session"))
	c.Config["database.password"] = "wrong"

	problems, _ := findings(t, c)

	wantFinding(t, problems, "Check database.user and database.password")
}

func TestSnapshotAndStreamThroughPgBouncerWithSessionPooling(t *testing.T) {
	tier.In(t, tier.Oracle)
	c := connectorFor(t, nil, "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
	c.Config["database.port"] = strconv.Itoa(c.Database.Server.StartPgBouncer(t, "pool_mode=session"))
	_, warnings := findings(t, c)
	wantFinding(t, warnings, "pooler")

	c.Start()
	c.WantEvents("r t id=1")
	c.Stop()
	c.Database.Exec("INSERT INTO t VALUES (2)")
	c.Start()

	c.WantEvents("r t id=1", "c t id=2")
}

func TestAPoolerThatSharesSessionsIsRefusedAndKeepsNoSettings(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, order := range []string{"server_round_robin=0", "server_round_robin=1"} {
		t.Run(order, func(t *testing.T) {
			const poolSize = 3
			c := connectorFor(t, nil, "CREATE TABLE t (id int PRIMARY KEY)")
			port := strconv.Itoa(c.Database.Server.StartPgBouncer(t, "pool_mode=transaction", order))
			c.Config["database.port"] = port

			// The transactions of an application take all sessions of the pool at once.
			readSettings := func() (settings []string) {
				for range poolSize {
					conn, err := pgconn.Connect(t.Context(), "postgres://postgres:secret@127.0.0.1:"+port+"/"+c.Config["database.dbname"])
					if err != nil {
						t.Fatal(err)
					}
					defer conn.Close(t.Context())

					results, err := conn.Exec(t.Context(), "BEGIN; SHOW row_security").ReadAll()
					if err != nil {
						t.Fatal(err)
					}
					defer func() { _ = conn.Exec(t.Context(), "COMMIT").Close() }()
					settings = append(settings, string(results[1].Rows[0][0]))
				}
				return settings
			}
			before := readSettings()

			problems, _ := findings(t, c)

			if after := readSettings(); !slices.Equal(before, after) {
				t.Errorf("the sessions of the pool had row_security %v, and now have %v", before, after)
			}
			wantFinding(t, problems, "session pooling")
		})
	}
}
