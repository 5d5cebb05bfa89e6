package pipelines

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// bankPrefix begins the names of the tables between which money moves. The model's random statements leave them alone.
const bankPrefix = "bank_"

// createBank creates two tables of accounts, and a ledger without a key. Each transfer keeps the sum of the balances at 0, and adds
// its amount to the ledger.
func createBank(db *database) {
	for _, name := range []string{"bank_checking", "bank_savings"} {
		db.exec("CREATE TABLE "+name+" (id INT PRIMARY KEY, balance BIGINT NOT NULL)",
			"INSERT INTO "+name+" SELECT seq, 0 FROM "+db.series(50))
	}
	db.exec("CREATE TABLE bank_ledger (amount BIGINT NOT NULL)" + db.either("", "; ALTER TABLE bank_ledger REPLICA IDENTITY FULL"))
}

// bankImbalance is 0 in every state of the source.
const bankImbalance = `SELECT (abs((SELECT sum(balance) FROM bank_checking) + (SELECT sum(balance) FROM bank_savings)) +
	abs((SELECT sum(balance) FROM bank_savings) - (SELECT coalesce(sum(amount), 0) FROM bank_ledger)))`

func transfer(db *database, random *rand.Rand) error {
	tx, err := db.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback()

	amount := 1 + random.IntN(100)
	for _, statement := range []string{
		fmt.Sprintf("UPDATE bank_checking SET balance = balance - %d WHERE id = %d", amount, 1+random.IntN(50)),
		fmt.Sprintf("INSERT INTO bank_ledger VALUES (%d)", amount),
		fmt.Sprintf("UPDATE bank_savings SET balance = balance + %d WHERE id = %d", amount, 1+random.IntN(50)),
	} {
		if _, err := tx.Exec(statement); err != nil {
			return err
		}
	}
	return tx.Commit()
}

// unlessResynced makes bankImbalance 0 while a table is resynced. In MySQL a kill during an ALTER TABLE leads to that.
const unlessResynced = ` * (SELECT count(*) = 0 FROM _penstock_tables
	WHERE name LIKE 'bank%' AND (state LIKE '%"needs_load":true%' OR state LIKE '%"joining":true%'))`

// watchBank moves money in a source, and checks the copy after each transfer, until stop is called.
func watchBank(db *database, copied *sql.DB, imbalanceQuery string, seed uint64) (stop func()) {
	t := db.t
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	polls := 0

	running.Go(func() {
		random := rand.New(rand.NewPCG(seed, 7))
		for ; ctx.Err() == nil; time.Sleep(2 * time.Millisecond) {
			_ = transfer(db, random) // it may lose a deadlock with an ALTER TABLE

			var imbalance float64
			if err := copied.QueryRow(imbalanceQuery).Scan(&imbalance); err != nil {
				continue // MySQL refuses a query during which a table is altered
			}
			if polls++; imbalance != 0 {
				t.Errorf("query %d on the copy has seen a part of a transaction: the balances are off by %v", polls, imbalance)
				return
			}
		}
	})

	stop = sync.OnceFunc(func() {
		cancel()
		if running.Wait(); polls == 0 {
			t.Error("no query on the copy has succeeded")
		}
	})
	t.Cleanup(stop)
	return stop
}

// newConnectedTarget returns a target in a SQL database, and a connection to that.
func newConnectedTarget(t *testing.T, kind string) (*target, *sql.DB) {
	if kind == sqlite {
		g := newTarget(t, sqlite)
		return g, openTarget(t, g)
	}
	db := newDatabase(t, kind)
	return targetIn(db), db.DB
}

func TestTransactionsStayWholeUnderKillsAndSchemaChanges(t *testing.T) {
	tier.In(t, tier.Full)
	seed := testenv.Seed(t)
	t.Run("postgres to postgres", func(t *testing.T) { runBankModel(t, seed, postgres, postgres) })
	t.Run("mariadb to sqlite", func(t *testing.T) { runBankModel(t, seed+1, mariaDB, sqlite) })
}

func TestTransactionsStayWholeBetweenAllDatabases(t *testing.T) {
	tier.In(t, tier.Chaos)
	targets := []string{postgres, mariaDB, sqlite, mySQL}
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		from, to := sources[seed%3], targets[seed%4]
		t.Run(fmt.Sprint(seed, "-", from, "-", to), func(t *testing.T) { runBankModel(t, seed, from, to) })
	}
}

func runBankModel(t *testing.T, seed uint64, from, to string) {
	const steps = 30
	db := newDatabase(t, from)
	g, copied := newConnectedTarget(t, to)
	m, p := newModel(t, seed, db), newPipelineOf(t, db.url, db.either(mySQL, postgres), g)
	p.args = append(p.args, "--consistency", "transactional")
	createBank(db)
	for i := range 3 {
		m.createTable(i)
	}
	p.once()
	if to == postgres { // the tables are in a schema with the name of their source's
		copied.SetMaxOpenConns(1)
		_, err := copied.Exec("SET search_path = " + db.namespace)
		must(t, err)
	}

	imbalance := bankImbalance
	if to == mySQL || to == mariaDB {
		imbalance += unlessResynced
	}

	p.start()
	stop := watchBank(db, copied, imbalance, seed)
	for step := range steps {
		if m.step(); step%5 == 0 {
			m.try("ALTER TABLE %s ADD %s INT %s", pick(m, "bank_checking", "bank_savings"), m.name("c"), pick(m, "", "DEFAULT 7"))
		}
		time.Sleep(time.Duration(m.IntN(200)) * time.Millisecond)
		m.mayKill(p, steps/2)
	}
	p.kill()
	p.start()
	testenv.Eventually(t, patience, "the copy follows the transfers after the last kill", ledgerCatchesUp(db, copied))
	stop()

	p.once()
	expectEqual(db, g)
}

// ledgerCatchesUp returns a function that reports whether a copy has all transfers that its source has now.
func ledgerCatchesUp(db *database, copied *sql.DB) func() bool {
	var want int
	must(db.t, db.QueryRow("SELECT count(*) FROM bank_ledger").Scan(&want))
	return func() bool {
		var got int
		return copied.QueryRow("SELECT count(*) FROM bank_ledger").Scan(&got) == nil && got >= want
	}
}

func startBankServer(t *testing.T, variables ...string) (s *server, db, copied *database) {
	db, copied = newDatabase(t, postgres), newDatabase(t, postgres)
	createBank(db)
	db.exec("CREATE TABLE bank_letters (id INT PRIMARY KEY, content TEXT)")

	s = startServer(db, variables...)
	s.file.Targets["copy"] = api.PipelineTarget{URL: copied.url, Consistency: "transactional"}
	s.apply()
	s.await("all tables stream", func(status api.PipelineStatus) bool { return status.Counts[api.TableStreaming] == 4 })
	return s, db, copied
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestATransactionMayBeLargerThanTheBacklogLimit(t *testing.T) {
	tier.In(t, tier.Full)
	s, db, copied := startBankServer(t, fmt.Sprint("PENSTOCK_PIPELINE_BACKLOG_MAX_BYTES=", 4<<20))
	stop := watchBank(db, copied.DB, bankImbalance, 1)

	// The letters take about 50 MB, which is more than the sink keeps in memory.
	const letters = 50_000
	db.exec(fmt.Sprintf(`BEGIN; INSERT INTO bank_ledger VALUES (1000);
		INSERT INTO bank_letters SELECT n, repeat(md5(n::text), 32) FROM generate_series(1, %d) n;
		UPDATE bank_checking SET balance = balance - 1000 WHERE id = 1; UPDATE bank_savings SET balance = balance + 1000 WHERE id = 1;
		COMMIT`, letters))

	s.await("the copy has the letters", func(api.PipelineStatus) bool {
		var count int
		must(t, copied.QueryRow("SELECT count(*) FROM bank_letters").Scan(&count))
		if count != 0 && count != letters {
			t.Fatalf("the copy has %d of the %d rows of a transaction", count, letters)
		}
		return count == letters
	})
	stop()
}

func TestAFailedTableHoldsTheOthersBackUntilItIsFixedOrResynced(t *testing.T) {
	tier.In(t, tier.Full)
	s, db, copied := startBankServer(t)
	random := rand.New(rand.NewPCG(1, 1))
	isHeldBack := func(status api.PipelineStatus) bool {
		states := map[string]api.TableState{}
		for _, table := range status.Tables {
			states[table.Name] = table.Targets["copy"]
		}
		other := states["public.bank_savings"]
		return states["public.bank_letters"].State == api.TableFailed &&
			other.State == api.TablePaused && strings.Contains(other.Cause, "waits for table public.bank_letters")
	}
	isStreaming := func(status api.PipelineStatus) bool { return status.Counts[api.TableStreaming] == 4 }

	copied.exec("ALTER TABLE bank_letters ADD CONSTRAINT polite CHECK (content <> 'rude')")
	db.exec("BEGIN; INSERT INTO bank_ledger VALUES (0); INSERT INTO bank_letters VALUES (1, 'rude'); COMMIT")
	must(t, transfer(db, random))
	s.await("the letters hold the accounts back", isHeldBack)
	expectRows(t, copied.DB, "SELECT count(*) FROM bank_ledger", "0")

	copied.exec("ALTER TABLE bank_letters DROP CONSTRAINT polite")
	s.await("all tables stream again", isStreaming)
	testenv.Eventually(t, patience, "the copy has the transfer", ledgerCatchesUp(db, copied.DB))
	expectRows(t, copied.DB, "SELECT count(*) FROM bank_ledger", "2")

	// The refused change stays in the stream when the row is corrected, so only a resync gets past it.
	copied.exec("ALTER TABLE bank_letters ADD CONSTRAINT polite CHECK (content <> 'ruder')")
	db.exec("INSERT INTO bank_letters VALUES (2, 'ruder')")
	s.await("the letters hold the accounts back again", isHeldBack)
	db.exec("UPDATE bank_letters SET content = 'sorry' WHERE id = 2")
	must(t, transfer(db, random))
	_, err := s.Client().ResyncPipeline(t.Context(), s.file.Name, api.PipelineRequest{Tables: []string{"bank_letters"}})
	must(t, err)

	s.awaitIDs(copied.DB, "bank_letters", 2, 1+2)
	s.await("all tables stream after the resync", isStreaming)
	testenv.Eventually(t, patience, "the copy has all transfers", ledgerCatchesUp(db, copied.DB))
	expectEqual(db, targetIn(copied))
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestTheIndexesOfALoadedTableHoldNoOtherBack(t *testing.T) {
	tier.In(t, tier.Full)
	db, copied := newDatabase(t, postgres), newDatabase(t, postgres)
	const function = "CREATE FUNCTION gate(n INT) RETURNS INT IMMUTABLE LANGUAGE plpgsql AS 'BEGIN %s RETURN n; END'"
	db.exec(fmt.Sprintf(function, ""), "CREATE TABLE small (id INT PRIMARY KEY)", "CREATE TABLE large (id INT PRIMARY KEY)",
		"CREATE INDEX slow ON large (gate(id))", "INSERT INTO large VALUES (1)")

	// In the copy, the index can't be finished while the test has a lock.
	copied.exec(fmt.Sprintf(function, "PERFORM pg_advisory_xact_lock_shared(1);"))
	lock, err := copied.Begin()
	must(t, err)
	_, err = lock.Exec("SELECT pg_advisory_xact_lock(1)")
	must(t, err)

	s := startServer(db)
	s.file.Targets["copy"] = api.PipelineTarget{URL: copied.url, Schema: "full", Consistency: "transactional"}
	s.apply()
	testenv.Eventually(t, patience, "the index is being built", func() bool {
		var waiting int
		must(t, copied.QueryRow(`SELECT count(*) FROM pg_stat_activity
			WHERE datname = current_database() AND wait_event = 'advisory' AND query LIKE '%slow%'`).Scan(&waiting))
		return waiting > 0
	})

	db.exec("BEGIN; INSERT INTO small VALUES (1); INSERT INTO large VALUES (2); COMMIT")
	s.awaitIDs(copied.DB, "small", 1, 1)

	must(t, lock.Rollback())
	s.await("both tables stream", func(status api.PipelineStatus) bool { return status.Counts[api.TableStreaming] == 2 })
	expectEqual(db, targetIn(copied))
}

func TestTargetsWithoutTransactionsRefuseTheKey(t *testing.T) {
	tier.In(t, tier.Full)
	p := newPipeline(newDatabase(t, postgres), parquet)
	p.args = append(p.args, "--consistency", "transactional")

	code, printed := p.tryOnce()

	if want := "consistency: transactional is not supported by a target with parquet://"; code != 1 || !strings.Contains(printed, want) {
		t.Errorf("sync has exited with %d, and should have said %q", code, want)
	}
}
