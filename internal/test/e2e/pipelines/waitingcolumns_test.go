package pipelines

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

// newHidingShop returns a pipeline with one target t0 in SQLite, which has not run yet. rest has further keys of its file.
func newHidingShop(t *testing.T, kind, rest string, statements ...string) (*database, *pipeline) {
	db, p, file := newMaskedShop(t, kind, []string{sqlite})
	db.exec(statements...)
	p.useFile(db, strings.TrimSuffix(file, "tables:\n")+rest)
	return db, p
}

// expectColumns checks the names of the columns that a table has in each target.
func (p *pipeline) expectColumns(db *database, table, want string) {
	p.t.Helper()
	for _, g := range p.targets {
		if columns, _ := g.read(sourceTable{db.namespace, table, []column{{"id", "int", true}}}); strings.Join(columns, " ") != want {
			p.t.Errorf("table %s has the columns %s in %s, want %s", table, columns, g.kind, want)
		}
	}
}

func forEachSource(t *testing.T, test func(t *testing.T, kind string)) {
	for _, kind := range []string{postgres, mariaDB, sqlite} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			test(t, kind)
		})
	}
}

func TestANewColumnWaitsUntilItIsApprovedOrNamed(t *testing.T) {
	tier.In(t, tier.Full)
	forEachSource(t, func(t *testing.T, kind string) {
		db, p := newHidingShop(t, kind, "tables: [{match: users, mask: {phone: hash}}, {match: '*'}]",
			"CREATE TABLE users (id INT PRIMARY KEY, name TEXT, phone TEXT)", "INSERT INTO users VALUES (1, 'Ann', '+49 5550101')",
			"CREATE TABLE plain (id INT PRIMARY KEY)")
		p.once()
		copied := openTarget(t, p.targets[0])

		db.exec("ALTER TABLE users ADD e164 TEXT", "UPDATE users SET e164 = replace(phone, ' ', '')",
			"ALTER TABLE users ADD city TEXT", "ALTER TABLE users ADD is_vip BOOLEAN", "ALTER TABLE plain ADD note TEXT",
			"UPDATE users SET name = 'Anna', city = 'Oslo', is_vip = true")
		p.expectFailure("column e164 of table", "allow, mask or exclude", "penstock pipeline approve shop", "column city")
		p.expectColumns(db, "users", "id name phone is_vip")
		p.expectColumns(db, "plain", "id note")
		expectRows(t, copied, "SELECT name FROM users", "Anna")

		p.expectOf("resume shop users", 1, "column e164")
		p.expectOf("approve shop users name", 4, `No column "name" waits`)
		p.expectOf("approve shop users city", 1, "approved", "column e164")
		expectRows(t, copied, "SELECT city FROM users", "Oslo")

		p.editFile("{phone: hash}", "{phone: hash, e164: hash}")
		p.once()
		expectRows(t, copied, "SELECT length(e164), city FROM users", "64,Oslo")
		expectNowhere(t, filepath.Dir(p.targets[0].folder()), "5550101")
		p.expectVerified()
	})
}

func TestTheStatusOfARunningPipelineNamesAWaitingColumnAndAnApprovalComparesItsTable(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newHidingShop(t, mariaDB, "tables: [{match: users, exclude: [pin]}]",
		"CREATE TABLE users (id INT PRIMARY KEY, pin TEXT)", "INSERT INTO users VALUES (1, 'a'), (2, 'b')")
	p.start()
	p.awaitStreaming()

	db.exec("ALTER TABLE users ADD city TEXT", "UPDATE users SET city = 'Oslo' WHERE id = 2")
	p.awaitOutput("column city of table")
	p.expectOf("status --check", 1, "column city of table", "penstock pipeline approve")
	copied := openTarget(t, p.targets[0])
	p.targets[0].exec("CREATE TABLE writes (id INT); CREATE TRIGGER counts AFTER UPDATE ON users BEGIN INSERT INTO writes VALUES (new.id); END")

	p.expectOf("approve shop users city", 0, "approved")
	p.expectOf("wait shop", 0, "")

	p.expectOf("status --check", 0, "")
	expectRows(t, copied, "SELECT id, city FROM users ORDER BY id", "1,NULL 2,Oslo")
	expectRows(t, copied, "SELECT count(*) FROM writes WHERE id = 1", "0")
}

func TestARuleCanTurnTheWaitOff(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newHidingShop(t, postgres, "tables: [{match: a, exclude: [pin], new_columns: allow}, {match: b, exclude: [pin], allow: [city]}]",
		"CREATE TABLE a (id INT PRIMARY KEY, pin TEXT)", "CREATE TABLE b (id INT PRIMARY KEY, pin TEXT)")
	p.once()

	db.exec("ALTER TABLE a ADD city TEXT", "ALTER TABLE b ADD city TEXT")
	p.once()

	p.expectColumns(db, "a", "id city")
	p.expectColumns(db, "b", "id city")
}

func TestGeneratedColumnsAndNamesakesWaitFromTheFirstRun(t *testing.T) {
	tier.In(t, tier.Full)
	forEachSource(t, func(t *testing.T, kind string) {
		const rules = `tables:
  - {match: users, mask: {email: hash, ssn: hash}, extract: {ssn: {from: doc, path: ssn, type: text}}}
  - {match: "*"}`
		db, p := newHidingShop(t, kind, rules,
			`CREATE TABLE users (id INT PRIMARY KEY, email VARCHAR(80), doc TEXT, twice INT GENERATED ALWAYS AS (id * 2) STORED,
				lowered VARCHAR(80) GENERATED ALWAYS AS (lower(email)) STORED)`,
			`INSERT INTO users (id, email, doc) VALUES (1, 'secret@example.com', '{"ssn": "secret-1"}')`,
			"CREATE TABLE orders (id INT PRIMARY KEY, email VARCHAR(80), total INT)", "INSERT INTO orders VALUES (1, 'secret@example.com', 5)",
			"CREATE TABLE logins (email VARCHAR(80) PRIMARY KEY)", "INSERT INTO logins VALUES ('secret@example.com')")
		p.expectPrinted(slices.Concat([]string{"plan"}, p.args), 1, "Columns that wait", "users.lowered: it is generated from the hidden column email",
			"users.doc: it has the clear values of the hidden field ssn", "orders.email", "since it is in the key")

		p.expectFailure("column lowered", "column doc", "column email of table "+db.namespace+".orders", "since it is in the key")
		p.expectColumns(db, "users", "id email twice ssn")
		p.expectColumns(db, "orders", "id total")
		expectNowhere(t, filepath.Dir(p.targets[0].folder()), "secret")

		p.editFile("tables:\n  - {match: users,", "mask: {email: hash}\ntables:\n  - {match: users, exclude: [doc], allow: [lowered],")
		p.once()
		copied := openTarget(t, p.targets[0])
		expectRows(t, copied, "SELECT lowered, total FROM users JOIN orders USING (email) JOIN logins USING (email)", "secret@example.com,5")
		p.expectVerified()
	})
}

func TestAColumnThatBeginsToWaitStaysInItsTargetsAndGetsNoFurtherValues(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newHidingShop(t, mariaDB, "tables: [{match: users}, {match: '*'}]",
		"CREATE TABLE users (id INT PRIMARY KEY, email TEXT)",
		"CREATE TABLE orders (id INT PRIMARY KEY, email VARCHAR(9) NOT NULL)", "INSERT INTO orders VALUES (1, 'old')",
		"CREATE TABLE visits (n INT, email TEXT)", "INSERT INTO visits VALUES (1, 'old'), (2, 'old')")
	p.once()
	copied := openTarget(t, p.targets[0])

	p.editFile("{match: users}", "{match: users, mask: {email: hash}}")
	db.exec("INSERT INTO orders VALUES (2, 'new')", "DELETE FROM visits WHERE n = 1")
	p.expectFailure("column email of table " + db.namespace + ".orders")
	expectRows(t, copied, "SELECT email FROM orders ORDER BY id", "old NULL")
	expectRows(t, copied, "SELECT n FROM visits", "2")

	p.expectOf("verify shop orders --repair", 0, "it waits for an approval")
	expectRows(t, copied, "SELECT email FROM orders ORDER BY id", "old NULL")

	p.expectOf("approve shop * email", 0, "approved")
	expectRows(t, copied, "SELECT email FROM orders ORDER BY id", "old new")

	t.Log("A new pipeline has no approvals, and keeps the column when it adopts the table.")
	p.loseDataDirectory()
	p.expectPrinted(append(p.onceArgs(), "--adopt"), 1, "column email of table")
	p.expectColumns(db, "orders", "id email")
	p.expectOf("approve shop * email", 0, "approved")
	p.expectColumns(db, "orders", "id email")
	expectRows(t, copied, "SELECT email FROM orders ORDER BY id", "old new")
}

func TestANewColumnOfAnEmbeddedTableWaits(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newHidingShop(t, mariaDB, "mask: {email: hash}\ndocuments: {docs: {root: orders, embed: {user: {table: users}}}}",
		"CREATE TABLE users (id INT PRIMARY KEY, email TEXT)", "INSERT INTO users VALUES (1, 'secret')",
		"CREATE TABLE orders (id INT PRIMARY KEY, user_id INT, FOREIGN KEY (user_id) REFERENCES users (id))", "INSERT INTO orders VALUES (1, 1)")
	p.once()

	db.exec("ALTER TABLE users ADD login TEXT", "UPDATE users SET login = email", "ALTER TABLE users ADD city TEXT DEFAULT 'Oslo'")
	p.expectFailure("column login of table " + db.namespace + ".docs")
	p.expectOf("approve shop docs city", 1, "column login")

	expectRows(t, openTarget(t, p.targets[0]), "SELECT user ->> 'city' FROM docs", "Oslo")
	expectNowhere(t, filepath.Dir(p.targets[0].folder()), "secret")
}

func TestACopyRefusesAColumnThatWouldWait(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newHidingShop(t, postgres, "tables: [{match: users, mask: {email: hash}}]",
		"CREATE TABLE users (id INT PRIMARY KEY, email TEXT, lowered TEXT GENERATED ALWAYS AS (lower(email)) STORED)",
		"INSERT INTO users VALUES (1, 'secret')")

	p.copy(1, ".users may have hidden values: lowered")
	p.editFile("mask:", "exclude: [lowered], mask:")
	p.copy(0, "")

	p.expectColumns(db, "users", "id email")
}

func TestWaitingChangesLoseAColumnThatWasRenamedAndThenHidden(t *testing.T) {
	tier.In(t, tier.Full)
	db, p, file := newMaskedShop(t, mariaDB, []string{sqlite + ", mode: history, past_values: keep"})
	db.exec("CREATE TABLE a (id INT PRIMARY KEY, email TEXT)", "CREATE TABLE b (id INT PRIMARY KEY, pin TEXT)",
		"CREATE TABLE c (id INT PRIMARY KEY, ssn TEXT)")
	p.useFile(db, file+"  - {match: c, exclude: [ssn], add: {hint: row.ssn}}\n  - {match: '*'}\n")
	p.once()

	const refusal = "CREATE TRIGGER refuses_%s BEFORE INSERT ON %[1]s BEGIN SELECT raise(ABORT, 'not now'); END;"
	p.targets[0].exec(fmt.Sprintf(refusal, "a") + fmt.Sprintf(refusal, "b") + fmt.Sprintf(refusal, "c"))
	db.exec("INSERT INTO a VALUES (1, 'secret1')", "INSERT INTO b VALUES (1, 'secret2')", "INSERT INTO c VALUES (1, 'secret3')",
		"ALTER TABLE a RENAME COLUMN email TO contact", "RENAME TABLE b TO b2")
	p.expectFailure("not now")

	p.targets[0].exec("DROP TRIGGER refuses_a; DROP TRIGGER refuses_b; DROP TRIGGER refuses_c")
	p.editFile("add: {hint: row.ssn}}", "add: {hint: '\"none\"'}}\n  - {match: a, exclude: [contact]}\n  - {match: b2, exclude: [pin]}")
	p.once()

	expectRows(t, openTarget(t, p.targets[0]), "SELECT count(*) FROM a WHERE _op = 'c'", "1")
	expectNowhere(t, filepath.Dir(p.targets[0].folder()), "secret")
}

func TestWaitingChangesLoseAColumnThatWasRenamedWhileTheSourceDidNotRun(t *testing.T) {
	tier.In(t, tier.Full)
	forEachSource(t, func(t *testing.T, kind string) {
		db, p, file := newMaskedShop(t, kind, []string{sqlite + ", mode: history, past_values: keep"})
		db.exec("CREATE TABLE a (id INT PRIMARY KEY, email TEXT, city TEXT)", "CREATE TABLE b (id INT PRIMARY KEY, pin TEXT)",
			"CREATE TABLE c (id INT PRIMARY KEY, ssn TEXT)", "CREATE TABLE d (id INT PRIMARY KEY, iban TEXT)")
		p.useFile(db, file+"  - {match: '*'}\n")
		p.once()

		const refusal = "CREATE TRIGGER refuses_%s BEFORE INSERT ON %[1]s BEGIN SELECT raise(ABORT, 'not now'); END;"
		for _, table := range []string{"a", "b", "c", "d"} {
			p.targets[0].exec(fmt.Sprintf(refusal, table))
		}
		db.exec("INSERT INTO a VALUES (1, 'secret1', 'Oslo')", "INSERT INTO b VALUES (1, 'secret2')",
			"INSERT INTO c VALUES (1, 'secret3')", "INSERT INTO d VALUES (1, 'secret4')")
		p.expectFailure("not now")
		db.exec("DELETE FROM c")
		for _, rename := range []string{"ALTER TABLE c RENAME TO c2", "ALTER TABLE c2 RENAME TO c3"} {
			db.exec(rename)
			p.expectFailure("not now")
		}

		db.exec("ALTER TABLE a RENAME COLUMN email TO contact", "ALTER TABLE b RENAME TO b2",
			"ALTER TABLE d RENAME COLUMN iban TO account", "ALTER TABLE d RENAME TO d2")
		p.targets[0].exec("DROP TRIGGER refuses_a; DROP TRIGGER refuses_b; DROP TRIGGER refuses_c; DROP TRIGGER refuses_d")
		p.editFile("{match: '*'}", "{match: a, exclude: [contact]}\n  - {match: b2, exclude: [pin]}\n"+
			"  - {match: c3, exclude: [ssn]}\n  - {match: d2, exclude: [account]}\n  - {match: '*'}")
		p.mayHaveGaps = true // the source pauses a until it has read the rename
		p.once()

		expectRows(t, openTarget(t, p.targets[0]), "SELECT city FROM a WHERE _op = 'c'", "Oslo")
		expectNowhere(t, filepath.Dir(p.targets[0].folder()), "secret")
	})
}

func TestAnApprovedColumnStaysInItsTargetsWhenAnEarlierStateIsRestored(t *testing.T) {
	tier.In(t, tier.Full)
	for _, kind := range []string{postgres, mariaDB} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			db, p, file := newMaskedShop(t, kind, []string{sqlite, postgres, sqlite + ", mode: history"})
			db.exec("CREATE TABLE users (id INT PRIMARY KEY, phone TEXT)", "INSERT INTO users VALUES (1, 'secret')")
			p.useFile(db, file+"  - {match: users, mask: {phone: hash}}\n")
			p.once()
			p.copyFolder("state", "unknown")
			db.exec("ALTER TABLE users ADD city TEXT", "UPDATE users SET city = 'Oslo'")
			p.expectFailure("column city")
			p.copyFolder("state", "waiting")
			p.expectOf("approve shop users city", 0, "approved")

			for _, backup := range []string{"waiting", "unknown"} {
				p.copyFolder(backup, "state")
				db.exec("UPDATE users SET phone = '" + backup + "'")
				p.expectFailure("column city")

				for _, g := range p.targets {
					if columns, _ := usersIn(db, g); !slices.Contains(columns, "city") {
						t.Errorf("after the restore of %s, %s has the columns %s", backup, g.kind, columns)
					}
				}
				expectRows(t, openTarget(t, p.targets[2]), "SELECT max(city) FROM users", "Oslo")
			}

			p.run("pipeline", "approve", "shop", "users", "city")
			expectRows(t, openTarget(t, p.targets[0]), "SELECT city FROM users", "Oslo")
		})
	}
}

func TestAnAdoptionSendsNothingThatTheFormerPipelineHasWithheld(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newHidingShop(t, mariaDB, "mask: {phone: hash}\ntables: [{match: users}, {match: staff}]",
		"CREATE TABLE users (id INT PRIMARY KEY, phone TEXT)", "INSERT INTO users VALUES (1, 'secret1')",
		"CREATE TABLE staff (id INT PRIMARY KEY, phone TEXT)", "INSERT INTO staff VALUES (1, 'secret2')")
	p.once()
	db.exec("ALTER TABLE users ADD e164 TEXT, ADD city TEXT", "UPDATE users SET e164 = phone, city = 'Oslo'",
		"ALTER TABLE staff RENAME COLUMN phone TO tel")
	p.expectFailure("column e164")

	p.loseDataDirectory()
	p.args = append(p.args, "--adopt")
	p.expectFailure("may have hidden values: e164, city", "may have hidden values: tel")
	p.editFile("[{match: users}, {match: staff}]", "[{match: users, exclude: [e164], allow: [city]}, {match: staff, mask: {tel: hash}}]")
	p.once()

	expectRows(t, openTarget(t, p.targets[0]), "SELECT city, length(tel) FROM users, staff", "Oslo,64")
	expectNowhere(t, filepath.Dir(p.targets[0].folder()), "secret")
}
