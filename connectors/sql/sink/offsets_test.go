package sink

import (
	"bytes"
	"io"
	"net"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

const exactlyOnce = "auto.create=true delivery.guarantee=exactly_once "

var servers = []sqldb.Dialect{sqldb.PostgreSQL, sqldb.MySQL, sqldb.MariaDB}

//tier:long It runs a hand-written connector with real servers.
func TestRecordsAreKnownByTheirOffsetAndHistory(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		db.start(exactlyOnce).write(row(1, "a"), row(2, "b"))

		again := db.start(exactlyOnce)
		again.write(row(1, "a"), row(2, "b"), row(3, "c"))
		expectText(t, again.activity, "left out 2 records")

		restored := db.start(exactlyOnce) // from a backup with the first two records
		restored.write(row(1, "a"), row(2, "b"))
		restored.history = "first/1000001"
		restored.write(row(4, "d"))
		db.start(exactlyOnce).write(row(1, "a"), row(2, "b"))

		recreated := db.start(exactlyOnce)
		recreated.history = "second"
		recreated.write(row(5, "e"))

		db.start(exactlyOnce + "name=Test").write(row(6, "f"))

		db.Expect(allRows, "1,a 2,b 3,c 4,d 5,e 6,f")
	})
}

func TestNewRecordsBelowTheStoredOffsetStopTheTaskUntilItsRemedyIsRun(t *testing.T) {
	at := func(r record, millis int64) record {
		r.millis = millis
		return r
	}
	for name, c := range map[string]struct {
		history string // in place of what the sink has stored
		fresh   int64
	}{
		"made before the task starts": {"history", 3001},
		"row of an earlier release":   {"'first'", time.Now().Add(time.Hour).UnixMilli()},
	} {
		t.Run(name, func(t *testing.T) {
			db := newDatabase(t, sqldb.SQLite)
			kept, lost, fresh := at(row(1, "a"), 3000), at(row(2, "b"), 2000), at(row(3, "c"), c.fresh)
			db.start(exactlyOnce).write(kept, lost)
			db.MustExec("UPDATE penstock_offsets SET history = " + c.history)
			db.start(exactlyOnce).write(kept, lost)

			err := db.start(exactlyOnce).try(kept, fresh) // Kafka is back at a backup with the first record

			expectKind(t, err, connectapi.Data, "restored from a backup")
			db.MustExec(regexp.MustCompile(`UPDATE .* = [0-9]+`).FindString(err.Error()))
			db.start(exactlyOnce).write(kept, fresh)
			db.Expect(allRows, "1,a 2,b 3,c")
		})
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestTaskWithASuccessorIsFenced(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		zombie := db.start(exactlyOnce)
		zombie.write(row(1, "a"))
		successor := db.start(exactlyOnce)

		expectKind(t, zombie.try(row(2, "b")), connectapi.System, "another task has taken over partition 0 of topic t")
		successor.write(row(1, "a"), row(2, "b"))

		db.Expect(allRows, "1,a 2,b")
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestDatabaseThatLosesTransactionsEndsTheTask(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		r := db.start(exactlyOnce)
		r.write(row(1, "a"), row(2, "b"))
		db.MustExec("DELETE FROM t WHERE id = 2", "UPDATE penstock_offsets SET next_offset = 1")

		expectKind(t, r.try(row(3, "c")), connectapi.Data, "lost the records from offset 1 to 1")
		db.start(exactlyOnce).write(row(1, "a"), row(2, "b"), row(3, "c"))

		db.Expect(allRows, "1,a 2,b 3,c")
	})
}

//tier:long It runs a hand-written connector with real servers.
func TestTaskThatStartsWritesWhatTheDatabaseHasLost(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		topic := numbered(0, 5)
		db.start(exactlyOnce).write(topic[:4]...)
		db.MustExec("DELETE FROM t WHERE id >= 2", "UPDATE penstock_offsets SET next_offset = 2")

		r := db.start(exactlyOnce)
		r.assign(4)
		r.write(topic[r.next:]...)

		db.Expect("SELECT id FROM t ORDER BY id", "0 1 2 3 4")
		expectText(t, r.activity, "went back for 2 records")
	})
}

func TestBackupFromBeforeTheTopicWasCreatedAgainIsNoticed(t *testing.T) {
	db := newDatabase(t, sqldb.SQLite)
	db.start(exactlyOnce).write(numbered(0, 5)...)
	r := db.start(exactlyOnce)
	r.history = "second"
	r.write(row(10, "a"))

	db.MustExec("DELETE FROM t WHERE id = 10", "UPDATE penstock_offsets SET next_offset = 5, history = 'first', epoch = 1")

	expectKind(t, r.try(row(11, "b")), connectapi.Data, "back at a time before topic t was created again")
	restarted := db.start(exactlyOnce)
	restarted.history = "second"
	restarted.assign(1)
	restarted.write(row(11, "b"))
	expectText(t, restarted.activity, "lacks its records below offset 1")
}

//tier:long It runs a hand-written connector with real servers.
func TestTablesThatHaveVanishedAreNoticed(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		const warning = "table t did not exist and was created"
		running := db.start(keepsCopy)
		running.write(row(1, "a"))
		if running.activity != "" {
			t.Errorf("the first table gives the activity %q", running.activity)
		}

		db.MustExec("DROP TABLE t")
		running.write(row(2, "b"))
		expectText(t, running.activity, warning)

		db.MustExec("DROP TABLE t")
		restarted := db.start(exactlyOnce)
		restarted.assign(2)
		restarted.write(row(3, "c"))
		expectText(t, restarted.activity, warning)

		db.MustExec("DROP TABLE penstock_offsets")
		expectKind(t, restarted.try(row(4, "d")), connectapi.Data, "with the offsets is gone")
	})
}

func TestVanishedTablesThatRecordsChooseAreNoticedAfterARestart(t *testing.T) {
	db := newDatabase(t, sqldb.SQLite)
	const keys = keepsCopy + "table.name.format=${topic}_${source.table}"
	event, routed := inEnvelope("c", row(1, "a")), inEnvelope("c", row(2, "b"))
	routed.topic, routed.origin = "routed", "t"
	first := db.start(keys)
	first.write(event)

	db.MustExec("DROP TABLE t_fruit")
	restarted := db.start(keys)
	restarted.assign(1)
	restarted.write(event, routed)
	db.MustExec("DROP TABLE routed_fruit")
	withRouter := db.start(keepsCopy + "table.name.format=${topic}_fruit")
	withRouter.assign(3)
	withRouter.write(routed)

	expectText(t, restarted.activity, "table t_fruit did not exist", "If earlier records went to this table")
	expectText(t, withRouter.activity, "table routed_fruit did not exist", "had read topic t before")
	if first.activity != "" || strings.Contains(restarted.activity, "routed_fruit") {
		t.Errorf("new tables give the activities %q and %q", first.activity, restarted.activity)
	}
}

func TestCommittedOffsetThatIsAheadForAnotherReason(t *testing.T) {
	topic := numbered(0, 5)
	for name, c := range map[string]struct {
		act            func(db *database, r *run)
		want, activity string
	}{
		"a transform has dropped records": {
			act: func(_ *database, r *run) {
				r.assign(4)
				r.next = 4
			},
			want: "0 1 4",
		},
		"the user skips records": {
			act: func(db *database, r *run) {
				db.MustExec("DELETE FROM penstock_offsets")
				r.assign(4)
				r.assign(4) // now it has a row without an offset
			},
			want: "0 1 4",
		},
		"the topic is another one": {
			act: func(_ *database, r *run) {
				r.history = "second"
				r.assign(4)
			},
			want:     "0 1 4",
			activity: "lacks its records below offset 4",
		},
	} {
		t.Run(name, func(t *testing.T) {
			db := newDatabase(t, sqldb.SQLite)
			db.start(exactlyOnce).write(topic[:2]...)
			r := db.start(exactlyOnce)

			c.act(db, r)
			r.write(topic[r.next:]...)

			db.Expect("SELECT id FROM t ORDER BY id", c.want)
			if expectText(t, r.activity, c.activity); c.activity == "" && r.activity != "" {
				t.Errorf("got the activity %q", r.activity)
			}
		})
	}
}

// proxy stands between a task and its server.
type proxy struct {
	keys       string       // that lead a connector to it
	isDown     atomic.Bool  // it closes each connection at its next request
	lostCommit atomic.Int32 // if it is n, the answer to the nth commit from now is lost
}

func newProxy(t *testing.T, db *database) *proxy {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { listener.Close() })

	url := db.Keys["connection.url"]
	server := regexp.MustCompile(`127[.\d]+:\d+`).FindString(url)
	p := &proxy{keys: " connection.sslmode=disable connection.url=" +
		strings.Replace(url, server, listener.Addr().String(), 1)}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go p.serve(client, server)
		}
	}()
	return p
}

func (p *proxy) serve(client net.Conn, address string) {
	defer client.Close()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer server.Close()
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		io.Copy(client, server)
	}()

	for buffer := make([]byte, 1<<16); ; {
		n, err := client.Read(buffer)
		if err != nil || p.isDown.Load() {
			return
		}
		isCommit := n < 32 && bytes.Contains(bytes.ToLower(buffer[:n]), []byte("commit"))
		if isCommit && p.lostCommit.Add(-1) == 0 {
			client.Close()
			server.Write(buffer[:n])
			<-answered
			return
		}
		server.Write(buffer[:n])
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestDatabaseThatIsAwayIsWaitedFor(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		p := newProxy(t, db)
		r := db.start(exactlyOnce + "max.retries=0" + p.keys)
		r.write(row(1, "a"))

		p.isDown.Store(true)
		for range 3 {
			expectKind(t, r.try(row(2, "b")), connectapi.Transient, db.Dialect.String()+" at 127.0.0.1",
				"not available since")
		}
		p.isDown.Store(false)
		r.write(row(2, "b"))

		db.Expect(allRows, "1,a 2,b")
	}, servers...)
}

//tier:long It runs a hand-written connector with real servers.
func TestCommitWhoseAnswerIsLost(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		for keys, want := range map[string]string{
			exactlyOnce:         "1,a 2,b 3,c",
			"auto.create=true ": "1,a 2,b 2,b 3,c", // only the transaction in doubt is repeated
		} {
			p := newProxy(t, db)
			r := db.start(keys + "batch.size=1" + p.keys)
			p.lostCommit.Store(2)

			expectKind(t, r.try(row(1, "a"), row(2, "b"), row(3, "c")), connectapi.Transient)
			r.write(row(1, "a"), row(2, "b"), row(3, "c"))

			db.Expect(allRows, want)
			db.MustExec("DROP TABLE t")
		}
	}, servers...)
}

//tier:long It runs a hand-written connector with real servers.
func TestLockedRowIsWaitedFor(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		r := db.start(keepsCopy + "max.retries=0")
		r.write(row(1, "a"))
		tx, err := db.Begin()
		must(t, err)
		_, err = tx.Exec("UPDATE t SET v = 'locked'")
		must(t, err)

		timeout := r.task.settings.Timeout
		r.task.settings.Timeout /= 3000
		expectKind(t, r.try(row(1, "b")), connectapi.Transient, "query.timeout.ms")
		must(t, tx.Commit())
		r.task.settings.Timeout = timeout
		r.write(row(1, "b"))

		db.Expect(allRows, "1,b")
	}, servers...)
}
