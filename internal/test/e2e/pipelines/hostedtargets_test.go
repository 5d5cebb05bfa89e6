package pipelines

import (
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// An ordinary server stands in for each hosted database. It has the settings by which that service differs.

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestCopiesInSupabaseKeepTheirRowSecurityAndAreClosedToAnon(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	db.exec("CREATE TABLE open (id INT PRIMARY KEY)", "CREATE TABLE later (id INT PRIMARY KEY)",
		"CREATE TABLE secrets (id INT PRIMARY KEY) PARTITION BY RANGE (id)", "ALTER TABLE secrets ENABLE ROW LEVEL SECURITY",
		"CREATE TABLE secrets_1 PARTITION OF secrets DEFAULT", "INSERT INTO secrets VALUES (1)")
	grantLikeSupabase(copied)
	p := newPipelineOf(t, db.url, postgres, targetIn(copied))
	p.args = append(p.args, "--schema", "full")

	p.once()
	db.exec("ALTER TABLE later ENABLE ROW LEVEL SECURITY", "INSERT INTO secrets VALUES (2)")
	p.once()

	expectRows(t, copied.DB, "SELECT relname FROM pg_class WHERE relrowsecurity ORDER BY 1", "later secrets secrets_1")
	expectRows(t, copied.DB, countOpenTables, "0")
	expectRows(t, copied.DB, "SELECT id FROM secrets ORDER BY id", "1 2")
}

func grantLikeSupabase(db *database) {
	db.exec("DO 'BEGIN CREATE ROLE anon; EXCEPTION WHEN duplicate_object OR unique_violation THEN END'",
		"DO 'BEGIN CREATE ROLE authenticated; EXCEPTION WHEN duplicate_object OR unique_violation THEN END'",
		"ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO anon, authenticated",
		"ALTER DEFAULT PRIVILEGES GRANT ALL ON SEQUENCES TO anon, authenticated")
}

const countOpenTables = `SELECT count(DISTINCT oid) FROM pg_class, aclexplode(relacl)
	WHERE grantee IN ('anon'::regrole, 'authenticated'::regrole)`

func TestNewTablesInSupabaseAreClosedToAnon(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	db.exec(`CREATE TABLE "patient's" (id INT PRIMARY KEY)`, `INSERT INTO "patient's" VALUES (1)`,
		"CREATE TABLE visits (id INT PRIMARY KEY)")
	grantLikeSupabase(copied)
	p := newPipelineOf(t, db.url, postgres, targetIn(copied))

	p.once()
	copied.exec("GRANT SELECT ON visits TO authenticated")
	p.expectExit(0, "", "pipeline", "resync", db.name)
	p.once()

	expectRows(t, copied.DB, `SELECT id FROM "patient's"`, "1")
	expectRows(t, copied.DB, countOpenTables, "1") // the user's own grant stays
}

func TestNewSequencesInSupabaseAreClosedToAnon(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	db.exec(`CREATE TABLE "patient's" (id SERIAL PRIMARY KEY, n INT GENERATED ALWAYS AS IDENTITY)`,
		"CREATE SEQUENCE shared", "CREATE TABLE visits (id INT PRIMARY KEY DEFAULT nextval('shared'))")
	grantLikeSupabase(copied)
	copied.exec("CREATE SEQUENCE shared")
	p := newPipelineOf(t, db.url, postgres, targetIn(copied))
	p.args = append(p.args, "--schema", "full")

	p.once()

	expectRows(t, copied.DB, "SELECT count(*) FROM pg_sequence", "3")
	expectRows(t, copied.DB, countOpenTables, "1") // the user's own sequence keeps its grants
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAWholeDatabaseInSupabaseGetsOnlyTheGrantsOfItsSource(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	grantLikeSupabase(copied)
	db.exec("CREATE TABLE t (id SERIAL PRIMARY KEY, n INT GENERATED ALWAYS AS IDENTITY)", "CREATE SEQUENCE alone",
		"CREATE VIEW v AS TABLE t", "CREATE MATERIALIZED VIEW m AS TABLE t",
		"CREATE VIEW shown AS SELECT 1 AS n", "GRANT SELECT ON shown TO anon")
	p := newPipelineOf(t, db.url, postgres, targetIn(copied))
	p.args = append(p.args, "--schema", "database")

	p.once()
	p.run("pipeline", "cutover", db.name, "--allow-missing")

	expectRows(t, copied.DB, "SELECT count(*) FROM v, m, shown", "0")
	expectRows(t, copied.DB, countOpenTables, "1")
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
			p.cutOver(0, "is cut over", "--allow-missing")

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
