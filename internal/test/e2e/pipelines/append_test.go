package pipelines

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestCopyAddsRowsToExistingTables(t *testing.T) {
	tier.In(t, tier.Full)
	for _, kind := range []string{postgres, mariaDB, sqlite} {
		t.Run(kind, func(t *testing.T) { testCopyAddsRows(t, kind) })
	}
}

func TestCopyAddsRowsToExistingTablesInMySQL(t *testing.T) {
	tier.In(t, tier.Oracle)
	testCopyAddsRows(t, mySQL)
}

func testCopyAddsRows(t *testing.T, kind string) {
	g, folder := newSQLTarget(&database{t: t, namespace: "public"}, kind), t.TempDir()
	g.run(`CREATE TABLE users (id INT PRIMARY KEY, mail VARCHAR(9) NOT NULL UNIQUE, version VARCHAR(10), level INT DEFAULT 7);
		CREATE TABLE orders (buyer INT, FOREIGN KEY (buyer) REFERENCES users (id));
		INSERT INTO users VALUES (1, 'a', 'old', 1)`)
	p := newPipelineOf(t, "file://"+folder, "files", g.target)
	run := func(flags, users string, code int, texts ...string) {
		t.Helper()
		must(t, os.WriteFile(filepath.Join(folder, "users.csv"), []byte(users), 0o600))
		p.expectPrinted(slices.Concat([]string{"copy"}, p.args, strings.Fields(flags)), code, texts...)
	}
	must(t, os.WriteFile(filepath.Join(folder, "orders.csv"), []byte("buyer\n2\n\n"), 0o600))

	t.Log("A failure leaves all tables as they were.")
	run("--append", "id,email\n2,b\n", 1, `The nearest is "mail"`)
	run("--append", "id,mail\n3,c\n", 1, "penstock: target ", "no table was changed")
	run("--append", "id,mail,level\n2,b,1.5\n", 1, "no table was changed", `id = "2"`, "level")
	run("--upsert -t users", "id,mail\n1,b\n1,c\n", 1, "(id)=(1) twice")
	run("--upsert -t users", "id,mail\n2,a\n", 1, "no table was changed")
	run("--upsert -t users --key level", "id,level\n2,1\n", 1, "no unique index on (level)")
	run("--upsert -t users --key mail -o json", "id,mail\n7,a\n", 1, "primary key id from 1 to 7", `"kind": "load"`)
	g.expectRows("SELECT * FROM users", "1,a,old,1")

	run("--append", "Mail,id,version\nb,2,1.10\nc,003,1.5\n", 0, "users: 2 inserted, 0 updated", "orders: 1 inserted")
	run("--upsert -t users --key mail", "id,mail,version\n1,a,01/02/2024\n", 0, "0 inserted, 1 updated")
	run("--upsert -t users", "id,mail\n3,x\n4,c\n", 0, "1 inserted, 1 updated")
	g.expectRows("SELECT * FROM users WHERE id < 4 ORDER BY id", "1,a,01/02/2024,1 2,b,1.10,7 3,x,1.5,7")
	g.expectRows("SELECT * FROM orders", "2")

	switch kind {
	case postgres:
		g.run("CREATE TABLE t (id INT GENERATED ALWAYS AS IDENTITY PRIMARY KEY, at TIMESTAMP UNIQUE)")
		run("--upsert -t users --as t --key at", "id,at\n5,2024-01-01\n", 0, "SELECT setval(")
		run("--replace -t users --as t", "id,at\n1,2024-01-01T10:00:00+02:00\n2,2024-01-02\n", 0, "changed column at")
		g.expectRows("SELECT at FROM t WHERE id = 1", "2024-01-01T10:00:00+02:00")
	case mySQL:
		g.run("CREATE UNIQUE INDEX partly ON users (level, (lower(mail)))")
		run("--upsert -t users --key level", "level,version\n7,x\n", 1, "no unique index on (level)")
	case sqlite:
		g.run("CREATE TABLE t (at DATETIME PRIMARY KEY, ok BOOLEAN); INSERT INTO t VALUES ('2024-01-01T10:00:00', 0)")
		run("--upsert -t users --as t", "at,ok\n2024-01-01 10:00:00,yes\n", 1, "another spelling")
		run("--upsert -t users --as t", "at,ok\n2024-01-01T10:00:00,yes\n", 0, "1 updated")
		run("--upsert -t users --as t", "at,ok\n45376,yes\n", 1, "the number 45376 is no date")
		run("--upsert -t users --as t", "at,ok\nsoon,yes\n", 1, "no date")
		run("--upsert -t users --as t", "at,ok\n2024-01-02,maybe\n", 1, "no boolean")
		run("--upsert -t users --as t", "at,ok\n2024-01-01T10:00:00.000001,yes\n", 0, "1 inserted")
	}

	if _, err := g.Exec("SELECT * FROM _penstock_tables"); err == nil {
		t.Error("the table of states has stayed")
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAddedRowsGetDefaultsInTheTimeZoneOfTheirUser(t *testing.T) {
	tier.In(t, tier.Full)
	for _, kind := range []string{postgres, mariaDB} {
		t.Run(kind, func(t *testing.T) {
			db, p := newDatabase(t, kind), newCopies(t, "files")
			url := db.url
			if kind == postgres {
				db.exec("ALTER DATABASE "+db.quote(db.name)+" SET timezone = 'Europe/Berlin'",
					"CREATE TABLE public.t (at TIMESTAMPTZ PRIMARY KEY, plain TIMESTAMP, tz TEXT DEFAULT current_setting('TimeZone'))")
			} else { // other tests share the server, so its own zone must stay
				url = pipelinefile.WithParameter(url, "sessionVariables", "time_zone='-03:30'")
				db.exec("CREATE TABLE t (at TIMESTAMP NOT NULL DEFAULT '2000-01-01' PRIMARY KEY, plain DATETIME, tz TEXT)",
					"CREATE TRIGGER note_zone BEFORE INSERT ON t FOR EACH ROW SET NEW.tz = @@session.time_zone")
			}

			// In Berlin, both instants are at 02:30, and the plain time does not exist.
			p.writeFiles("t.csv", "at,plain\n2024-10-27T00:30:00Z,2024-03-31T02:30:00\n2024-10-27T01:30:00Z,2024-03-31T02:30:00\n")
			p.copy(0, "2 inserted", p.pathOf("t.csv"), url, "--upsert")

			rows := db.either("UNIX_TIMESTAMP(at), tz FROM t", "extract(epoch FROM at)::bigint, tz FROM public.t")
			zone := db.either("-03:30", "Europe/Berlin")
			expectRows(t, db.DB, "SELECT "+rows+" WHERE plain = '2024-03-31 02:30:00' ORDER BY 1", "1729989000,"+zone+" 1729992600,"+zone)
		})
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestCopyRefusesToAddRowsToSomeTables(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newDatabase(t, mariaDB), newCopies(t, "mysql")
	db.exec(`CREATE TABLE today (id INT PRIMARY KEY); INSERT INTO today VALUES (1);
		CREATE TABLE orders (id TEXT); CREATE TABLE plain (id INT) ENGINE=MyISAM`)
	add := func(code int, text string, args ...string) {
		t.Helper()
		p.copy(code, text, append([]string{db.url, "--append", "-t", "today"}, args...)...)
	}

	add(2, "penstock sync", p.pathOf("a.csv"))
	add(2, "takes one target", p.pathOf("a.db"), p.pathOf("b.db"))
	add(1, "the source's own table", db.url)
	add(1, "The nearest is orders", db.url, "--as", "order")
	add(1, "has no transactions", db.url, "--as", "plain")
	add(0, "1 inserted", db.url, "--as", "orders")

	p.expectPrinted([]string{"sync", "--once", "--changes", "poll", "-t", "today", db.url, p.pathOf("a.db")}, 0, "caught up")
	add(1, "belongs to a pipeline", p.pathOf("a.db"))
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAddedCellsAreReadAsTheTypesOfTheirColumns(t *testing.T) {
	tier.In(t, tier.Full)
	pg, maria, lite := newDatabase(t, postgres), newDatabase(t, mariaDB), newSQLTarget(&database{t: t}, sqlite)
	pg.exec(`CREATE TABLE t (id INT PRIMARY KEY, image BYTEA, doc JSONB, span INT4RANGE, word TEXT, at TIMESTAMPTZ, "unitPrices" FLOAT8[])`)
	maria.exec("CREATE TABLE t (id INT PRIMARY KEY, doc JSON NOT NULL)")
	lite.run(`CREATE TABLE t (epoch DATETIME, usual DATETIME); INSERT INTO t VALUES (1, '2024-01-01 10:00:00')`)
	p := newCopies(t, "files")
	p.writeFiles("pg/t.csv", "id,image,doc,span,word,at,unitPrices\n"+`1,\x41,null,"[1,3)","",2024-03-25,"[1.5,2]"`+"\n"+
		`2e+1,\N,\N,\N,\N,\N,"{3}"`+"\n",
		"maria/t.jsonl", `{"id":1,"doc":"123"}`+"\n"+`{"id":2,"doc":"s"}`+"\n"+`{"id":3,"doc":null}`,
		"lite/t.csv", "epoch,usual\n2,2024-01-02T10:00:00Z\n")

	p.copy(0, "2 inserted", p.pathOf("pg"), pg.url, "--append")
	p.copy(0, "3 inserted", p.pathOf("maria"), maria.url, "--append")
	p.copy(0, "1 inserted", p.pathOf("lite"), lite.url, "--append")

	expectRows(t, pg.DB, "SELECT t::text FROM t ORDER BY id",
		`(1,"\\x41",null,"[1,3)","","2024-03-25 00:00:00+00","{1.5,2}") (20,,,,"\\N",,{3})`)
	expectRows(t, maria.DB, "SELECT doc FROM t ORDER BY id", `"123" "s" null`)
	lite.expectRows("SELECT epoch || ' ' || usual FROM t WHERE epoch > 1", "2 2024-01-02 10:00:00")
}

func TestUpsertsKeepAnIdentityOutsideTheKey(t *testing.T) {
	tier.In(t, tier.Full)
	const create = "CREATE TABLE @t (id TEXT PRIMARY KEY, n BIGINT GENERATED ALWAYS AS IDENTITY, v TEXT)"
	db := newDatabase(t, postgres)
	db.exec(strings.Replace(create, "@", "", 1), "INSERT INTO t (id, v) SELECT i, 'old' FROM generate_series(1, 200) i")

	t.Run("copy", func(t *testing.T) {
		g, p := newSQLTarget(&database{t: t, namespace: "public"}, postgres), newCopies(t, "files")
		g.run(create + "; INSERT INTO t (id, v) VALUES ('a', 'old')")
		p.writeFiles("same/t.csv", "id,n,v\na,1,new\nb,7,new\n", "other/t.csv", "id,n,v\na,2,newer\n")

		p.copy(0, "1 inserted, 1 updated", p.pathOf("same"), g.url, "--upsert")
		p.copy(1, "change the identity column n from 1 to 2", p.pathOf("other"), g.url, "--upsert")

		g.expectRows("SELECT * FROM t ORDER BY id", "a,1,new b,7,new")
	})

	t.Run("prepared table", func(t *testing.T) {
		p, targets := newSQLPipeline(db, postgres)
		p, g := withOptions(db, p, "adopt: true"), targets[0]
		g.run(create + "; CREATE TABLE @child (id TEXT REFERENCES @t)")
		p.once()

		g.run("INSERT INTO @child VALUES ('1')") // the resync then merges its rows
		p.expectPrinted([]string{"pipeline", "resync", "shop", "public.t"}, 0, "public.t")
		p.once()
		db.exec("UPDATE t SET v = 'new'", "INSERT INTO t (id, v) VALUES ('a', 'new')")
		p.once()
		g.expectRows("SELECT count(*), max(n) FROM @t WHERE v = 'new'", "201,201")

		db.exec("UPDATE t SET n = DEFAULT WHERE id = 'a'")
		p.expectPrinted(append([]string{"sync", "--once"}, p.args...), 1, "would change the identity column n")
	})
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestWritesIntoMariaDBWaitForTheApplicationDespiteSnapshotIsolation(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabaseAt(t, mariaDB, startMySQLOfKind(t, mariaDB, "--innodb-snapshot-isolation=ON"), "shop")
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, v TEXT); INSERT INTO t VALUES (1, 'old'), (2, 'old')")
	p := newCopies(t, "files")
	p.writeFiles("t.csv", "id,v\n1,new\n2,new\n")
	application, err := db.Begin()
	must(t, err)
	defer application.Rollback()
	_, err = application.Exec("UPDATE t SET v = 'theirs' WHERE id = 1; DELETE FROM t WHERE id = 2")
	must(t, err)

	p.startCopy("", p.pathOf("t.csv"), db.url, "--upsert")
	testenv.Eventually(t, patience, "the copy waits for the row", func() bool {
		_, rows := query(t, db.DB, "SHOW GLOBAL STATUS WHERE variable_name = 'Innodb_row_lock_current_waits' AND value > 0")
		return len(rows) > 0
	})
	must(t, application.Commit())

	must(t, p.running.Wait())
	p.running = nil
	expectRows(t, db.DB, "SELECT * FROM t ORDER BY id", "1,new 2,new")
}

func TestAddedRowsGetReplacementsOnlyOnRequest(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newDatabase(t, postgres), newCopies(t, "files")
	db.exec("CREATE TABLE public.t (id INT PRIMARY KEY, name TEXT)")
	p.writeFiles("t.jsonl", `{"id": 1, "name": "a\u0000b"}`+"\n")

	p.copy(1, "NUL", p.pathOf("t.jsonl"), db.url, "--append")
	p.copy(0, "1 inserted", p.pathOf("t.jsonl"), db.url, "--append", "--allow-replaced")

	expectRows(t, db.DB, "SELECT name FROM public.t", "a\uFFFDb")
}
