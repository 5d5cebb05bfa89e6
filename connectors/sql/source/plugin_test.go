package source

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/stdlib"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestAcceptance(t *testing.T) {
	onEach(t, []sqldb.Dialect{sqldb.PostgreSQL}, func(t *testing.T, db *database) {
		db.createEvents()

		acceptance.Run(t, acceptance.Source{
			Binary:    os.Args[0],
			Env:       []string{asPlugin + "=1"},
			Connector: "jdbc-source",
			Config:    db.values("mode=incrementing", "batch.max.rows=7"),
			Wrong:     db.values("connection.password=wrong"),
			WrongKey:  "connection.password",
			Produce:   func(_ *testing.T, from, n int) { db.insert(from, from+n-1, "1970-01-01") },
			Want:      func(i int) string { return fmt.Sprintf("Struct{id=%d,changed=0}", i) },
		})
	})
}

// startProcess opens the only task of a connector in a plugin process.
func (db *database) startProcess(options host.SourceOptions, settings ...string) (*host.Process, *host.Source) {
	db.t.Helper()
	p := plugintest.Start(db.t, host.Options{Path: os.Args[0], Env: []string{asPlugin + "=1"}})
	configs, err := p.Tasks(db.t.Context(), "jdbc-source", db.values(settings...), 1)
	if err != nil {
		db.t.Fatal(err)
	}

	options.Connector, options.Config = "jdbc-source", configs[0]
	s, err := p.OpenSource(db.t.Context(), options)
	if err != nil {
		db.t.Fatal(err)
	}
	db.t.Cleanup(s.Close)
	return p, s
}

// receive passes on batches until it has had so many rows.
func receive(t testing.TB, s *host.Source, rows int, use func(*host.SourceBatch)) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for rows > 0 {
		batch, err := s.Recv(ctx)
		if err != nil {
			t.Fatalf("waiting for %d more rows: %v", rows, err)
		}
		rows -= batch.Count
		use(batch)
		batch.Release()
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestAKillAmongRowsWithOneTimestampLosesNone(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	onEach(t, oneMySQL(allEngines), func(t *testing.T, db *database) {
		const last = 10_010
		db.createEvents()
		db.insert(1, 10, "2020-01-01 00:00:00")
		db.insert(11, last, "2020-01-01 00:00:01")

		for _, mode := range []string{"mode=timestamp", "mode=timestamp+incrementing"} {
			options := host.SourceOptions{MaxBatchBytes: 4096}
			seen := map[string]bool{}
			keep := func(batch *host.SourceBatch) {
				var row connectapi.RawRow
				for rows := batch.Rows(); rows.Next(&row); {
					seen[textOf(row.Value)] = true
				}
				for _, mark := range batch.Marks {
					options.Committed = []connectapi.Position{{Partition: mark.Partition, Offset: mark.Offset}}
				}
			}

			p, s := db.startProcess(options, mode, noWait)
			receive(t, s, last/2, keep)
			p.Kill()
			if len(seen) == last || options.Committed == nil {
				t.Fatalf("%s: the kill came after %d rows, at %v", mode, len(seen), options.Committed)
			}

			_, s = db.startProcess(options, mode, noWait)
			for len(seen) < last {
				receive(t, s, 1, keep)
			}
		}
	})
}

// proxy passes connections on to a server. It breaks each one after some bytes, and refuses new ones while it is down.
type proxy struct {
	isDown   atomic.Bool
	maxBytes int64
}

// behind returns the setting that leads to a database through the proxy.
func (p *proxy) behind(db *database) string {
	url := db.settings["connection.url"]
	server := regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(url)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		db.t.Fatal(err)
	}
	db.t.Cleanup(func() { listener.Close() })

	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go p.serve(client, server)
		}
	}()
	return "connection.url=" + strings.Replace(url, server, listener.Addr().String(), 1)
}

func (p *proxy) serve(client net.Conn, address string) {
	defer client.Close()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer server.Close()

	if !p.isDown.Load() {
		go func() {
			io.Copy(server, client)
			server.Close()
		}()
		io.CopyN(client, server, p.maxBytes)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestBrokenConnectionsAreWaitedForAndRepeatNoRow(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	onEach(t, oneMySQL(servers), func(t *testing.T, db *database) {
		const last = 10_000
		db.createEvents()
		db.insert(1, last, "2020-01-01 00:00:00")
		network := &proxy{maxBytes: 100_000}
		r := db.start(nil, network.behind(db), "mode=timestamp+incrementing", "query.retry.attempts=0", noWait)

		outages := 0
		for deadline := time.Now().Add(patience); len(r.records) < last && time.Now().Before(deadline); {
			if err := r.read(); err != nil {
				outages++
				network.isDown.Store(outages%2 == 1)
				checkContains(t, connectapi.KindOf(err), connectapi.Transient.String())
				checkContains(t, err, db.Dialect.String()+" at 127.0.0.1")
			}
		}

		ids := r.ids()
		if outages < 4 || len(ids) != last || !slices.IsSorted(ids) || len(slices.Compact(ids)) != last {
			t.Errorf("after %d errors there are %d records", outages, len(r.records))
		}
	})
}

const largeRows = 1_000_000

// createLarge creates a table of ten columns and some 150 MB.
func (db *database) createLarge() {
	digits := "(SELECT " + strings.ReplaceAll("0 AS d,1,2,3,4,5,6,7,8,9", ",", " UNION ALL SELECT ") + ")"
	db.exec(`CREATE TABLE large (id bigint NOT NULL PRIMARY KEY, customer int NOT NULL, quantity smallint,
		price decimal(10,2), weight double precision, paid boolean, due date, changed timestamp NULL,
		city varchar(40), note text)`,
		`INSERT INTO large SELECT n, n % 5000, n % 20, n % 100000 / 100.0, n / 8.0, n % 2 = 0, '2026-01-31',
			'2026-01-01 10:00:00', 'Riverton', 'Please leave the parcel with the neighbors if nobody is at home.'
		FROM (SELECT a.d + 10*b.d + 100*c.d + 1000*d.d + 10000*e.d + 100000*f.d AS n FROM `+
			strings.ReplaceAll("@ a, @ b, @ c, @ d, @ e, @ f", "@", digits)+") numbers")
}

func TestMemoryDoesNotGrowWithTheTable(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, d := range allEngines { // not beside other tests, which would wait for these long transactions
		db := newDatabase(t, d)
		db.createLarge()
		p, s := db.startProcess(host.SourceOptions{}, "mode=incrementing", "incrementing.column.name=id", noWait)

		most := 0
		receive(t, s, largeRows, func(*host.SourceBatch) { most = max(most, p.ResidentBytes()) })

		if t.Logf("%s: at most %d MiB", d, most>>20); most > 64<<20 {
			t.Error("that is more than 64 MiB")
		}
	}
}

// BenchmarkBulkBesideCopy reads a table through the plugin protocol, and with COPY through the same driver. x-copy is
// our rate divided by that of COPY.
func BenchmarkBulkBesideCopy(b *testing.B) {
	db := newDatabase(b, sqldb.PostgreSQL)
	db.createLarge()
	db.exec("VACUUM ANALYZE large")
	conn, err := db.Conn(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	defer conn.Close()

	var ours, copying time.Duration
	most := 0
	for b.Loop() {
		start := time.Now()
		err := conn.Raw(func(conn any) error {
			_, err := conn.(*stdlib.Conn).Conn().PgConn().CopyTo(b.Context(), io.Discard, "COPY large TO STDOUT")
			return err
		})
		if err != nil {
			b.Fatal(err)
		}
		copying += time.Since(start)

		start = time.Now()
		p, s := db.startProcess(host.SourceOptions{}, "poll.interval.ms=3600000")
		receive(b, s, largeRows, func(*host.SourceBatch) {})
		ours += time.Since(start)
		most = max(most, p.ResidentBytes())
		p.Kill()
	}

	b.ReportMetric(float64(b.N*largeRows)/ours.Seconds(), "rows/s")
	b.ReportMetric(float64(b.N*largeRows)/copying.Seconds(), "copy-rows/s")
	b.ReportMetric(copying.Seconds()/ours.Seconds(), "x-copy")
	b.ReportMetric(float64(most>>20), "MiB")
}
