package postgres_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/postgres"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgtest"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// replicas is a connector that sends table streams, with their replicas.
type replicas struct {
	*cdctest.Tables
	c *pgtest.Connector
	t *testing.T
}

// inRanges are the settings that a pipeline gives its source.
var inRanges = settings{"replica.enabled": "true", "replica.secret": "key", "replica.loads": "ranges"}

// replicate runs statements in a new database, starts a connector, and waits for the first load.
func replicate(t *testing.T, config settings, statements ...string) replicas {
	t.Helper()
	c := connectorFor(t, inRanges, statements...)
	maps.Copy(c.Config, config)
	c.Start()

	r := replicas{cdctest.NewTables(c.Connector), c, t}
	r.Sync()
	return r
}

// apply runs statements, and waits until the replicas have their effects.
func (r replicas) apply(statements ...string) {
	r.t.Helper()
	r.c.Database.Exec(statements...)
	r.Sync()
}

// applyWhileDown is like apply, but the catalog has the effects of all statements before the stream has the first.
func (r replicas) applyWhileDown(statements ...string) {
	r.t.Helper()
	r.c.Stop()
	r.c.Database.Exec(statements...)
	r.c.Start()
	r.Sync()
}

func (r replicas) wantEqual(tables ...string) {
	r.t.Helper()
	for _, table := range tables {
		columns := r.c.Database.Query("SELECT attname FROM pg_attribute WHERE attrelid = '" + table + "'::regclass AND attnum > 0 " +
			"AND NOT attisdropped ORDER BY attnum")

		var values []string
		for _, column := range columns {
			values = append(values, "coalesce("+column[0]+"::text, 'NULL')")
		}
		r.WantResult(table, columns, r.c.Database.Query("SELECT "+strings.Join(values, ",")+" FROM "+table))
	}
}

func TestReplicasFollowSchemaChanges(t *testing.T) {
	r := replicate(t, nil, "CREATE TYPE mood AS ENUM ('ok')",
		"CREATE TABLE t (id int PRIMARY KEY, a varchar(9), b varchar(9), n int, e mood)",
		"INSERT INTO t VALUES (1, 'a1', 'b1', 1, 'ok'), (2, 'a2', NULL, NULL, NULL)")
	loads := 1

	for _, step := range []struct {
		sql       string
		needsLoad bool
	}{
		{"UPDATE t SET id = id + 10", false},
		{"ALTER TABLE t ADD c int", false},
		{"ALTER TABLE t RENAME a TO x; ALTER TABLE t RENAME b TO a; ALTER TABLE t RENAME x TO b", false},
		{"ALTER TABLE t DROP c", false},
		{"ALTER TABLE t ALTER b TYPE text, ALTER n SET DEFAULT 4, ALTER n SET NOT NULL", false},
		{"VACUUM FULL t", false},
		{"ALTER TYPE mood ADD VALUE 'bad'", false},
		{"ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'", true},
		{"ALTER TABLE t ADD f int DEFAULT 7; ALTER TABLE t ALTER f SET DEFAULT 8", false},
		{"ALTER TABLE t ADD h text DEFAULT '', ADD i mood DEFAULT 'bad', ADD j numeric(4,1) DEFAULT 1.25", false},
		{"ALTER TABLE t ADD k text DEFAULT repeat('long', 100)", true},
		{"ALTER TABLE t ADD g int DEFAULT random() * 100", true},
		{"ALTER TABLE t ALTER f TYPE int USING f + id", true},
		{"ALTER TABLE t ALTER f TYPE bigint USING f + 1", true},
		{"ALTER TABLE t ALTER g TYPE bigint", true}, // the catalog does not show whether it had a USING
		{"ALTER TABLE t DROP g, ADD g int", true},
		{"TRUNCATE t", false},
		{"ALTER TABLE t REPLICA IDENTITY FULL, DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (id) DEFERRABLE", true},
		{"UPDATE t SET id = id + 1", false},
	} {
		t.Log(step.sql)
		r.apply(step.sql)
		r.wantEqual("t")
		r.apply("INSERT INTO t (id, a) SELECT coalesce(max(id), 0) + 1, 'new' FROM t", "UPDATE t SET n = id")

		if r.wantEqual("t"); step.needsLoad {
			loads++
		}
		r.WantLoads("t", loads)
	}
}

func TestIndexesCauseALoadOnlyIfTheKeyMayHaveBeenRepeated(t *testing.T) {
	r := replicate(t, nil, "CREATE TABLE t (id int PRIMARY KEY, v int NOT NULL)", "INSERT INTO t VALUES (1, 1), (2, 2)")

	for _, sql := range []string{
		"ALTER TABLE t REPLICA IDENTITY FULL",
		"REINDEX TABLE CONCURRENTLY t",
		"CREATE UNIQUE INDEX CONCURRENTLY other ON t (v)",
		"DROP INDEX other",
	} {
		t.Log(sql)
		r.apply(sql)
		r.apply("UPDATE t SET v = v + 10")
		r.wantEqual("t")
		r.WantLoads("t", 1)
	}

	r.applyWhileDown("ALTER TABLE t DROP CONSTRAINT t_pkey", "INSERT INTO t VALUES (1, 0)", "DELETE FROM t WHERE v = 0",
		"ALTER TABLE t ADD PRIMARY KEY (id)")
	r.wantEqual("t")
	r.WantLoads("t", 2)
}

func TestPartitionsCauseALoadOnlyIfTheirRowsMayHaveChanged(t *testing.T) {
	r := replicate(t, nil, "CREATE TABLE t (id int, land text, v int, PRIMARY KEY (id, land)) PARTITION BY LIST (land)",
		"CREATE TABLE a PARTITION OF t FOR VALUES IN ('a')", "CREATE TABLE b PARTITION OF t FOR VALUES IN ('b')",
		"INSERT INTO t VALUES (1, 'a', 1), (2, 'a', 2), (3, 'b', 3)")
	attach := func(name string) string {
		return fmt.Sprintf("ALTER TABLE t ATTACH PARTITION %s FOR VALUES IN ('%[1]s')", name)
	}
	loads := 1

	for _, step := range []struct {
		statements []string
		needsLoad  bool
	}{
		{[]string{"VACUUM FULL t"}, false},
		{[]string{"CREATE TABLE c (LIKE t)", attach("c")}, false},
		{[]string{"INSERT INTO t VALUES (4, 'c', 4)"}, false},
		{[]string{"TRUNCATE a", "INSERT INTO t VALUES (5, 'a', 5)", "VACUUM FULL t"}, true},
		{[]string{"ALTER TABLE t ALTER v TYPE int USING v + 1", "VACUUM FULL t"}, true},
		{[]string{"ALTER TABLE t ADD w int DEFAULT 7", "VACUUM FULL t"}, true},
		{[]string{"CREATE TABLE d (LIKE t); INSERT INTO d VALUES (6, 'd'); " + attach("d")}, true},
		{[]string{"CREATE TABLE e (LIKE t)", attach("e"), "INSERT INTO t VALUES (7, 'e')", "TRUNCATE e"}, true},
	} {
		t.Log(step.statements)
		r.applyWhileDown(step.statements...)

		if r.wantEqual("t"); step.needsLoad {
			loads++
		}
		r.WantLoads("t", loads)
	}
}

func TestReplicasFollowChangesThatTheCatalogHasOvertaken(t *testing.T) {
	r := replicate(t, nil, "CREATE TABLE t (id int PRIMARY KEY, a int)", "INSERT INTO t VALUES (1, 1)")

	r.applyWhileDown("ALTER TABLE t ADD b int", "INSERT INTO t VALUES (2, 2, 2)", "ALTER TABLE t RENAME a TO c",
		"ALTER TABLE t ADD a int", "ALTER TABLE t RENAME TO u", "INSERT INTO u VALUES (3, 3, 3, 3)")
	r.wantEqual("u")
	r.WantLoads("u", 1)

	r.applyWhileDown("ALTER TABLE u DROP a", "ALTER TABLE u ADD a int", "UPDATE u SET a = 9 WHERE id = 1", "ALTER TABLE u DROP b")
	r.wantEqual("u")

	r.applyWhileDown("UPDATE u SET a = 8", "CREATE TABLE copy (LIKE u INCLUDING ALL)", "INSERT INTO copy VALUES (7)", "DROP TABLE u",
		"ALTER TABLE copy RENAME TO u", "CREATE TABLE v (id int PRIMARY KEY)")
	r.wantEqual("u", "v")

	r.apply("DROP TABLE v")
	r.WantState("v", connectapi.TableDropped, "")
}

func TestPartitionsAreReplicatedAsTheirRoot(t *testing.T) {
	r := replicate(t, nil, "CREATE TABLE t (id int PRIMARY KEY, v int) PARTITION BY LIST (id)",
		"CREATE TABLE p1 PARTITION OF t FOR VALUES IN (1)", "INSERT INTO t VALUES (1, 1)")

	r.apply("CREATE TABLE p2 PARTITION OF t FOR VALUES IN (2)", "INSERT INTO t VALUES (2, 2)", "ALTER TABLE t ADD w int, ADD y int DEFAULT 4")
	r.wantEqual("t")
	r.WantLoads("t", 1)

	for _, sql := range []string{
		"ALTER TABLE t ADD x int DEFAULT 3",
		"TRUNCATE p1",
		"CREATE TABLE p3 (LIKE t); INSERT INTO p3 VALUES (3); ALTER TABLE t ATTACH PARTITION p3 FOR VALUES IN (3)",
		"CREATE TABLE p4 PARTITION OF t FOR VALUES IN (4); INSERT INTO t VALUES (4); DROP TABLE p4",
		"DROP TABLE p2",
		"ALTER TABLE t DETACH PARTITION p3",
	} {
		t.Log(sql)
		r.apply(sql)
		r.wantEqual("t")
	}
	r.wantEqual("p3")
}

func TestReplicasFollowChangesThatAreUndoneAtOnce(t *testing.T) {
	r := replicate(t, nil, "CREATE TABLE t (id int PRIMARY KEY) PARTITION BY LIST (id)", "CREATE TABLE u (id int PRIMARY KEY)")

	r.applyWhileDown("ALTER TABLE u RENAME TO v; INSERT INTO v VALUES (1); ALTER TABLE v RENAME TO u")
	r.wantEqual("u")

	for i := range 3 {
		r.apply(fmt.Sprintf("ALTER TABLE u RENAME TO v; INSERT INTO v VALUES (%d); ALTER TABLE v RENAME TO u", i+2))
		r.wantEqual("u")
		r.apply("CREATE TABLE p PARTITION OF t DEFAULT; INSERT INTO t VALUES (1); DROP TABLE p")
		r.wantEqual("t")
	}
}

func TestANewerTableLeavesItsNameToAnOlderOneForGood(t *testing.T) {
	r := replicate(t, nil, "CREATE TABLE users (id int PRIMARY KEY)")
	r.apply("CREATE SCHEMA archive", `CREATE TABLE archive."Users" (id int PRIMARY KEY)`)

	r.applyWhileDown("DROP TABLE users", `ALTER TABLE archive."Users" ADD name text`, `INSERT INTO archive."Users" VALUES (1, 'a')`)

	r.Want("Users", "id,name", "1,a")
	older, newer := r.Table("users").Definition, r.Table("Users").Definition
	if len(older.Namesakes) != 0 || len(newer.Namesakes) != 1 || newer.Namesakes[0] != older.Name {
		t.Errorf("the older table has the namesakes %v, and the newer one %v", older.Namesakes, newer.Namesakes)
	}
}

func TestTableWithoutReplicaIdentityIsPaused(t *testing.T) {
	r := replicate(t, nil, "CREATE TABLE good (id int PRIMARY KEY)", "CREATE TABLE link (a int)", "INSERT INTO link VALUES (1), (1)")

	r.apply("UPDATE link SET a = 2", "INSERT INTO good VALUES (1)")
	r.wantEqual("good")
	paused := r.WantState("link", connectapi.TablePaused, "REPLICA IDENTITY FULL")
	condition := r.c.AwaitCondition(cdc.CodeTablePaused, connectapi.Subject{Topic: paused.Topic, Table: paused.Table})

	r.apply(condition.Remedy.Statement)
	r.apply("DELETE FROM link WHERE ctid = (SELECT min(ctid) FROM link)")
	r.Want("link", "a", "2")

	r.c.Config["replica.identity"] = "auto"
	r.applyWhileDown("CREATE TABLE other (a int)", "CREATE TABLE parted (a int) PARTITION BY LIST (a)",
		"CREATE TABLE part PARTITION OF parted DEFAULT", "INSERT INTO other VALUES (1)", "INSERT INTO parted VALUES (1)")
	r.apply("UPDATE other SET a = 2", "UPDATE parted SET a = 2")
	r.wantEqual("other", "parted")
}

func TestReplicasKeepToastValues(t *testing.T) {
	const large = "(SELECT string_agg(md5(i::text), '') FROM generate_series(1, 400) i)"
	r := replicate(t, settings{"replica.rules": `[{"match": "filtered", "where": "row.n > 0"}, {"match": "*"}]`},
		"CREATE TABLE t (id int PRIMARY KEY, n int, body text)", "CREATE TABLE filtered (LIKE t INCLUDING ALL)",
		"INSERT INTO t VALUES (1, 0, "+large+"), (2, 0, "+large+")", "INSERT INTO filtered SELECT * FROM t")
	r.Want("filtered", "id,n,body")

	r.apply("UPDATE t SET n = 1", "UPDATE t SET id = 3 WHERE id = 2", "UPDATE filtered SET n = 1")
	r.wantEqual("t", "filtered")
	r.WantLoads("t", 1)
	r.WantLoads("filtered", 1)

	r.applyWhileDown("UPDATE t SET id = 4 WHERE id = 3", "UPDATE t SET id = 5 WHERE id = 4")
	r.wantEqual("t")
}

func TestReplicasLoseNoValues(t *testing.T) {
	r := replicate(t, nil, "CREATE TYPE pair AS (a int, b int)",
		"CREATE TABLE t (id int PRIMARY KEY, n numeric, z timetz, b varbit, p pair, i int[], nan numeric(4,2) NOT NULL)",
		"INSERT INTO t VALUES (1, 1.230, '10:00+02', '0010', '(1,2)', '{1}', 'NaN')")

	r.apply("INSERT INTO t SELECT 2, n, z, b, p, '{{1,2},{3,4}}', nan FROM t")
	r.Want("t", "id,n,z,b,p,i,nan", "1,1.230,10:00:00+02,0010,(1,2),[1],NULL", "2,1.230,10:00:00+02,0010,(1,2),[[1,2],[3,4]],NULL")
}

func TestMasksOfReplicasFollowRenames(t *testing.T) {
	r := replicate(t, settings{"replica.rules": `[{"match": "people", "exclude": ["email"]}, {"match": "*", "allow": ["b"]}]`},
		"CREATE TABLE people (id int PRIMARY KEY, email text, a int)", "INSERT INTO people VALUES (1, 'secret', 1)")

	r.applyWhileDown("ALTER TABLE people RENAME email TO mail", "ALTER TABLE people DROP a, ADD b int",
		"ALTER TABLE people RENAME TO users", "INSERT INTO users VALUES (2, 'secret', 2)",
		"CREATE TABLE people (id int PRIMARY KEY, address text)", "INSERT INTO people VALUES (1, 'secret')")

	r.Want("users", "id,b", "1,NULL", "2,2")
	r.WantState("people", connectapi.TablePaused, "lacks the column email")
	r.WantNowhere("secret")
}

func TestReplicasGetOverLostSlot(t *testing.T) {
	r := replicate(t, nil, "CREATE TABLE t (id int PRIMARY KEY)", "INSERT INTO t VALUES (1), (2)")
	dropSlot := func(statements ...string) {
		r.c.Stop()
		r.c.AwaitFreeSlot()
		r.c.Database.Exec(append(statements, fmt.Sprintf("SELECT pg_drop_replication_slot('%s')", r.c.Slot()))...)
		r.c.Start()
	}

	dropSlot("DELETE FROM t WHERE id = 1")
	r.Sync()
	r.wantEqual("t")

	dropSlot("DROP TABLE t", "CREATE TABLE t (id int PRIMARY KEY)")
	r.c.AwaitCondition(streamformat.CodeSourceReplaced, connectapi.Subject{})
	r.Fold()
	r.Want("t", "id", "2")

	r.Signal(streamformat.Signal{Action: streamformat.ActionResume})
	r.Sync()
	r.apply("INSERT INTO t VALUES (3)")
	r.wantEqual("t")
}

func TestEndpointGivesValidConfiguration(t *testing.T) {
	c := connectorFor(t, nil, "CREATE TABLE t (id int PRIMARY KEY)", "CREATE TABLE link (a int)")
	parts := map[string]string{"id": "x1", "site": "s1", "pipeline": "My-Shop", "host": "127.0.0.1", "port": c.Config["database.port"]}
	maps.Copy(c.Config, postgres.Source.Capabilities.Endpoints[0].Fill(func(name string) string { return parts[name] }))
	c.Config["replica.enabled"] = "true"

	findings, err := c.Validate()
	hasAlter := func(f connectapi.Finding) bool {
		return strings.Contains(fmt.Sprint(f), `"link" REPLICA IDENTITY FULL`)
	}
	if err != nil || !slices.ContainsFunc(findings, hasAlter) {
		t.Errorf("validation has found %v, %v", findings, err)
	}

	c.Start()
	cdctest.NewTables(c.Connector).Sync()
	got := c.Database.Value("SELECT string_agg(pubname || ' ' || tablename, ',') FROM pg_publication_tables")
	if got != "penstock_s1_my_shop t" {
		t.Errorf("the published tables are %q", got)
	}
}

func TestReplicasStayEqualThroughKills(t *testing.T) {
	for seed, loads := range []string{"blocks", "blocks", streamspec.InRanges, streamspec.InRanges} {
		t.Run(fmt.Sprint(loads, seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(uint64(seed), 2))
			config := settings{"snapshot.chunk.size": "3", "lsn.flush.mode": "manual", "replica.identity": "auto", "replica.loads": loads}
			r := replicate(t, config, "CREATE TABLE keyed (id int PRIMARY KEY, v int)", "CREATE TABLE keyless (id int, v int)")
			workload := cdctest.NewWorkload(random, "keyed", "keyless")

			for round := range 12 {
				r.c.Database.Exec(workload.Next(15)...)
				r.Kill(random, round)
				r.c.Database.Exec(workload.Next(5)...)
				r.c.Start()

				if round%3 == 2 {
					r.Sync()
					r.wantEqual(workload.Tables()...)
				}
			}
		})
	}
}

func TestReplicaThatMayNotBeReadFailsAlone(t *testing.T) {
	c := connectorFor(t, settings{"replica.enabled": "true", "replica.loads": "ranges"})
	user := "owner_" + c.Database.Name
	c.Database.Exec("CREATE ROLE "+user+" LOGIN REPLICATION PASSWORD 'x'", "GRANT CREATE ON DATABASE "+c.Database.Name+" TO "+user,
		"CREATE TABLE a (id int PRIMARY KEY)", "CREATE TABLE b (LIKE a INCLUDING ALL)",
		"CREATE TABLE foreign_one (LIKE a INCLUDING ALL)",
		"ALTER TABLE a OWNER TO "+user, "ALTER TABLE b OWNER TO "+user, "REVOKE SELECT ON a FROM "+user, "INSERT INTO a VALUES (1)")
	c.Config["database.user"], c.Config["database.password"] = user, "x"
	c.Start()
	r := replicas{cdctest.NewTables(c.Connector), c, t}

	r.apply("INSERT INTO b VALUES (1)")
	r.wantEqual("b")
	r.WantState("foreign_one", connectapi.TablePaused, "ADD TABLE")
	failed := r.WantState("a", connectapi.TableFailed, "GRANT SELECT")

	c.Database.Exec("GRANT SELECT ON a TO " + user)
	r.Signal(streamformat.Signal{Action: streamformat.ActionResume, Topics: []string{failed.Topic}})
	r.Sync()
	r.wantEqual("a")
}

func TestDeletingReplicaSourceDropsSlotAndPublication(t *testing.T) {
	r := replicate(t, nil, "CREATE TABLE t (id int PRIMARY KEY)")
	r.c.Stop()
	definition, err := postgres.Source.Definition()
	must(t, err)

	must(t, definition.Delete(t.Context(), r.c.Config, []connectapi.Position{{Partition: testPartition, Offset: r.c.Offset()}}))

	const left = "SELECT (SELECT count(*) FROM pg_publication) + count(*) FROM pg_replication_slots WHERE database = current_database()"
	if count := r.c.Database.Value(left); count != "0" {
		t.Errorf("%s slots and publications are left", count)
	}
}

func TestEventsBesideReplicasFollowTheRules(t *testing.T) {
	r := replicate(t, settings{
		"replica.debezium.topics": "true",
		"replica.rules":           `[{"match": "t", "exclude": ["hidden"], "where": "row.n > 0.0"}]`,
	}, "CREATE TABLE t (id int PRIMARY KEY, n numeric(4,2), hidden text)", "INSERT INTO t VALUES (1, 1.5, 'secret'), (2, 0, 'secret')")

	r.apply("UPDATE t SET n = 2 WHERE id = 2", "UPDATE t SET id = 3 WHERE id = 1", "DELETE FROM t WHERE id = 2")

	var events []string
	for _, record := range r.c.Records() {
		if value, _ := record.Value.([]byte); record.Topic == "test.public.t" {
			events = append(events, fmt.Sprintf("%s %s", record.Key, sourceAndTime.ReplaceAll(value, nil)))
		}
	}
	want := []string{
		`{"id":1} {"before":null,"after":{"id":1,"n":1.50},"op":"r"}`,
		`{"id":2} {"before":null,"after":{"id":2,"n":2.00},"op":"u"}`,
		`{"id":1} {"before":{"id":1},"after":null,"op":"d"}`,
		`{"id":1} `,
		`{"id":3} {"before":null,"after":{"id":3,"n":1.50},"op":"c"}`,
		`{"id":2} {"before":{"id":2},"after":null,"op":"d"}`,
		`{"id":2} `,
	}
	if !slices.Equal(events, want) {
		t.Errorf("the events are %#q, want %#q", events, want)
	}
	r.WantNowhere("secret")
}

var sourceAndTime = regexp.MustCompile(`,"source":\{[^}]*"table":"t"[^}]*\}|,"ts_ms":\d+`)
