package pipelines

import (
	"database/sql"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

// group is three workers on Apache Kafka, with a pipeline that copies one table from PostgreSQL into PostgreSQL.
type group struct {
	t              testing.TB
	workers        []*testenv.Penstock
	source, target *sql.DB
	file           api.Pipeline
}

func startGroup(t testing.TB, kafka string, rows int) *group {
	g := &group{t: t, file: api.Pipeline{Name: "shop", Loads: api.LoadLimits{Readers: 6}}}
	open := func() (string, *sql.DB) {
		server, err := testenv.StartDefaultPostgres("max_wal_size=4GB")
		must(t, err)
		t.Cleanup(server.Stop)
		db, err := sql.Open("pgx", server.URL("postgres"))
		must(t, err)
		t.Cleanup(func() { _ = db.Close() })
		return server.URL("postgres"), db
	}

	var targetURL string
	g.file.Source.URL, g.source = open()
	targetURL, g.target = open()
	g.file.Targets = map[string]api.PipelineTarget{"copy": {URL: targetURL}}
	_, err := g.source.Exec(fmt.Sprintf(`CREATE TABLE t AS SELECT i id, 0 n, 'note for order number ' || i note, i / 7.0::float8 weight,
		timestamp '2026-01-01' + i * interval '1 s' created FROM generate_series(1, %d) i; ALTER TABLE t ADD PRIMARY KEY (id); ANALYZE t`, rows))
	must(t, err)

	for range 3 {
		worker := testenv.NewWorker(t, kafka, []string{postgres, "jdbc"})
		worker.Start(t)
		g.workers = append(g.workers, worker)
	}
	return g
}

// keepUpdating updates 1,000 rows a second, until stop is called.
func (g *group) keepUpdating(rows int) (stop func()) {
	const perStatement, interval = 10, 10 * time.Millisecond
	stopped := make(chan struct{})
	var updating sync.WaitGroup
	updating.Go(func() {
		for i, began := 0, time.Now(); !wait.IsClosed(stopped); i++ {
			time.Sleep(time.Until(began.Add(time.Duration(i) * interval)))
			first := i * 7919 % (rows - perStatement)
			if _, err := g.source.Exec("UPDATE t SET n = n + 1 WHERE id > $1 AND id <= $2", first, first+perStatement); err != nil {
				g.t.Error(err)
				return
			}
		}
	})

	stop = sync.OnceFunc(func() { close(stopped); updating.Wait() })
	g.t.Cleanup(stop)
	return stop
}

func (g *group) apply() {
	testenv.Eventually(g.t, patience, "the pipeline is applied", func() bool {
		_, err := g.workers[0].Client().ApplyPipeline(g.t.Context(), g.file) // it fails during a rebalance
		return err == nil
	})
}

func (g *group) awaitStreaming() {
	testenv.Eventually(g.t, 10*time.Minute, "the table streams", func() bool {
		time.Sleep(200 * time.Millisecond)
		status, err := g.workers[0].Client().PipelineStatus(g.t.Context(), g.file.Name)
		return err == nil && status.State == api.TableStreaming && len(status.Tables) == 1
	})
}

func (g *group) awaitEqual() {
	const summary = "SELECT count(*) || ' ' || sum(id::bigint * n) FROM t"
	testenv.Eventually(g.t, 2*patience, "the target equals the source", func() bool {
		var want, got string
		must(g.t, g.source.QueryRow(summary).Scan(&want))
		return g.target.QueryRow(summary).Scan(&got) == nil && got == want
	})
}

var loadedRowsSeries = regexp.MustCompile(`(?m)^penstock_pipeline_loaded_rows_total\S+ (\S+)$`)

// loadedRows returns how many rows each worker has loaded.
func (g *group) loadedRows() (counts []float64) {
	for _, worker := range g.workers {
		response, err := http.Get(worker.REST + "/metrics")
		must(g.t, err)
		text, err := io.ReadAll(response.Body)
		must(g.t, err)
		must(g.t, response.Body.Close())

		var count float64
		if match := loadedRowsSeries.FindSubmatch(text); match != nil {
			count, err = strconv.ParseFloat(string(match[1]), 64)
			must(g.t, err)
		}
		counts = append(counts, count)
	}
	return counts
}

func TestAllWorkersTakePartInALoadAndOneMayBeKilled(t *testing.T) {
	tier.In(t, tier.Oracle)
	const rows = 100_000
	g := startGroup(t, testenv.StartKafka(t), rows)
	stop := g.keepUpdating(rows)

	// The updates may scatter the keys before the load begins. A large range then counts only at its end, so it must be short.
	g.file.Loads.RowsPerSecond, g.file.Loads.MaxRangeTime = 200, "30s"
	g.apply()
	testenv.Eventually(t, 2*patience, "each worker has loaded rows", func() bool { return slices.Min(g.loadedRows()) > 0 })
	for _, worker := range g.workers {
		testenv.Eventually(t, patience, "each worker shows the lag, which only the leader records", func() bool {
			var series api.PipelineSeries
			err := worker.Client().Get(t.Context(), "/pipelines/shop/series", &series)
			isPositive := func(value *float64) bool { return value != nil && *value > 0 }
			return err == nil && slices.ContainsFunc(series.Delay, isPositive) && slices.ContainsFunc(series.Loaded, isPositive)
		})
	}

	// The worker that is killed has the source's task in some runs.
	g.workers[2].Kill()
	g.workers[2].Start(t)
	g.file.Loads.RowsPerSecond = 0
	g.apply()
	g.awaitStreaming()
	stop()
	g.awaitEqual()
}

// BenchmarkThreeWorkers reports the smallest share of the rows that a worker has loaded, and the share of the CPU that only one
// process can take. The worker with the lowest CPU time for a row gives the cost of a row, and all CPU time above that counts as
// serial. The CPU times are those of the workers and their plugins.
func BenchmarkThreeWorkers(b *testing.B) {
	const rows = 10_000_000
	g := startGroup(b, testenv.StartKafkaForBenchmarks(b), rows)
	stop := g.keepUpdating(rows)

	// Plugins that only load end after a while, so their time is read while they run.
	seconds := []map[int]float64{{}, {}, {}}
	sample := func() {
		for i, worker := range g.workers {
			for _, pid := range append(pluginsOf(worker.PID()), worker.PID()) {
				seconds[i][pid] = max(seconds[i][pid], process.CPU(pid).Seconds())
			}
		}
	}
	sample()
	atStart := make([]float64, len(g.workers))
	for i, worker := range g.workers {
		atStart[i] = seconds[i][worker.PID()]
	}

	began, loaded := time.Now(), make(chan struct{})
	var sampling sync.WaitGroup
	sampling.Go(func() {
		for ; !wait.IsClosed(loaded); time.Sleep(250 * time.Millisecond) {
			sample()
		}
	})
	g.apply()
	g.awaitStreaming()
	took := time.Since(began)
	close(loaded)
	sampling.Wait()
	stop()
	g.awaitEqual()

	counts, total, perRow := g.loadedRows(), 0.0, []float64{}
	for i := range g.workers {
		own := -atStart[i]
		for _, s := range seconds[i] {
			own += s
		}
		total, perRow = total+own, append(perRow, own/counts[i])
	}
	b.ReportMetric(rows/took.Seconds(), "rows/s")
	b.ReportMetric(100*slices.Min(counts)/rows, "%-least-share")
	b.ReportMetric(100*(total-slices.Min(perRow)*rows)/total, "%-serial-CPU")
	b.ReportMetric(total, "CPU-s")
}
