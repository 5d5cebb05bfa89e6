package mysql_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// replicas is a fixture whose connector sends table streams.
type replicas struct {
	*cdctest.Tables
	*fixture
}

func (f *fixture) configureReplicas(rules string) {
	f.Markers = nil
	delete(f.Config, "reload.after.schema.change")
	f.Config["replica.enabled"], f.Config["replica.rules"], f.Config["replica.secret"] = "true", rules, "key"
	f.Config[streamspec.LoadsKey] = cmp.Or(f.Config[streamspec.LoadsKey], streamspec.InRanges)
}

// replicate runs statements, starts the connector, and waits for the first load.
func (f *fixture) replicate(rules string, statements ...string) replicas {
	f.t.Helper()
	f.session.Exec(statements...)
	f.configureReplicas(rules)
	f.Start()

	r := replicas{cdctest.NewTables(f.Connector.Connector), f}
	r.Sync()
	return r
}

// apply runs statements, and waits until the replicas have their effects.
func (r replicas) apply(statements ...string) {
	r.t.Helper()
	r.session.Exec(statements...)
	r.Sync()
}

func (r replicas) wantEqual(tables ...string) {
	r.t.Helper()
	for _, table := range tables {
		columns := r.session.Query("SELECT column_name FROM information_schema.columns WHERE table_schema = DATABASE() AND " +
			"table_name = '" + table + "' ORDER BY ordinal_position")

		var values []string
		for _, column := range columns {
			values = append(values, "IFNULL(CAST("+column[0]+" AS CHAR), 'NULL')")
		}
		r.WantResult(table, columns, r.session.Query("SELECT "+strings.Join(values, ",")+" FROM "+table))
	}
}

func TestReplicasFollowSchemaChanges(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		r := f.replicate("",
			"CREATE TABLE t (id int PRIMARY KEY, a varchar(9), b varchar(9), n int, d decimal(5,2), e enum('x','y'))",
			"INSERT INTO t VALUES (1, 'a1', 'b1', 1, 1.5, 'x'), (2, 'a2', NULL, NULL, 2, 'y')", "SET sql_mode = ''")
		loads := 1

		for _, step := range []struct {
			sql       string
			needsLoad bool
		}{
			{"UPDATE t SET id = id + 10", false},
			{"ALTER TABLE t ADD c int AFTER id", false},
			{"ALTER TABLE t CHANGE a b varchar(9), CHANGE b a varchar(9)", false},
			{"ALTER TABLE t DROP c, ADD c int", false},
			{"ALTER TABLE t MODIFY n bigint, MODIFY d decimal(9,2), MODIFY b text, MODIFY e enum('x','y','z')", false},
			{"ALTER TABLE t ADD INDEX (n), ALTER n SET DEFAULT 4", false},
			{"ALTER TABLE t ADD f int DEFAULT 7", false},
			{"ALTER TABLE t ADD h char(5) DEFAULT 'a ', ADD i decimal(4,1) DEFAULT 1.25, ADD j text NOT NULL, ADD k int NOT NULL", false},
			{"ALTER TABLE t ADD l int DEFAULT (id * 3)", true},
			{"ALTER TABLE t ADD m varchar(9) DEFAULT 1.50", true},
			{"ALTER TABLE t ADD o varchar(9) CHARACTER SET utf8mb4 DEFAULT _latin1'é'", true},
			{"ALTER TABLE t DROP o, DROP m, DROP l, DROP j", false},
			{"ALTER TABLE t MODIFY b varchar(1)", true},
			{"ALTER TABLE t MODIFY a varchar(9) NOT NULL", true},
			{"ALTER TABLE t MODIFY e enum('y','w')", true},
			{"ALTER TABLE t ADD g int AS (id * 2)", true},
			{"ALTER TABLE t PARTITION BY RANGE (id) (PARTITION p VALUES LESS THAN (12), " +
				"PARTITION q VALUES LESS THAN MAXVALUE)", false},
			{"ALTER TABLE t DROP PARTITION p", true},
			{"TRUNCATE t", false},
			{"ALTER TABLE t DROP PRIMARY KEY", true},
		} {
			t.Log(step.sql)
			r.apply(step.sql)
			r.wantEqual("t")
			r.apply("INSERT INTO t (id, a) SELECT IFNULL(MAX(id), 0) + 1, 'new' FROM t", "UPDATE t SET n = id")

			if r.wantEqual("t"); step.needsLoad {
				loads++
			}
			if strings.HasSuffix(step.sql, "DROP PRIMARY KEY") && f.Server.IsRelease(t, "11.8") {
				loads++ // for the update, since MariaDB does not log g, which can't be fetched without a key
			}
			r.WantLoads("t", loads)
		}
	})
}

func TestStatementsCauseALoadOnlyIfTheyMayHaveChangedValues(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		const strict, lax = "SET sql_mode = 'STRICT_TRANS_TABLES'; ", "SET sql_mode = ''; "
		const latin1 = "(id int PRIMARY KEY, v tinytext, c char(2), e enum('x')) CHARSET latin1"
		const latin1Row = "(1, REPEAT(_latin1 x'80', 255), _latin1 x'81e9', 'x')"
		const numbers, partitions = "(id int PRIMARY KEY, v int)", " PARTITION BY LIST (id) (PARTITION p VALUES IN (1), " +
			"PARTITION q VALUES IN (2))"
		cases := []struct {
			columns, row, change string
			loads                int
			needsMariaDB         bool
		}{
			{numbers, "(1, 1)", lax + "ALTER TABLE %s MODIFY v bigint", 1, false},
			{numbers, "(1, 1)", strict + "ALTER TABLE %s MODIFY v int NOT NULL", 1, false},
			{numbers, "(1, NULL)", lax + "ALTER TABLE %s MODIFY v int NOT NULL", 2, false},
			{numbers, "(1, NULL)", strict + "ALTER IGNORE TABLE %s MODIFY v int NOT NULL", 2, true},
			{numbers, "(1, NULL)", strict + "SET STATEMENT sql_mode = '' FOR ALTER TABLE %s MODIFY v int NOT NULL", 2, true},
			{latin1, latin1Row, lax + "ALTER TABLE %s CONVERT TO CHARACTER SET utf8mb4", 1, false},
			{latin1, latin1Row, lax + "ALTER TABLE %s MODIFY v tinytext CHARSET utf8mb4", 2, false},
			{latin1, latin1Row, lax + "ALTER TABLE %s CONVERT TO CHARACTER SET ascii", 2, false},
			{"(id varchar(9) PRIMARY KEY, v text) CHARSET utf8mb3", "('é', '€')", lax + "ALTER TABLE %s CONVERT TO CHARSET utf8mb4", 1, false},
			{
				"(id int PRIMARY KEY, v varchar(1), g int AS (LENGTH(v)) STORED) CHARSET latin1", "(1, 'é', DEFAULT)",
				lax + "ALTER TABLE %s CONVERT TO CHARSET utf8mb4", 2, false,
			},
			{numbers + partitions, "(1, 1)", "ALTER TABLE %s DROP PARTITION IF EXISTS absent", 1, true},
			{numbers + partitions, "(1, 1)", "ALTER TABLE %s DROP PARTITION IF EXISTS absent, p", 2, true},
		}
		var setup, changes []string
		for i, c := range cases {
			setup = append(setup, fmt.Sprintf("CREATE TABLE t%d %s", i, c.columns), fmt.Sprintf("INSERT INTO t%d VALUES %s", i, c.row))
			if c.needsMariaDB && f.Server.Flavor != mysqltest.MariaDB {
				cases[i].loads = 1
			} else {
				changes = append(changes, strings.Split(fmt.Sprintf(c.change, fmt.Sprint("t", i)), "; ")...)
			}
		}
		r := f.replicate("", setup...)

		r.apply(changes...)

		for i, c := range cases {
			r.wantEqual(fmt.Sprint("t", i))
			r.WantLoads(fmt.Sprint("t", i), c.loads)
		}
	})
}

// A command that waits for all tables would take an empty list for success.
func TestReplicasAreNotListedBeforeTheyAreKnown(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		r := f.replicate("", "CREATE TABLE t (id int PRIMARY KEY)")

		if _, isListed := r.Statuses()["t"]; !isListed || r.HasListedNoTables() {
			t.Errorf("the tables are %v, and an empty list was shown: %t", r.Statuses(), r.HasListedNoTables())
		}
	})
}

func TestReplicasFollowTables(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		r := f.replicate("", "CREATE TABLE t (id int PRIMARY KEY, v int)", "INSERT INTO t VALUES (1, 1)", "CREATE TABLE vacant (id int)")
		r.Want("vacant", "id")

		r.apply("RENAME TABLE t TO u", "INSERT INTO u VALUES (2, 2)", "DROP TABLE vacant")
		r.wantEqual("u")
		r.WantLoads("u", 1)
		if r.WantState("vacant", connectapi.TableDropped, ""); !r.Table("vacant").IsDropped || r.Table("t") != nil {
			t.Error("the replicas of the dropped and the renamed table are still there")
		}

		r.apply("CREATE TABLE _u_gho (id int PRIMARY KEY, v int, w int)", "INSERT INTO _u_gho SELECT id, v, 5 FROM u",
			"RENAME TABLE u TO _u_del, _u_gho TO u", "CREATE TABLE vacant SELECT 1 AS other")
		r.wantEqual("u", "vacant")
		if r.Table("_u_gho") != nil || r.Table("_u_del") != nil {
			t.Error("a work table is replicated")
		}

		r.apply("RENAME TABLE u TO swap, vacant TO u, swap TO vacant", "UPDATE u SET other = 3")
		r.wantEqual("u", "vacant")
	})
}

func TestReplicasLoseNoValues(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		r := f.replicate("", "SET sql_mode = ''",
			"CREATE TABLE t (id int PRIMARY KEY, h bigint unsigned, b boolean, z date NOT NULL, c time, s char(3) DEFAULT 'new')",
			"INSERT INTO t VALUES (1, 18446744073709551615, 7, '0000-00-00', '25:30:00', NULL)")
		r.apply("INSERT INTO t SELECT 2, h, b, z, c, s FROM t")

		const values = ",18446744073709551615,7,NULL,25:30:00,NULL"
		r.Want("t", "id,h,b,z,c,s", "1"+values, "2"+values)
	})
}

func TestRulesShapeReplicas(t *testing.T) {
	const rules = `[
		{"match": "orders_*", "to": "orders", "where": "row.state != 'draft'"},
		{"match": "people", "exclude": ["password"], "mask": {"note": "null"}, "on_error": "set_null",
			"add": {"domain": "row.email.split('@')[1]", "twice": "row.id + row.id"}},
		{"match": "links", "key": ["a"]}]`

	onBothServers(t, func(t *testing.T, f *fixture) {
		r := f.replicate(rules,
			"CREATE TABLE orders_0 (id int PRIMARY KEY, state text)", "CREATE TABLE orders_1 LIKE orders_0",
			"INSERT INTO orders_0 VALUES (1, 'paid'), (2, 'draft')", "INSERT INTO orders_1 VALUES (1, 'paid')",
			"CREATE TABLE people (id int PRIMARY KEY, email text, password text, note text)",
			"INSERT INTO people VALUES (1, 'a@b', 'secret', 'secret'), (2, 'none', 'secret', 'secret')",
			"CREATE TABLE links (a int, b int)", "INSERT INTO links VALUES (1, 1)", "CREATE TABLE other (id int)")
		r.Want("people", "id,email,note,domain,twice", "1,a@b,NULL,b,2", "2,none,NULL,NULL,4")

		r.apply("UPDATE orders_0 SET state = IF(id = 1, 'draft', 'sent')", "ALTER TABLE orders_1 ADD n int, MODIFY id bigint",
			"UPDATE orders_1 SET n = 5", "UPDATE links SET b = 2", "ALTER TABLE people CHANGE password pw text, CHANGE email mail text",
			"UPDATE people SET mail = 'c@d', pw = 'secret2' WHERE id = 2")
		r.Want("orders", "_shard,id,state,n", "orders_0,2,sent,NULL", "orders_1,1,paid,5")
		r.Want("people", "id,mail,note,domain,twice", "1,a@b,NULL,b,2", "2,c@d,NULL,d,4")
		r.Want("links", "a,b", "1,2")
		r.WantLoads("orders", 1)
		r.WantLoads("people", 1)

		r.apply("TRUNCATE orders_0", "CREATE TABLE orders_2 LIKE orders_0", "INSERT INTO orders_2 VALUES (1, 'x')")
		r.Want("orders", "_shard,id,state,n", "orders_1,1,paid,5", "orders_2,1,x,NULL")
		r.apply("DROP TABLE orders_1")
		r.Want("orders", "_shard,id,state", "orders_2,1,x")
		r.WantNowhere("secret")

		f.Config["replica.rules"] = `[{"match": "links", "where": "row.b == 1"}, {"match": "other"}, {"match": "absent"}]`
		f.Restart()
		r.Sync()
		r.Want("links", "a,b")
		r.Want("other", "id")
		r.WantState("people", connectapi.TableDropped, "")
		f.AwaitCondition(streamformat.CodeRuleUnmatched, connectapi.Subject{Setting: streamspec.RulesKey})
	})
}

func TestMasksOfReplicasFailClosed(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		r := f.replicate(`[{"match": "people", "mask": {"email": "hash"}}, {"match": "*"}]`,
			"CREATE TABLE people (id int PRIMARY KEY, email text)", "INSERT INTO people VALUES (1, 'secret')")
		const hash = "1,25cf3c44c8f39313e8cbf7c23e22fe8b2ee8b288ee5206b0a6397583a1f7f0ef"
		r.Want("people", "id,email", hash)

		r.apply("CREATE TABLE backup SELECT * FROM people", "ALTER TABLE people CHANGE email mail text",
			"CREATE TABLE later SELECT * FROM people")
		r.Want("later", "id", "1") // its other column waits
		f.Restart()
		r.apply("CREATE TABLE _people_gho (id int PRIMARY KEY, address text)", "INSERT INTO _people_gho SELECT * FROM people",
			"RENAME TABLE people TO former, _people_gho TO people", "UPDATE people SET address = 'secret2'")
		r.Want("former", "id,mail", hash)
		r.Want("backup", "id", "1")
		paused := r.WantState("people", connectapi.TablePaused, "lacks the column email")
		r.apply("CREATE TABLE latest SELECT * FROM people")
		r.WantState("latest", connectapi.TablePaused, "lacks the column email")

		r.Tables.Signal(streamformat.Signal{Action: streamformat.ActionResume, Topics: []string{paused.Topic}})
		r.Sync()
		r.Want("people", "id", "1")
		r.WantNowhere("secret")

		r.Tables.Signal(streamformat.Signal{Action: streamformat.ActionApprove, Topics: []string{paused.Topic}, Columns: []string{"address"}})
		r.Sync()
		r.wantEqual("people")
		r.Want("backup", "id", "1")
	})
}

func TestTheDefaultOfAHiddenColumnIsNotSent(t *testing.T) {
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.Flavors[0]))
	r := f.replicate(`[{"match": "*", "mask": {"email": "hash", "note": "null"}}]`,
		"CREATE TABLE people (id int PRIMARY KEY)", "INSERT INTO people VALUES (1)")

	r.apply("ALTER TABLE people ADD email varchar(9) DEFAULT 'secret', ADD note varchar(9) DEFAULT 'secret'")

	r.Want("people", "id,email,note", "1,25cf3c44c8f39313e8cbf7c23e22fe8b2ee8b288ee5206b0a6397583a1f7f0ef,NULL")
	for _, c := range r.Table("people").Definition.Columns {
		if c.Fill != "" {
			t.Errorf("the definition has the value %q of column %s", c.Fill, c.Name)
		}
	}
}

func TestBadRulesAreRefused(t *testing.T) {
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.Flavors[0]))
	f.session.Exec("CREATE TABLE t (id int PRIMARY KEY, v int)")

	for rules, want := range map[string]string{
		`[{"match": "t", "where": "row.v >"}]`:               `rule 1 (match: "t"): where: at character`,
		`[{"match": "t", "where": "'a'"}]`:                   "must be true or false",
		`[{"match": "t", "mask": {"v": "stars"}}]`:           `must be "hash" or "null"`,
		`[{"match": "t", "mask": {"id": "null"}}]`:           "can only be hashed",
		`[{"match": "t", "exclude": ["w"]}]`:                 "names the column w",
		`[{"match": "t", "add": {"x": "row.w"}}]`:            "names the column w",
		`[{"match": "t"}, {"match": "u*"}]`:                  `rule 2 (match: "u*") matches no table`,
		`[{"match": "*"}, {"match": "t", "exclude": ["v"]}]`: "hides nothing",
		`[{"mach": "t"}]`:                                    `unknown field "mach"`,
	} {
		f.configureReplicas(rules)
		findings, err := f.Validate()
		if text := fmt.Sprint(findings, err); !strings.Contains(text, want) || !strings.Contains(text, streamspec.RulesKey) {
			t.Errorf("%s: got %s, want %q", rules, text, want)
		}
	}
}

func TestOneReplicaFailsAlone(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		f.Config["replica.max.row.bytes"] = "1000"
		r := f.replicate("", "CREATE TABLE a (id int PRIMARY KEY, v text)", "CREATE TABLE b LIKE a", "CREATE TABLE c LIKE a",
			"INSERT INTO a VALUES (1, REPEAT('x', 2000))")

		r.apply("INSERT INTO b VALUES (1, REPEAT('x', 2000))", "INSERT INTO c VALUES (1, 'small')")
		r.wantEqual("c")
		a := r.WantState("a", connectapi.TableFailed, "replica.max.row.bytes")
		b := r.WantState("b", connectapi.TableFailed, "replica.max.row.bytes")

		f.session.Exec("UPDATE a SET v = 'a'", "UPDATE b SET v = 'b'")
		r.Tables.Signal(streamformat.Signal{Action: streamformat.ActionResume, Topics: []string{a.Topic, b.Topic}})
		r.Sync()
		r.apply("SET binlog_format = STATEMENT", "UPDATE c SET v = 'unlogged'", "SET binlog_format = ROW")
		r.wantEqual("a", "b", "c")
	})
}

func TestALoggedStatementResyncsAllTablesOnlyIfItMayHaveWrittenThem(t *testing.T) {
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
	r := f.replicate("", "CREATE TABLE stock (id int PRIMARY KEY, n int)", "INSERT INTO stock VALUES (1, 10)",
		"CREATE TABLE orders (id int PRIMARY KEY)", "CREATE TABLE plain LIKE orders", "CREATE VIEW shelf AS SELECT * FROM stock",
		"CREATE TRIGGER sells AFTER INSERT ON orders FOR EACH ROW UPDATE stock SET n = n - 1",
		"CREATE FUNCTION take_one() RETURNS int DETERMINISTIC BEGIN UPDATE stock SET n = n - 1; RETURN 2; END")

	r.apply("SET binlog_format = STATEMENT", "INSERT INTO plain VALUES (1)")
	r.wantEqual("plain")
	r.WantLoads("stock", 1)

	for _, statement := range []string{"INSERT INTO orders VALUES (1)", "UPDATE shelf SET n = 5", "INSERT INTO plain VALUES (take_one ())"} {
		r.apply(statement)
		r.wantEqual("stock", "orders", "plain")
	}
}

func TestAKeylessTableWithoutTransactionsGetsNoRowTwice(t *testing.T) {
	server := mysqltest.SharedServer(t, mysqltest.MariaDB)
	f := newFixture(t, server)
	f.session.Exec("CREATE TABLE log (n int) ENGINE=MyISAM")
	writer, written := server.Session(t), make(chan error)
	go func() {
		var err error
		for n := 0; n < 1000 && err == nil; n++ {
			err = writer.Try(fmt.Sprintf("INSERT INTO %s.log SELECT %d + sleep(0.001)", f.database, n))
		}
		written <- err
	}()

	r := f.replicate("")
	if err := <-written; err != nil {
		t.Fatal(err)
	}

	r.Sync()
	r.wantEqual("log")
}

func TestReplicasGetOverLostBinlog(t *testing.T) {
	server := mysqltest.StartServer(t, mysqltest.Flavors[0])
	f := newFixture(t, server)
	r := f.replicate("", "CREATE TABLE t (id int PRIMARY KEY)", "CREATE TABLE u LIKE t", "INSERT INTO t VALUES (1), (2)")

	f.Stop()
	f.session.Exec("DELETE FROM t WHERE id = 1", "DROP TABLE u")
	server.PurgeLog(t)
	f.Start()
	r.Sync()
	r.wantEqual("t")
	r.WantState("u", connectapi.TableDropped, "")

	f.Stop()
	f.session.Exec("DELETE FROM t")
	server.ResetLog(t)
	f.Start()
	f.AwaitCondition(streamformat.CodeSourceReplaced, connectapi.Subject{})
	r.Fold()
	r.Want("t", "id", "2")

	r.Tables.Signal(streamformat.Signal{Action: streamformat.ActionResume})
	r.Sync()
	r.apply("INSERT INTO t VALUES (3)")
	r.wantEqual("t")
}

func TestReplicasStayEqualThroughKills(t *testing.T) {
	for _, loads := range []string{"blocks", streamspec.InRanges} {
		t.Run(loads, func(t *testing.T) { testKills(t, loads) })
	}
}

func testKills(t *testing.T, loads string) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		random := rand.New(rand.NewPCG(1, 2))
		f.Config["snapshot.chunk.size"], f.Config[streamspec.LoadsKey] = "3", loads
		r := f.replicate("", "CREATE TABLE keyed (id int PRIMARY KEY, v int)", "CREATE TABLE keyless (id int, v int)")
		workload := cdctest.NewWorkload(random, "keyed", "keyless")

		for round := range 12 {
			f.session.Exec(workload.Next(15)...)
			r.Kill(random, round)
			f.session.Exec(workload.Next(5)...)
			f.Start()

			if round%3 == 2 {
				r.Sync()
				r.wantEqual(workload.Tables()...)
			}
		}
	})
}

func TestInterruptedLoadOfReplicaIsResumed(t *testing.T) {
	for table, wantOverlap := range map[string]bool{"t (id int PRIMARY KEY, v int)": true, "t (id int, v int)": false} {
		f := newFixture(t, mysqltest.SharedServer(t, mysqltest.Flavors[0]))
		f.Config["snapshot.chunk.size"], f.Config[streamspec.LoadsKey] = "2", "blocks"
		f.replicate("", "CREATE TABLE "+table, "INSERT INTO t VALUES (1, 1), (2, 2), (3, 3), (4, 4), (5, 5)")

		// Only the records and offsets up to the first block are durable.
		const beginAndBlock = 2
		f.Stop()
		f.CutAfter(beginAndBlock)
		f.session.Exec("DELETE FROM t WHERE id IN (1, 4)", "UPDATE t SET id = id - 10 WHERE id = 5")
		f.Start()
		r := replicas{cdctest.NewTables(f.Connector.Connector), f}
		r.Sync()

		r.wantEqual("t")
		overlaps := slices.ContainsFunc(f.Records(), func(record cdctest.Record) bool {
			decoded, err := streamformat.Decode(record.Value.([]byte), nil)
			return err == nil && decoded.MayOverlap
		})
		if overlaps != wantOverlap {
			t.Errorf("%s: MayOverlap is %t", table, overlaps)
		}
	}
}

func TestReplicasFollowFailover(t *testing.T) {
	primary := mysqltest.StartServer(t, mysqltest.Flavors[0])
	standby := primary.StartReplica(t)
	primary.Exec(t, "FLUSH BINARY LOGS", "FLUSH BINARY LOGS") // so that the standby has lower positions
	f := newFixture(t, primary)
	r := f.replicate("", "CREATE TABLE keyed (id int PRIMARY KEY)", "CREATE TABLE keyless (id int)")
	r.apply("INSERT INTO keyed VALUES (1)", "INSERT INTO keyless VALUES (1)")
	standby.AwaitReplication(t, primary)

	f.Stop()
	f.Config["database.port"], f.session = fmt.Sprint(standby.Port), standby.Session(t)
	f.Start()
	r.apply("USE "+f.database, "INSERT INTO keyed VALUES (2)", "INSERT INTO keyless VALUES (2)")

	r.wantEqual("keyed", "keyless")
	r.WantLoads("keyed", 1)
}

func TestReplicasGetTheErrantRowsOfAPromotedMariaDB(t *testing.T) {
	primary := mysqltest.StartServer(t, mysqltest.MariaDB)
	standby := primary.StartReplica(t)
	f := newFixture(t, primary)
	r := f.replicate("", "CREATE TABLE t (id int PRIMARY KEY)")
	standby.AwaitReplication(t, primary)
	standby.Exec(t, "SET GLOBAL gtid_strict_mode = 0", "INSERT INTO "+f.database+".t VALUES (1)")
	r.apply("INSERT INTO t VALUES (2)", "INSERT INTO t VALUES (3)")
	standby.AwaitReplication(t, primary)

	f.Stop()
	f.Config["database.port"], f.session = fmt.Sprint(standby.Port), standby.Session(t)
	f.Start()
	r.apply("USE "+f.database, "INSERT INTO t VALUES (4)")

	r.wantEqual("t")
}

func TestReplicasGetTheRowsThatAPromotedMariaDBHadBeforeItsLogWasReset(t *testing.T) {
	primary := mysqltest.StartServer(t, mysqltest.MariaDB)
	standby := primary.StartReplica(t)
	f := newFixture(t, primary)
	r := f.replicate("", "CREATE TABLE t (id int PRIMARY KEY)")
	r.apply("INSERT INTO t VALUES (1)")
	standby.AwaitReplication(t, primary)

	f.Stop()
	standby.Exec(t, "STOP SLAVE", "SET GLOBAL gtid_strict_mode = 1", "INSERT INTO "+f.database+".t VALUES (2)",
		"RESET MASTER", "SET GLOBAL gtid_domain_id = 2")
	f.Config["database.port"], f.session = fmt.Sprint(standby.Port), standby.Session(t)
	f.Start()
	r.apply("USE "+f.database, "INSERT INTO t VALUES (3)")

	r.wantEqual("t")
}

func TestReplicasAreLoadedWhenTheirStateIsLost(t *testing.T) {
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.Flavors[0]))
	r := f.replicate("", "CREATE TABLE t (id int PRIMARY KEY)")

	for i, topic := range []string{"test.replica-state", "test.schema-history"} {
		column := fmt.Sprint("c", i)
		f.Stop()
		f.DeleteTopic(topic)
		f.session.Exec("INSERT INTO t (id) SELECT COUNT(*) + 1 FROM t", "ALTER TABLE t ADD "+column+" int",
			"DROP TABLE IF EXISTS never")
		f.session.Exec("UPDATE t SET " + column + " = id")
		f.Start()
		r.Sync()
		r.wantEqual("t")
	}
}

func TestAnotherSpellingOfAMaskedColumnWaitsInAMergedTable(t *testing.T) {
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.Flavors[0]))
	r := f.replicate(`[{"match": "people_*", "to": "people", "mask": {"email": "null"}}]`,
		"CREATE TABLE people_1 (id int PRIMARY KEY, email text)", "INSERT INTO people_1 VALUES (1, 'secret')")

	r.apply("CREATE TABLE people_2 (id int PRIMARY KEY, E_Mail text)", "INSERT INTO people_2 VALUES (2, 'secret')")
	r.Want("people", "_shard,id,email", "people_1,1,NULL", "people_2,2,NULL")

	f.Config["replica.rules"] = `[{"match": "people_*", "to": "people", "mask": {"email": "null", "E_Mail": "null"}}]`
	f.Restart()
	r.Sync()
	r.Want("people", "_shard,id,email,E_Mail", "people_1,1,NULL,NULL", "people_2,2,NULL,NULL")
	r.WantNowhere("secret")
}
