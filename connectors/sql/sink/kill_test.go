package sink

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/connectors/sql/internal/dbtest"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

var buildPlugin = sync.OnceValues(func() (string, error) {
	path := filepath.Join(testenv.TempDir("psjdbc"), "plugin")
	cmd := exec.Command("go", "build", "-trimpath", "-ldflags=-s -w", "-o", path, "../../cmd/penstock-connector-jdbc")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if output, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building the plugin: %w: %s", err, output)
	}
	return path, nil
})

// plugin is a process with one task.
type plugin struct {
	t       testing.TB
	process *host.Process
	sink    *host.Sink
	sent    int64 // the offset of the next record
	durable int64
	failed  []int64
}

func startPlugin(db *database, pairs string, from int64) *plugin {
	path, err := buildPlugin()
	must(db.T, err)
	p := &plugin{t: db.T, sent: from, durable: from}
	p.process, err = host.Start(db.T.Context(), host.Options{Path: path, Log: slog.New(slog.DiscardHandler)})
	must(db.T, err)
	db.T.Cleanup(p.process.Kill)

	options := host.SinkOptions{Connector: "jdbc-sink", Config: db.config(pairs), RetryTimeout: time.Minute}
	p.sink, err = p.process.OpenSink(db.T.Context(), options)
	must(db.T, err)
	db.T.Cleanup(p.sink.Close)
	must(db.T, p.sink.Assign(connectapi.Offsets{testPartition: from}))
	return p
}

// send sends records that have the same schemas.
func (p *plugin) send(records []record) error {
	batch := p.sink.NewBatch()
	route := &connectapi.Route{
		Topic: "t", Key: records[0].key.Schema(), Value: records[0].value.Schema(),
		History: "first",
	}
	for _, r := range records {
		if err := batch.Append(route, connectapi.NoTime, p.sent, r.key.Encoded(), r.value.Encoded()); err != nil {
			return err
		}
		p.sent++
	}
	return p.sink.Send(p.t.Context(), batch, connectapi.Offsets{testPartition: p.sent})
}

func (p *plugin) awaitDurable(offset int64) error {
	for p.durable < offset {
		event, err := p.sink.Recv(p.t.Context())
		if err != nil {
			return err
		}

		switch e := event.(type) {
		case *host.Durable:
			p.durable = e.Offsets[testPartition]
		case *host.Failed:
			p.failed = append(p.failed, e.Offset)
		}
	}
	return nil
}

// numbered returns records whose ids are their offsets. Some can't be written.
func numbered(from, to int64) (records []record) {
	for id := from; id < to; id++ {
		if isBad(id) {
			records = append(records, row(int(id), nil))
		} else {
			records = append(records, row(int(id), "good"))
		}
	}
	return records
}

func isBad(id int64) bool { return id%997 == 500 }

// The table has no key, so it would take any record twice. Each process begins at an offset that is at most the
// durable one, as after a worker that was killed before its commit.
func TestExactlyOnceSurvivesKills(t *testing.T) {
	tier.In(t, tier.Quick, tier.Chaos)
	kills := tier.Kills(5, 200)

	onEach(t, func(t *testing.T, db *database) {
		db.MustExec("CREATE TABLE t (id BIGINT, v TEXT NOT NULL)")
		random := rand.New(rand.NewPCG(testenv.Seed(t), 2))
		var committed, end int64
		failed := map[int64]bool{}

		for round := range kills + 1 {
			p := startPlugin(db, exactlyOnce+"batch.size=70", committed)
			end = max(end, committed+1500)
			for p.sent < end {
				must(t, p.send(numbered(p.sent, min(p.sent+50+random.Int64N(200), end))))
			}

			if round < kills {
				must(t, p.awaitDurable(committed+1+random.Int64N(1000)))
				time.AfterFunc(time.Duration(random.IntN(3000))*time.Microsecond, p.process.Kill)
				_ = p.awaitDurable(end + 1) // until the process has ended
			} else {
				must(t, p.awaitDurable(end))
			}

			for _, offset := range p.failed {
				failed[offset] = true
			}
			committed += random.Int64N(p.durable - committed + 1)
		}

		var count, sum int64
		for id := range end {
			if failed[id] != isBad(id) {
				t.Errorf("record %d has failed: %v", id, failed[id])
			}
			if !isBad(id) {
				count, sum = count+1, sum+id
			}
		}
		db.Expect("SELECT count(*), count(DISTINCT id), sum(id) FROM t", fmt.Sprintf("%d,%[1]d,%d", count, sum))
		t.Logf("%d kills, %d rows", kills, count)
	})
}

func TestPausedProcessWritesNothingAfterItsSuccessor(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		zombie := startPlugin(db, exactlyOnce, 0)
		must(t, zombie.send(numbered(0, 10)))
		must(t, zombie.awaitDurable(10))
		must(t, syscall.Kill(zombie.process.PID(), syscall.SIGSTOP))
		db.start(exactlyOnce).write(numbered(0, 20)...)

		must(t, syscall.Kill(zombie.process.PID(), syscall.SIGCONT))
		must(t, zombie.send(numbered(10, 30)))

		expectText(t, zombie.awaitDurable(30), "another task has taken over")
		db.Expect("SELECT count(*), max(id) FROM t", "20,19")
	}, sqldb.PostgreSQL)
}

func TestAcceptance(t *testing.T) {
	onEach(t, func(t *testing.T, db *database) {
		path, err := buildPlugin()
		must(t, err)
		db.MustExec("CREATE TABLE acceptance (record_value TEXT NOT NULL CHECK (record_value <> 'bad'))")

		acceptance.Run(t, acceptance.Sink{
			Binary:    path,
			Connector: "jdbc-sink",
			Config:    db.config(exactlyOnce),
			Wrong:     db.config(exactlyOnce + "insert.mode=upsert"),
			WrongKey:  "pk.mode",
			Bad: func() (key, value connectapi.Value) { // only the server knows that it is bad
				return key, connectapi.NewValue(connectapi.StringSchema, []byte("bad"))
			},
			Check: func(t *testing.T, n int) {
				(&dbtest.Sandbox{DB: db.DB, T: t}).Expect("SELECT count(*), count(DISTINCT record_value) FROM acceptance",
					fmt.Sprint(n, ",", n))
			},
		})
	}, sqldb.PostgreSQL)
}
