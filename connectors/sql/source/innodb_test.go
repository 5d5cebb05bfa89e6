package source

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/internal/wait"
)

// keepInnoDBTrxStale reads information_schema.innodb_trx so often that InnoDB does not renew it.
func (db *database) keepInnoDBTrxStale() {
	const query = "SELECT COUNT(*) FROM information_schema.innodb_trx"
	db.exec(query)

	ctx, done := db.t.Context(), make(chan struct{})
	go func() {
		defer close(done)
		for wait.Sleep(ctx, 10*time.Millisecond) {
			db.ExecContext(ctx, query)
		}
	}()
	db.t.Cleanup(func() { <-done })
}

func TestWritersAreFoundInTheStatusOfInnoDB(t *testing.T) {
	const (
		start = "LATEST DETECTED DEADLOCK\nTRANSACTION 5, ACTIVE 900 sec inserting\n3 lock struct(s)\n"
		list  = start + "LIST OF TRANSACTIONS FOR EACH SESSION:\n---TRANSACTION "
		end   = "\n--------\nFILE I/O\n--------\nEND OF INNODB MONITOR OUTPUT\n"
		none  = "\n0 lock struct(s), heap size 1128, 0 row lock(s)"
		some  = "10 lock struct(s), heap size 1128, 1 row lock(s)"
	)
	for _, c := range []struct{ status, want string }{
		{list + "4211, not started" + none + end, ""},
		{list + "(0x7f31), ACTIVE 70 sec" + none + "\nMariaDB thread id 3,\nSELECT '1 lock struct(s)'" + end, ""},
		{list + "(0x7f31), ACTIVE 4 sec\nmysql tables in use 1, locked 0" + none + end, ""},
		{list + "(0x7f31), ACTIVE 4 sec\nmysql tables in use 2, locked 2" + none + end, "0:5s"},
		{list + "7, ACTIVE 0 sec" + none + ", undo log entries 1\nMariaDB thread id 3," + end, "3:1s"},
		{list + "7, ACTIVE 2 sec inserting\nmysql tables in use 1, locked 1\nLOCK WAIT " + some +
			"\nMySQL thread id 4,\n---TRANSACTION 6, ACTIVE 9 sec\n" + some +
			"\nMySQL thread id 5," + end, "4:3s 5:10s"},
		{list + "7, ACTIVE (PREPARED) 59 sec recovered trx\n" + some + end, "0:1m0s"},
		{start + "... truncated...\n---TRANSACTION 7, ACTIVE 1 sec\n" + some + end, "incomplete"},
		{start + "FAIL TO OBTAIN LOCK MUTEX, SKIP LOCK INFO PRINTING" + end, "incomplete"},
		{list + "7, ACTIVE 1 sec\n" + some, "incomplete"},
	} {
		writers, err := parseInnoDBWriters(c.status)

		var got []string
		for _, w := range writers {
			got = append(got, fmt.Sprint(w.session, ":", w.maxAge))
		}
		if err != nil {
			got = append(got, "incomplete")
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%q: got %v, want %s", c.status, got, c.want)
		}
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestATransactionThatOnlyReadsIsNoWriter(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	onEach(t, oneMySQL([]sqldb.Dialect{sqldb.MySQL, sqldb.MariaDB}), func(t *testing.T, db *database) {
		db.createEvents()
		var reader, writer string
		db.begin("SELECT * FROM events").QueryRow("SELECT CONNECTION_ID()").Scan(&reader)
		db.begin("INSERT INTO events () VALUES ()").QueryRow("SELECT CONNECTION_ID()").Scan(&writer)

		isWriter := map[string]bool{}
		err := withSession(t.Context(), db.DB, db.config(), func(s *session) error {
			writers, err := listInnoDBWriters(t.Context(), s)
			for _, w := range writers {
				isWriter[w.session] = true
			}
			return err
		})

		if err != nil || isWriter[reader] || !isWriter[writer] {
			t.Errorf("%s reads and %s writes, but the writers are %v (%v)", reader, writer, isWriter, err)
		}
	})
}

// newLoneMariaDB returns a database on a server that has no transactions of other tests.
func newLoneMariaDB(t *testing.T, args ...string) *database {
	db, _ := startLoneMariaDB(t, args...)
	return db
}

func startLoneMariaDB(t *testing.T, args ...string) (*database, *testenv.MariaDB) {
	t.Parallel()
	server, err := testenv.StartMariaDB(args...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Stop)

	server.Exec(t, "CREATE DATABASE shop")
	return connect(t, "shop", fmt.Sprintf("jdbc:mariadb://127.0.0.1:%d/shop", server.Port), "root", ""), server
}

func TestGlobalVariablesCutNoResult(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newLoneMariaDB(t)
	db.createEvents()
	db.insert(1, 5, "2020-01-01 00:00:00")

	db.exec("SET GLOBAL sql_select_limit = 3, GLOBAL max_join_size = 1, GLOBAL sql_mode = 'EMPTY_STRING_IS_NULL'")

	db.start(nil, "mode=timestamp").expect(1, 2, 3, 4, 5)
}

func TestTheStatusStaysTheSameDuringALongTransaction(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newLoneMariaDB(t)
	db.createEvents()
	db.begin("INSERT INTO events () VALUES ()")
	r := db.start(nil, "mode=timestamp")
	r.expect()
	h := &r.task.horizon
	h.now, h.askedAt = h.now.Add(longWait), time.Time{}
	before := h.settled

	r.until("a new horizon", func() bool { return !h.askedAt.IsZero() })

	if !h.settled.Equal(before) {
		t.Errorf("the transaction began at %v, and then at %v", before, h.settled)
	}
}

func TestNoRowsAreReadWhileTheListOfTransactionsIsCut(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newLoneMariaDB(t, "--innodb-status-output-locks")
	db.createEvents()
	db.insert(1, 1, "2020-01-01 00:00:00")
	db.exec("CREATE TABLE locked (id int PRIMARY KEY) SELECT seq AS id FROM seq_1_to_4000")
	var ends []func() error
	for range 8 {
		ends = append(ends, db.begin("SELECT COUNT(*) FROM locked LOCK IN SHARE MODE").Rollback)
	}

	r := db.start(nil, "mode=timestamp", "query.masked=SELECT * FROM events")
	r.awaitStatus("does not list them all")
	r.expect()

	for _, end := range ends {
		end()
	}
	r.expect(1)
}

func TestAPreparedTransactionHoldsRowsBackAfterARestartOfTheServer(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, server := startLoneMariaDB(t)
	db.SetMaxIdleConns(0)
	db.createEvents()
	before := db.start(nil, "mode=timestamp+incrementing") // it starts before the transaction does
	before.expect()
	db.insert(1, 1, time.Now().UTC().Format(time.DateTime))
	before.expect(1)
	server.Exec(t, "XA START 'x'; INSERT INTO shop.events (id, changed) VALUES (2, UTC_TIMESTAMP(6)); "+
		"XA END 'x'; XA PREPARE 'x'")
	db.exec("INSERT INTO events () VALUES ()")
	during := db.start(before.committed, "mode=timestamp+incrementing")
	during.expect()
	wait.Sleep(t.Context(), 4*time.Second) // the restart makes the transaction look younger by this

	server.Stop()
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	byTime := db.start(before.committed, "mode=timestamp+incrementing")
	byID := db.start(before.committed, "mode=incrementing")
	byID.expect()
	wait.Sleep(t.Context(), 3*time.Second)
	for _, r := range []*run{during, byTime, byID} {
		r.expect()
	}
	before.expect(1)
	checkContains(t, byTime.waitsFor, "XA RECOVER")
	db.exec("XA COMMIT 'x'")

	for _, r := range []*run{during, byTime, byID} {
		r.expect(2, 3)
	}
	before.expect(1, 2, 3)
}

func TestRecoveredTransactionsThatComeAndGoHoldNoRowsForLong(t *testing.T) {
	start, h := time.Now(), &horizon{}
	for i := range 3 {
		now := start.Add(time.Duration(i) * time.Minute)
		previous := h
		h = &horizon{now: now, settled: now}
		h.holdAtWriters([]innoDBWriter{{id: fmt.Sprint(i), maxAge: time.Second, isRecovered: true}}, previous)
	}

	if want := start.Add(time.Minute - innoDBMargin); h.hasUnknownStart || !h.settled.Equal(want) {
		t.Errorf("the horizon is %+v, want it at %v", h, want)
	}
}
