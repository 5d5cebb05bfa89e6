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
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/penstockio/penstock/bench/lakeproxy"
	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/bench/stats"
	"github.com/penstockio/penstock/internal/test/testenv"
)

const lakeBatchRows, lakeBatchInterval = 200, 100 * time.Millisecond

// lakeQueriesSection keeps two Iceberg tables in MinIO equal to one table whose rows are updated at random. One has the
// default layout, and one has sort_by. Both pipelines follow the updates at once, and everything else is measured alone.
// After a failure, the section goes on with the figures that it can still measure.
func lakeQueriesSection(rows, _ int) (err error) {
	bin, err := programs("postgres", "iceberg")
	if err != nil {
		return err
	}
	source, err := startPostgres()
	if err != nil {
		return err
	}
	defer source.Stop()
	store, err := testenv.NewMinIO("lake")
	if err != nil {
		return err
	}
	defer store.Remove()
	readers := newCountingProxy(store)
	defer readers.Close()
	if err := connectDuckDB(store, readers.URL); err != nil {
		return err
	}
	if err := createPostgresTable(source, rows); err != nil {
		return err
	}

	fmt.Printf("\n%d rows in Iceberg on MinIO, with 2,000 updates a second for %d minutes\n", rows, *minutes)
	l := &lakeSetup{rows: rows, source: source.URL("postgres"), store: store, readers: readers}
	for _, layout := range [][2]string{{"plain", ""}, {"sorted", ", sort_by: [customer]"}} {
		b := &lakeBench{lakeSetup: l, name: layout[0], writers: newCountingProxy(store)}
		b.run = syncRun{program: filepath.Join(bin, "penstock"), dir: testenv.TempDir("pssync")}
		defer b.writers.Close()
		defer func() { err = errors.Join(err, b.run.remove(b.name)) }()

		if l.check(b.name+", the first load", b.load(layout[1])) {
			l.pipelines = append(l.pipelines, b)
		}
	}

	if len(l.pipelines) > 0 {
		l.check("the updates", l.stream())
		l.measureQueries()
	}
	for _, b := range l.pipelines {
		l.check(b.name+", the restart", b.restart())
	}
	return errors.Join(l.failures...)
}

// countingProxy forwards requests to an object store. It counts them and their bytes, and notes each commit to an Iceberg table.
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

func connectDuckDB(store *testenv.MinIO, endpoint string) error {
	if err := testenv.Install("duckdb-s3"); err != nil {
		return err
	}
	extensions, _ := filepath.Glob(filepath.Join(testenv.Cache(), "venv/lib/*/site-packages/duckdb_extension_httpfs/extensions/*/*_extension"))

	err := os.Setenv("AWS_EC2_METADATA_DISABLED", "true") // for pyarrow
	if err == nil {
		_, err = testenv.DuckDB(fmt.Sprintf("LOAD '%s'; SET enable_external_file_cache = false; CREATE OR REPLACE SECRET (TYPE s3, "+
			"KEY_ID '%s', SECRET '%s', REGION 'us-east-1', ENDPOINT '%s', URL_STYLE 'path', USE_SSL false)",
			strings.Join(extensions, ""), store.AccessKey, store.SecretKey, strings.TrimPrefix(endpoint, "http://")))
	}
	return err
}

// lakeSetup is what the pipelines of the section share.
type lakeSetup struct {
	rows    int
	source  string
	store   *testenv.MinIO
	readers *countingProxy // of DuckDB

	pipelines []*lakeBench // that have loaded the table
	failures  []error
}

// check reports whether a step has succeeded. Otherwise it prints the error, and keeps it for the end of the section.
func (l *lakeSetup) check(step string, err error) bool {
	if err != nil {
		fmt.Printf("  %s has failed: %v\n", step, err)
		l.failures = append(l.failures, fmt.Errorf("%s: %w", step, err))
	}
	return err == nil
}

// lakeBench is one pipeline of the section.
type lakeBench struct {
	*lakeSetup
	name    string
	run     syncRun
	writers *countingProxy // of the pipeline

	loadSeconds float64
}

func (b *lakeBench) table() string { return "s3://lake/" + b.name + "/shop/orders" }

func (b *lakeBench) command(args ...string) *exec.Cmd {
	command := b.run.command(append([]string{"sync", "-f", filepath.Join(b.run.dir, "pipeline.yaml")}, args...)...)
	command.Env = append(os.Environ(), "XDG_CACHE_HOME="+filepath.Join(b.run.dir, "cache")) // which has the key index
	return command
}

func (b *lakeBench) load(layout string) error {
	file := fmt.Sprintf("name: %[1]s\nsource: {url: %[2]q}\ntables: [{match: orders%[3]s}]\n"+
		"targets: {lake: {url: \"iceberg+s3://%[4]s@lake/%[1]s?endpoint=%[5]s\"}}\n",
		b.name, b.source, layout, url.UserPassword(b.store.AccessKey, b.store.SecretKey), b.writers.URL)
	if err := os.WriteFile(filepath.Join(b.run.dir, "pipeline.yaml"), []byte(file), 0o600); err != nil {
		return err
	}

	load, _, err := measureCommand(b.command("--once"), "")
	if err == nil {
		b.loadSeconds = load.seconds
		load.print(b.name+", the first load", b.rows, "row")
	}
	return err
}

// restart measures how long a process without the key index takes to apply a batch of updates.
func (b *lakeBench) restart() error {
	batch := lakeBatches() + 1 + slices.Index(b.pipelines, b)
	if err := errors.Join(os.RemoveAll(filepath.Join(b.run.dir, "cache")), execOn(b.source, b.update(batch))); err != nil {
		return err
	}

	const rowsRead = "select seq_tup_read + idx_tup_fetch from pg_stat_user_tables where relid = 'shop.orders'::regclass"
	before, beforeErr := queryNumber(b.source, rowsRead)
	restart, _, err := measureCommand(b.command("--once"), "")
	if err != nil {
		return err
	}
	after, afterErr := queryNumber(b.source, rowsRead)

	fmt.Printf("  %s, a restart without the key index: %.1f s and %.0f MB, %.2f times the first load (target: 0.5); "+
		"the source has read %d rows\n", b.name, restart.seconds, restart.togetherMB, restart.seconds/b.loadSeconds, after-before)
	return errors.Join(beforeErr, afterErr, b.compare())
}

// compare returns an error unless the table has the rows of the source, with their updates.
func (b *lakeBench) compare() error {
	const checksum = "sum(id::bigint + CASE WHEN weight < 0 THEN -weight::bigint * (id % 1000 + 1) ELSE 0 END)::bigint"
	want, err := queryNumber(b.source, "SELECT "+checksum+" FROM shop.orders")
	if err != nil {
		return err
	}

	got, err := testenv.DuckDB("SELECT count(*), " + checksum + " FROM iceberg_scan('" + b.table() + "')")
	if err == nil && !slices.Equal(got.Rows[0], []string{strconv.Itoa(b.rows), strconv.Itoa(want)}) {
		err = fmt.Errorf("the count and the checksum of the table are %s, and those of the source %d and %d", got.Rows[0], b.rows, want)
	}
	return err
}

func lakeBatches() int { return int(time.Duration(*minutes) * time.Minute / lakeBatchInterval) }

// update returns the statement of one batch. The least weight in the table thus names the last batch that it has.
func (l *lakeSetup) update(batch int) string {
	var ids []string
	for range lakeBatchRows {
		ids = append(ids, strconv.Itoa(1+rand.IntN(l.rows)))
	}
	return fmt.Sprintf("update shop.orders set weight = %d, updated = now() where id in (%s)", -batch, strings.Join(ids, ","))
}

// stream runs the pipelines while rows are updated.
func (l *lakeSetup) stream() error {
	var followers []*lakeFollower
	for _, b := range l.pipelines {
		f, err := b.follow()
		if l.check(b.name+", the start", err) {
			defer f.stop()
			followers = append(followers, f)
		}
	}
	if err := awaitNumber(l.source, "select count(*) from pg_replication_slots where active", len(followers)); err != nil {
		return err
	}

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var watchers sync.WaitGroup
	for _, f := range followers {
		watchers.Go(func() { f.err = f.watch(ctx) })
	}

	committed, err := l.updateRows(followers)
	if err != nil {
		cancel()
	}
	watchers.Wait()

	for _, f := range followers {
		f.print(committed)
		l.check(f.name+", streaming", f.err)
	}
	return err
}

// updateRows returns when each batch was committed. It prints the figures so far every minute.
func (l *lakeSetup) updateRows(followers []*lakeFollower) (committed []time.Time, err error) {
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, l.source)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close(ctx) }()

	began := time.Now()
	for batch := 1; batch <= lakeBatches(); batch++ {
		due := time.Duration(batch) * lakeBatchInterval
		time.Sleep(time.Until(began.Add(due)))
		if _, err := conn.Exec(ctx, l.update(batch), pgx.QueryExecModeSimpleProtocol); err != nil {
			return committed, err
		}
		committed = append(committed, time.Now())

		for _, f := range followers {
			pid := f.process.Process.Pid
			f.memoryMB = max(f.memoryMB, process.ResidentTogetherMB(append(descendants(pid), pid)))
			if due%time.Minute != 0 {
				continue
			}
			if lags := f.lags(committed); len(lags) > 0 {
				fmt.Printf("    %s after %v: at most %.1f s and %.0f MB\n", f.name, due, lags[len(lags)-1], f.memoryMB)
			}
		}
	}
	fmt.Printf("  the source has taken %.0f updates a second\n", float64(len(committed)*lakeBatchRows)/time.Since(began).Seconds())
	return committed, nil
}

// lakeFollower is a pipeline while it follows the updates.
type lakeFollower struct {
	*lakeBench
	process  *exec.Cmd
	memoryMB float64 // the peak of the process with its children
	err      error   // of watch

	mu      sync.Mutex
	visible []time.Time // by batch, when the store got the first version of the table that has it
}

func (b *lakeBench) logPath() string { return filepath.Join(b.run.dir, "log") }

func (b *lakeBench) follow() (*lakeFollower, error) {
	log, err := os.Create(b.logPath())
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.Close() }() // the process has its own descriptor

	address := func() string { return fmt.Sprint("127.0.0.1:", testenv.FreePort()) }
	f := &lakeFollower{lakeBench: b, process: b.command("--rest-listen", address(), "--broker-listen", address())}
	f.process.Stdout, f.process.Stderr = log, log
	return f, f.process.Start()
}

func (f *lakeFollower) stop() {
	_ = f.process.Process.Signal(syscall.SIGTERM)
	_ = f.process.Wait()
}

// watch notes when batches become visible, until all are. It reads only the bounds in the manifests, which takes little CPU.
func (f *lakeFollower) watch(ctx context.Context) error {
	const patience = 3 * time.Minute
	began := time.Now()
	for _, counter := range []*atomic.Int64{&f.writers.writes, &f.writers.reads, &f.writers.bytesWritten} {
		counter.Store(0)
	}

	var readErr error
	for stalled := time.NewTimer(patience); len(f.visible) < lakeBatches(); {
		var c lakeCommit
		select {
		case c = <-f.writers.commits:
		case <-ctx.Done():
			return ctx.Err()
		case <-stalled.C:
			log, _ := os.ReadFile(f.logPath()) // it only explains the error
			return errors.Join(fmt.Errorf("the table gets no changes: %s", log[max(0, len(log)-4000):]), readErr)
		}
		if c.at.Before(began) {
			continue
		}

		// The batches of a version that can't be read count with the next one.
		result, err := testenv.DuckDB("SELECT -min(TRY_CAST(lower_bound AS DOUBLE))::INT " +
			"FROM iceberg_column_stats('" + c.metadata + "') WHERE column_name = 'weight'")
		if readErr = err; err != nil {
			fmt.Printf("    %s can't be read: %v\n", c.metadata, err)
			continue
		}

		f.mu.Lock()
		for last, _ := strconv.Atoi(result.Rows[0][0]); len(f.visible) < last; stalled.Reset(patience) {
			f.visible = append(f.visible, c.at)
		}
		f.mu.Unlock()
	}
	return nil
}

// lags returns the seconds that the visible batches have taken, in ascending order.
func (f *lakeFollower) lags(committed []time.Time) (lags []float64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := range min(len(committed), len(f.visible)) {
		lags = append(lags, f.visible[i].Sub(committed[i]).Seconds())
	}
	slices.Sort(lags)
	return lags
}

func (f *lakeFollower) print(committed []time.Time) {
	fmt.Printf("  %s, memory: %.0f MB (target: 600)\n", f.name, f.memoryMB)
	lags := f.lags(committed)
	if len(lags) == 0 {
		return
	}
	fmt.Printf("  %s, commit to visible for %d of %d batches: p50 %.1f s, p99 %.1f s (target: 15), at most %.1f s\n",
		f.name, len(lags), lakeBatches(), lags[len(lags)/2], lags[len(lags)*99/100], lags[len(lags)-1])

	w, changed, hours := f.writers, float64(len(lags)*lakeBatchRows), float64(len(lags))*lakeBatchInterval.Hours()
	writes, reads := float64(w.writes.Load()), float64(w.reads.Load())
	fmt.Printf("  %s, for each changed row: %.0f bytes written and %.5f requests; the requests of a month cost $%.2f\n",
		f.name, float64(w.bytesWritten.Load())/changed, (writes+reads)/changed,
		(writes*lakeproxy.DollarsPerWrite+reads*lakeproxy.DollarsPerRead)*30*24/hours)
}

const copyWithPyIceberg = `
import __main__, pyarrow
from pyiceberg.catalog.sql import SqlCatalog

catalog = SqlCatalog("fresh", uri="sqlite://", **options)
catalog.create_namespace("shop")
rows = __main__.db.execute(location).to_arrow_table()
table = catalog.create_table("shop.orders", rows.schema)
table.append(rows)
result = pyarrow.table({"metadata": [table.metadata_location]})
del rows
`

// copyIntoIceberg writes the result of a query of DuckDB into a new table in a folder, and returns its metadata file.
func copyIntoIceberg(store *testenv.MinIO, query, folder string) (string, error) {
	return firstValue(testenv.RunLakeScript(copyWithPyIceberg, query, map[string]string{
		"warehouse": "s3://lake/" + folder, "s3.endpoint": store.URL, "s3.region": "us-east-1",
		"s3.access-key-id": store.AccessKey, "s3.secret-access-key": store.SecretKey,
	}))
}

func (l *lakeSetup) measureQueries() {
	var customerBytes []float64
	for _, b := range l.pipelines {
		l.check(b.name+", counting files", b.printFiles())

		l.readers.bytesRead.Store(0)
		_, err := testenv.DuckDB("SELECT * FROM iceberg_scan('" + b.table() + "') WHERE customer = 12345")
		if read := float64(l.readers.bytesRead.Load()); l.check(b.name+", the query for one customer", err) {
			fmt.Printf("  %s, the query for one customer reads %.1f MB\n", b.name, read/(1<<20))
			customerBytes = append(customerBytes, read)
		}
	}
	if len(customerBytes) == 2 {
		fmt.Printf("  that query reads %.3f times the bytes with sort_by (target: 0.1)\n", customerBytes[1]/customerBytes[0])
	}

	for _, b := range l.pipelines {
		l.check(b.name+", the full scan", b.measureScan())
	}
}

func (b *lakeBench) printFiles() error {
	result, err := testenv.DuckDB("SELECT count(*) || ' ' || lower(manifest_content) || ' files with ' || " +
		"sum(record_count) || ' rows' " +
		"FROM iceberg_metadata('" + b.table() + "') WHERE status <> 'DELETED' GROUP BY manifest_content")
	if err == nil {
		fmt.Printf("  %s, the table has %s\n", b.name, strings.Join(result.Lines(), " and "))
	}
	return err
}

func (b *lakeBench) measureScan() error {
	fresh, err := copyIntoIceberg(b.store, "SELECT * FROM iceberg_scan('"+b.table()+"')", "fresh-"+b.name)
	if err != nil {
		return err
	}
	syscall.Sync()

	var seconds, cpu [2][]float64
	for range 5 {
		for i, table := range []string{b.table(), fresh} {
			result, err := testenv.DuckDB("SELECT max(COLUMNS(*)) FROM iceberg_scan('" + table + "')")
			if err != nil {
				return err
			}
			seconds[i], cpu[i] = append(seconds[i], result.Seconds), append(cpu[i], result.CPU)
		}
	}

	ours, theirs := stats.Median(seconds[0]), stats.Median(seconds[1])
	fmt.Printf("  %s, a full scan: %.2f s against %.2f s for pyiceberg's copy, which is %.2f times (target: 1.5), "+
		"and %.2f times the CPU\n",
		b.name, ours, theirs, ours/theirs, stats.Median(cpu[0])/stats.Median(cpu[1]))
	return nil
}
