package pipelines

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// An ordinary server stands in for each hosted database. It has the settings by which that service differs.

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestCopiesInSupabaseKeepTheirRowSecurityAndGetAWarning(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	db.exec("CREATE TABLE open (id INT PRIMARY KEY)", "CREATE TABLE later (id INT PRIMARY KEY)",
		"CREATE TABLE secrets (id INT PRIMARY KEY) PARTITION BY RANGE (id)", "ALTER TABLE secrets ENABLE ROW LEVEL SECURITY",
		"CREATE TABLE secrets_1 PARTITION OF secrets DEFAULT", "INSERT INTO secrets VALUES (1)")
	copied.exec("DO 'BEGIN CREATE ROLE anon; EXCEPTION WHEN duplicate_object THEN END'",
		"ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO anon")
	p := newPipelineOf(t, db.url, postgres, targetIn(copied))
	p.args = append(p.args, "--schema", "full")

	const remedy = "ALTER DEFAULT PRIVILEGES FOR ROLE postgres IN SCHEMA public REVOKE ALL ON TABLES FROM anon"
	if plan := fmt.Sprintf("%+v", p.plan()); !strings.Contains(plan, remedy) {
		t.Errorf("the plan does not warn of the role anon: %s", plan)
	}
	p.once()
	db.exec("ALTER TABLE later ENABLE ROW LEVEL SECURITY", "INSERT INTO secrets VALUES (2)")
	p.once()

	expectRows(t, copied.DB, "SELECT relname FROM pg_class WHERE relrowsecurity ORDER BY 1", "later secrets secrets_1")
	expectRows(t, copied.DB, "SELECT has_table_privilege('anon', '_penstock_tables', 'SELECT, UPDATE')", "false")
	expectRows(t, copied.DB, "SELECT id FROM secrets ORDER BY id", "1 2")
}

func TestCutoverLeavesAnInvisibleKeyWhereMySQLRequiresOne(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, variable := range []string{"sql_require_primary_key", "sql_generate_invisible_primary_key"} {
		t.Run(variable, func(t *testing.T) {
			server := testenv.StartMySQLVersion(t, "8.4", "--"+variable+"=ON")
			db, copied := newDatabase(t, mariaDB), newDatabaseAt(t, mySQL, server.Port, newName())
			db.exec("CREATE TABLE visits (page VARCHAR(9)); INSERT INTO visits VALUES ('a'), ('a')",
				"CREATE TABLE counted (n INT AUTO_INCREMENT, KEY (n)); INSERT INTO counted VALUES (1)")
			p := newPipelineOf(t, db.url, mySQL, targetIn(copied))
			p.args = append(p.args, "--schema", "full")
			p.once()

			// The pipeline goes on after this refusal.
			p.cutOver(1, "requires one because of "+variable)
			db.exec("DROP TABLE counted")
			p.cutOver(0, "is cut over")

			copied.exec("INSERT INTO visits VALUES ('b'), ('b')")
			expectRows(t, copied.DB, "SELECT * FROM visits", "a a b b")
		})
	}
}

func TestASourceOnRDSIsToldOfTheParameterForReplication(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY)")
	source, target := startRDS(db), startRDS(copied)
	source.refusesReplication.Store(true)
	p := newPipelineOf(t, db.url, postgres, targetIn(copied))
	p.useURLs(source.url(), target.url(), "auth: aws-iam, "+sshKeyOf(testenv.StartBastion(t, source.port, target.port)))
	p.variables = awsVariables(iamSecretKey)

	p.expectFailure("rds.iam_auth_for_replication=1")
}
