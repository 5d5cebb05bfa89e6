package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/bench/stats"
	"github.com/penstockio/penstock/internal/testenv"
)

const (
	lakeBatchRows, lakeBatchInterval = 200, 100 * time.Millisecond

	// These are the list prices of S3 Standard in us-east-1. A listing costs as much as a write, and a deletion nothing.
	dollarsPerWrite, dollarsPerRead = 0.005 / 1000, 0.0004 / 1000
)

// lakeQueriesSection updates random rows of an Iceberg table in MinIO, first with the default layout and then with sort_by.
func lakeQueriesSection(rows, _ int) error {
	source, err := startPostgres()
	if err != nil {
		return err
	}
	defer source.Stop()
	store, err := testenv.NewMinIO("lake")
	if err != nil {
		return err
	}
	defer store.Kill()
	readers := newCountingProxy(store)
	defer readers.Close()
	if err := errors.Join(createPostgresTable(source, rows), connectDuckDB(store, readers)); err != nil {
		return err
	}

	var customerBytes []float64
	for _, layout := range [][2]string{{"plain", ""}, {"sorted", ", sort_by: [customer]"}} {
		fmt.Printf("\n%d rows in Iceberg on MinIO (%s), with 2,000 updates a second for %d minutes\n", rows, layout[0], *minutes)
		b := &lakeBench{name: layout[0], rows: rows, source: source.URL("postgres"), store: store, readers: readers}
		if err := b.measure(layout[1]); err != nil {
			return err
		}
		customerBytes = append(customerBytes, b.customerBytes)
	}
	fmt.Printf("\nthe query for one customer reads %.3f times the bytes with sort_by (target: 0.1)\n", customerBytes[1]/customerBytes[0])
	return nil
}

// countingProxy stands before a store.
type countingProxy struct {
	*httptest.Server
	writes, reads, bytesWritten, bytesRead atomic.Int64

	commits chan lakeCommit // drops those that nobody takes
}

type lakeCommit struct {
	metadata string // a URL
	at       time.Time
}

func newCountingProxy(store *testenv.MinIO) *countingProxy {
	address, _ := url.Parse(store.URL) // which is valid
	p, forward := &countingProxy{commits: make(chan lakeCommit, 1000)}, httputil.NewSingleHostReverseProxy(address)
	forward.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	forward.ModifyResponse = func(answer *http.Response) error {
		switch r := answer.Request; {
		case r.Method == http.MethodPut || r.Method == http.MethodPost || r.URL.Query().Has("list-type"):
			p.writes.Add(1)
			p.bytesWritten.Add(max(r.ContentLength, 0))
			if strings.HasSuffix(r.URL.Path, ".metadata.json") && answer.StatusCode == http.StatusOK && len(p.commits) < cap(p.commits) {
				p.commits <- lakeCommit{"s3:/" + r.URL.Path, time.Now()}
			}
		case r.Method == http.MethodGet:
			p.reads.Add(1)
			p.bytesRead.Add(max(answer.ContentLength, 0))
		case r.Method == http.MethodHead:
			p.reads.Add(1)
		}
		return nil
	}
	p.Server = httptest.NewServer(forward)
	return p
}

func connectDuckDB(store *testenv.MinIO, through *countingProxy) error {
	if output, err := exec.Command(filepath.Join(testenv.Root(), "tools/deps.sh"), "duckdb-s3").CombinedOutput(); err != nil {
		return fmt.Errorf("installing DuckDB's extension for S3: %w: %s", err, output)
	}
	extensions, _ := filepath.Glob(filepath.Join(testenv.Cache(), "venv/lib/*/site-packages/duckdb_extension_httpfs/extensions/*/*_extension"))

	err := os.Setenv("AWS_EC2_METADATA_DISABLED", "true") // for pyarrow
	if err == nil {
		_, err = testenv.DuckDB(fmt.Sprintf("LOAD '%s'; SET enable_external_file_cache = false; CREATE SECRET (TYPE s3, KEY_ID '%s', "+
			"SECRET '%s', REGION 'us-east-1', ENDPOINT '%s', URL_STYLE 'path', USE_SSL false)",
			strings.Join(extensions, ""), store.AccessKey, store.SecretKey, through.Listener.Addr()))
	}
	return err
}

// lakeBench is one pipeline of the section.
type lakeBench struct {
	name, source string
	rows         int
	store        *testenv.MinIO
	run          syncRun

	readers, writers *countingProxy // of DuckDB and of the pipeline

	customerBytes float64
}

func (b *lakeBench) table() string { return "s3://lake/" + b.name + "/shop/orders" }

func (b *lakeBench) command(args ...string) *exec.Cmd {
	command := b.run.command(append([]string{"sync", "-f", filepath.Join(b.run.dir, "pipeline.yaml")}, args...)...)
	command.Env = append(os.Environ(), "XDG_CACHE_HOME="+filepath.Join(b.run.dir, "cache")) // which has the key index
	return command
}

func (b *lakeBench) measure(layout string) (err error) {
	bin, err := testenv.Build("postgres", "iceberg")
	if err != nil {
		return err
	}
	b.run = syncRun{program: filepath.Join(bin, "penstock"), dir: testenv.TempDir("pssync")}
	b.writers = newCountingProxy(b.store)
	defer b.writers.Close()
	defer func() { err = errors.Join(err, b.run.remove(b.name)) }()

	file := fmt.Sprintf("name: %[1]s\nsource: {url: %[2]q}\ntables: [{match: orders%[3]s}]\n"+
		"targets: {lake: {url: \"iceberg+s3://%[4]s@lake/%[1]s?endpoint=%[5]s\"}}\n",
		b.name, b.source, layout, url.UserPassword(b.store.AccessKey, b.store.SecretKey), b.writers.URL)
	if err := os.WriteFile(filepath.Join(b.run.dir, "pipeline.yaml"), []byte(file), 0o600); err != nil {
		return err
	}
	load, _, err := measureCommand(b.command("--once"), "")
	if err != nil {
		return err
	}
	load.print("the first load", b.rows, "row")

	if err := b.stream(); err != nil {
		return err
	}
	if err := b.measureQueries(); err != nil {
		return err
	}

	err = errors.Join(os.RemoveAll(filepath.Join(b.run.dir, "cache")), execOn(b.source, b.update(0)))
	if err != nil {
		return err
	}
	restart, _, err := measureCommand(b.command("--once"), "")
	fmt.Printf("  a restart without the key index: %.1f s and %.0f MB, %.2f times the first load (target: 0.5)\n",
		restart.seconds, restart.togetherMB, restart.seconds/load.seconds)
	return err
}

// update returns the statement of one batch. Each batch also changes the row 1, whose weight thus names the last one.
func (b *lakeBench) update(batch int) string {
	ids := []string{"1"}
	for range lakeBatchRows - 1 {
		ids = append(ids, strconv.Itoa(1+rand.IntN(b.rows)))
	}
	return fmt.Sprintf("update shop.orders set weight = %d, updated = now() where id in (%s)", -batch, strings.Join(ids, ","))
}

// stream runs the pipeline while rows are updated.
func (b *lakeBench) stream() error {
	command := b.command("--rest-listen", fmt.Sprint("127.0.0.1:", testenv.FreePort()), "--broker-listen", fmt.Sprint("127.0.0.1:", testenv.FreePort()))
	if err := command.Start(); err != nil {
		return err
	}
	defer func() {
		_ = command.Process.Signal(syscall.SIGTERM)
		_ = command.Wait()
	}()
	if err := awaitNumber(b.source, "select count(*) from pg_replication_slots where active", 1); err != nil {
		return err
	}

	w, duration := b.writers, time.Duration(*minutes)*time.Minute
	for _, counter := range []*atomic.Int64{&w.writes, &w.reads, &w.bytesWritten} {
		counter.Store(0)
	}
	batches := int(duration / lakeBatchInterval)
	var visible []time.Time
	watched := make(chan error, 1)
	go func() {
		var err error
		visible, err = b.watch(batches)
		watched <- err
	}()

	committed, memory, err := b.updateRows(batches, command.Process.Pid)
	if err != nil {
		return err
	}
	if err := <-watched; err != nil {
		return err
	}

	var lags []float64
	for i, at := range committed {
		lags = append(lags, visible[i].Sub(at).Seconds())
	}
	slices.Sort(lags)
	changed, writes, reads := float64(batches*lakeBatchRows), float64(w.writes.Load()), float64(w.reads.Load())
	fmt.Printf("  commit to visible: p99 %.1f s (target: 15); memory: %.0f MB (target: 600)\n", lags[len(lags)*99/100], memory)
	fmt.Printf("  for each changed row: %.0f bytes written and %.5f requests; the requests of a month cost $%.2f\n",
		float64(w.bytesWritten.Load())/changed, (writes+reads)/changed,
		(writes*dollarsPerWrite+reads*dollarsPerRead)*30*24/duration.Hours())
	return nil
}

// updateRows returns when each batch was committed, and the peak of the memory of a process with its children.
func (b *lakeBench) updateRows(batches, pid int) (committed []time.Time, memoryMB float64, err error) {
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, b.source)
	if err != nil {
		return nil, 0, err
	}
	defer func() { _ = conn.Close(ctx) }()

	began := time.Now()
	for batch := 1; batch <= batches; batch++ {
		time.Sleep(time.Until(began.Add(time.Duration(batch) * lakeBatchInterval)))
		if _, err := conn.Exec(ctx, b.update(batch), pgx.QueryExecModeSimpleProtocol); err != nil {
			return nil, 0, err
		}
		committed = append(committed, time.Now())
		memoryMB = max(memoryMB, process.ResidentTogetherMB(append(descendants(pid), pid)))
	}
	return committed, memoryMB, nil
}

// watch returns when the store got the first version of the table that has each batch.
func (b *lakeBench) watch(batches int) (visible []time.Time, err error) {
	began := time.Now()
	for len(visible) < batches {
		var c lakeCommit
		select {
		case c = <-b.writers.commits:
		case <-time.After(10 * time.Minute):
			return nil, errors.New("the pipeline commits nothing")
		}
		if c.at.Before(began) {
			continue
		}

		result, err := testenv.DuckDB("SELECT (-weight)::INT FROM iceberg_scan('" + c.metadata + "') WHERE id = 1")
		if err != nil || len(result.Rows) != 1 {
			return nil, errors.Join(fmt.Errorf("%s has %d rows with the id 1", c.metadata, len(result.Rows)), err)
		}
		for last, _ := strconv.Atoi(result.Rows[0][0]); len(visible) < last; {
			visible = append(visible, c.at)
		}
	}
	return visible, nil
}

const copyWithPyIceberg = `
import __main__, pyarrow
from pyiceberg.catalog.sql import SqlCatalog

catalog = SqlCatalog("fresh", uri="sqlite://", **options)
catalog.create_namespace("shop")
rows = __main__.db.execute("SELECT * FROM iceberg_scan('%s')" % location).to_arrow_table()
table = catalog.create_table("shop.orders", rows.schema)
table.append(rows)
result = pyarrow.table({"metadata": [table.metadata_location]})
del rows
`

func (b *lakeBench) measureQueries() error {
	fresh, err := testenv.RunLakeScript(copyWithPyIceberg, b.table(), map[string]string{
		"warehouse": "s3://lake/fresh-" + b.name, "s3.endpoint": b.store.URL, "s3.region": "us-east-1",
		"s3.access-key-id": b.store.AccessKey, "s3.secret-access-key": b.store.SecretKey,
	})
	if err != nil {
		return err
	}

	var seconds [2][]float64
	for range 5 {
		for i, table := range []string{b.table(), fresh.Rows[0][0]} {
			result, err := testenv.DuckDB("SELECT max(COLUMNS(*)) FROM iceberg_scan('" + table + "')")
			if err != nil {
				return err
			}
			seconds[i] = append(seconds[i], result.Seconds)
		}
	}
	ours, theirs := stats.Median(seconds[0]), stats.Median(seconds[1])
	fmt.Printf("  a full scan: %.2f s, %.2f times that of pyiceberg's copy (target: 1.5)\n", ours, ours/theirs)

	b.readers.bytesRead.Store(0)
	_, err = testenv.DuckDB("SELECT * FROM iceberg_scan('" + b.table() + "') WHERE customer = 12345")
	b.customerBytes = float64(b.readers.bytesRead.Load())
	fmt.Printf("  the query for one customer reads %.1f MB\n", b.customerBytes/(1<<20))
	return err
}
