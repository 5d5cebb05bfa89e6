package sqltarget

import (
	"errors"
	"fmt"
	"testing"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestThePrintedGrantAllowsForeignKeys(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	db := newDatabase(t, sqldb.MySQL)
	user := "user_of_" + db.Database()
	db.MustExec("CREATE USER " + user)
	db.Keys["connection.user"] = user
	target := db.replicaTarget(t).(*Target)
	db.MustExec(target.Dialect.GrantStatement())
	must(t, target.Close(t.Context()))

	f := newFamily(t, db, true)
	db.MustExec("UPDATE children SET parent = 1")

	f.finish(t)
}

// Supabase lets its users set session_replication_role, but only with a SET statement.
func TestForeignKeysAreTurnedOffWhereOnlyASetStatementMayDoSo(t *testing.T) {
	t.Parallel()
	db := newDatabase(t, sqldb.PostgreSQL)
	db.MustExec(`CREATE FUNCTION set_config(text, text, boolean) RETURNS text LANGUAGE plpgsql AS
		'BEGIN RAISE insufficient_privilege; END'`)
	db.Keys["connection.url"] += ",pg_catalog"
	target := db.replicaTarget(t).(*Target)
	defer target.Close(t.Context())
	target.HasFullSchema = true

	must(t, target.ReadServer(t.Context()))

	var role string
	must(t, target.DB.QueryRow("SHOW session_replication_role").Scan(&role))
	if !target.Dialect.SchemaServer().TurnsOffForeignKeys || role != "origin" {
		t.Errorf("the server is %+v, and the session has the role %s", target.Dialect.SchemaServer(), role)
	}
}

func TestReplicasLiftTheTimeLimitOfTheServer(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	for variable, start := range map[string]func(*testing.T) string{
		"max_statement_time": func(t *testing.T) string {
			server, err := testenv.StartMariaDB("--max-statement-time=100")
			must(t, err)
			t.Cleanup(server.Kill)
			return fmt.Sprint("jdbc:mysql://127.0.0.1:", server.Port, "/")
		},
		"max_execution_time": func(t *testing.T) string {
			server, err := testenv.StartMySQL("--max-execution-time=100000")
			must(t, err)
			t.Cleanup(server.Kill)
			return fmt.Sprint("jdbc:mysql://127.0.0.1:", server.Port, "/")
		},
	} {
		t.Run(variable, func(t *testing.T) {
			url := start(t)

			for suffix, want := range map[string]float64{"": 0, "?sessionVariables=" + variable + "=7000": 7000} {
				target, err := New(Config{Connection: sqldb.Config{URL: url + suffix, User: "root"}})
				must(t, err)
				var got float64
				must(t, errors.Join(target.DB.QueryRow("SELECT @@"+variable).Scan(&got), target.Close(t.Context())))
				if got != want {
					t.Errorf("with the URL %s, the limit is %v, want %v", url+suffix, got, want)
				}
			}
		})
	}
}
