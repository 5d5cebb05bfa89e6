package pipelines

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// wayBack is a running way back with the tables a and b, whose values add up to 200 after each transaction.
type wayBack struct {
	*pipeline
	old, moved *database
	prefix     string // of the tables in the new database
}

func startWayBack(t *testing.T, oldKind, newKind string) *wayBack {
	w := &wayBack{old: newDatabase(t, oldKind), moved: newDatabase(t, newKind)}
	for _, name := range []string{"a", "b"} {
		w.old.exec("CREATE TABLE "+name+" (id INT PRIMARY KEY, v INT, note VARCHAR(2))", "INSERT INTO "+name+" (id, v) VALUES (1, 100), (2, 0)")
	}
	w.pipeline, w.prefix = newRoundTrip(w.old, w.moved, "", "consistency: transactional"), w.moved.either("", w.old.namespace+".")
	w.once()
	w.cutOver(0, "shop-back", "--reverse", "--allow-missing")

	w.args = []string{"--pipeline", "shop-back"}
	w.start()
	return w
}

// change runs statements in the new database, in which @ precedes the names of tables.
func (w *wayBack) change(statements string) {
	w.t.Helper()
	w.t.Log(statements)
	w.moved.exec(strings.ReplaceAll(statements, "@", w.prefix))
}

// transfer commits a transaction that writes both tables, with a statement in between.
func (w *wayBack) transfer(between string) {
	w.t.Helper()
	w.change("BEGIN; UPDATE @a SET v = v - 30 WHERE id = 1; " + cmp.Or(between, "SELECT 1") + "; UPDATE @b SET v = v + 30 WHERE id = 1; COMMIT")
}

// await waits for a condition, and checks meanwhile that the old database shows only whole transactions.
func (w *wayBack) await(what string, holds func() bool) {
	w.t.Helper()
	testenv.Eventually(w.t, patience, what, func() bool {
		isDone := holds()
		if expectRows(w.t, w.old.DB, "SELECT (SELECT sum(v) FROM a) + (SELECT sum(v) FROM b)", "200"); w.t.Failed() {
			w.t.FailNow()
		}
		return isDone
	})
}

// awaitPause waits until all tables wait, for a cause that has some text.
func (w *wayBack) awaitPause(cause string) {
	w.t.Helper()
	w.await("the status says "+cause, func() bool {
		if !w.isListening() {
			return false
		}
		text, _ := w.command(w.t.Context(), "pipeline", "status", "shop-back", "-o", "json").Output()
		return strings.Contains(string(text), cause) && strings.Contains(string(text), "so that transactions stay whole")
	})
}

// isEqual reports whether the old tables have the values of the new ones. They may have further columns.
func (w *wayBack) isEqual() bool {
	for _, name := range []string{"a", "b"} {
		columns, want := query(w.t, w.moved.DB, "SELECT * FROM "+w.prefix+name+" ORDER BY id")
		_, got := query(w.t, w.old.DB, "SELECT * FROM "+name+" ORDER BY id")
		isSame := func(a, b row) bool { return !slices.ContainsFunc(columns, func(c string) bool { return a[c] != b[c] }) }
		if !slices.EqualFunc(got, want, isSame) {
			return false
		}
	}
	return true
}

func TestTheWayBackIntoMySQLKeepsTransactionsWholeThroughMigrations(t *testing.T) {
	tier.In(t, tier.Full)
	w := startWayBack(t, mySQL, postgres)

	w.change("ALTER TABLE @a ADD extra int")
	w.transfer("")
	w.awaitPause("it lacks the column extra")
	w.old.exec("ALTER TABLE a ADD extra int")
	w.await("the tables are equal", w.isEqual)

	// Table b refuses its part, so whatever the rename in table a commits stays visible.
	w.old.exec("ALTER TABLE b ADD CONSTRAINT small CHECK (v < 150)")
	w.transfer("ALTER TABLE @a RENAME extra TO more; UPDATE @a SET more = 1")
	w.awaitPause("does not fit")
	w.old.exec("ALTER TABLE b DROP CONSTRAINT small")
	w.await("the column is renamed", w.isEqual)

	w.old.exec("ALTER TABLE a ADD mine int", "UPDATE a SET mine = 7")
	w.change("ALTER TABLE @a ALTER more TYPE int USING 2")
	w.resync(w.prefix + "a")
	expectRows(t, w.old.DB, "SELECT mine FROM a", "7 7")
}

func TestTheWayBackKeepsTransactionsWholeThroughRandomMigrations(t *testing.T) {
	tier.In(t, tier.Chaos)
	for i, oldKind := range sources {
		for j, newKind := range sources {
			t.Run(newKind+"-into-"+oldKind, func(t *testing.T) {
				startWayBack(t, oldKind, newKind).runModel(rand.New(rand.NewPCG(testenv.Seed(t), uint64(i*len(sources)+j))))
			})
		}
	}
}

// migration is a change of table a in the new database.
type migration struct {
	clause string // of ALTER TABLE
	update string // follows it
	cause  string // for which the way back then waits, if it does
	remedy string // the clause for the old table
}

// runModel runs migrations in a random order, between or within transactions, with kills, and with a user who is early or late.
func (w *wayBack) runModel(random *rand.Rand) {
	const widenInMySQL, widenInPostgres = "MODIFY note VARCHAR(9)", "ALTER note TYPE VARCHAR(9)"
	chains := [][]migration{
		{{"ADD x INT", "x = 1", "lacks the column x", "ADD x INT"}, {clause: "RENAME COLUMN x TO y", update: "y = 2"}},
		{{"ADD n INT NOT NULL DEFAULT 5", "n = 6", "lacks the column n", "ADD n INT NOT NULL DEFAULT 5"}},
		{{"ADD s VARCHAR(9) DEFAULT 'it''s'", "", "lacks the column s", "ADD s VARCHAR(9)"}},
		{{w.moved.either(widenInMySQL, widenInPostgres), "note = 'longer'", "does not fit", w.old.either(widenInMySQL, widenInPostgres)}},
	}

	for len(chains) > 0 {
		i := random.IntN(len(chains))
		w.migrate(chains[i][0], random)
		if chains[i] = chains[i][1:]; len(chains[i]) == 0 {
			chains = slices.Delete(chains, i, i+1)
		}
	}

	// A PostgreSQL source that finds a dropped column beside a new one can't tell what the earlier changes meant.
	w.kill()
	w.transfer("")
	w.change("ALTER TABLE @a DROP COLUMN y, ADD z INT")
	w.old.exec("ALTER TABLE a ADD z INT")
	w.transfer("")
	if w.start(); w.moved.kind == postgres {
		w.awaitPause("it needs a resync")
		w.resync(w.prefix + "a")
	}
	w.await("the tables are equal", w.isEqual)

	// Only a resync gets past a rewrite, and the other table waits for that.
	w.change("ALTER TABLE @a " + w.moved.either("MODIFY n INT AS (id * 2) STORED", "ALTER n TYPE INT USING id * 2"))
	w.transfer("")
	w.awaitPause("it needs a resync")
	w.resync()
}

// resync resyncs some tables or all, while the new database is written.
func (w *wayBack) resync(tables ...string) {
	w.t.Helper()
	w.expect(0, append([]string{"pipeline", "resync", "shop-back"}, tables...))
	w.transfer("")
	w.await("the tables are resynced", w.isEqual)
}

func (w *wayBack) migrate(m migration, random *rand.Rand) {
	if isUserEarly := random.IntN(4) == 0; isUserEarly && m.remedy != "" {
		w.old.exec("ALTER TABLE a " + m.remedy)
		m.remedy = ""
	}

	alter, update := "ALTER TABLE @a "+m.clause, "UPDATE @a SET "+cmp.Or(m.update, "v = v")+" WHERE id = 1"
	if w.transfer(""); w.moved.kind == postgres && random.IntN(2) == 0 {
		w.transfer(alter + "; " + update)
	} else {
		w.change(alter)
		w.transfer(update)
	}

	if m.remedy != "" {
		w.awaitPause(m.cause)
	}
	if random.IntN(4) == 0 {
		w.kill()
		w.start()
	}
	if m.remedy != "" {
		w.old.exec("ALTER TABLE a " + m.remedy)
	}
	w.await("the tables are equal", w.isEqual)
}

func TestTheWayBackAdvisesNoGrantThatTheOldServerLacks(t *testing.T) {
	tier.In(t, tier.Oracle)
	old := newDatabaseAt(t, postgres, testenv.SharedPostgresVersion(t, 14).Port, newName())
	old.exec(strings.ReplaceAll(`CREATE ROLE NAME LOGIN REPLICATION PASSWORD 'secret'; ALTER DATABASE NAME OWNER TO NAME;
		SET LOCAL ROLE NAME; CREATE TABLE t (id int PRIMARY KEY, parent int REFERENCES t)`, "NAME", old.name))
	old.url = strings.Replace(old.url, "//postgres:", "//"+old.name+":", 1)
	p := newRoundTrip(old, newDatabase(t, postgres), "", "")
	p.once()

	p.expectWayBack(1, "Log in as a superuser")
}
