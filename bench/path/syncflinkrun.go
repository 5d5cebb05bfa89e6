package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/client"

	"github.com/penstockio/penstock/internal/test/testenv"
)

const (
	turnovers          = 2
	samplesPerTurnover = 4
	rowsPerStatement   = 500
)

// turnoverRun takes one writer through a load, steady updates and a backlog.
type turnoverRun struct {
	name string
	rows int

	random  *rand.Rand // has the same seed for each writer
	mysql   *testenv.MySQL
	conn    *client.Conn
	lake    *bucketLake
	process *watchedProcess

	steady, backlog turnoverPhase
	samples         []tableSample
	freshScan       time.Duration
}

// turnoverPhase has the figures from the first of some updates until the lake has the last one.
type turnoverPhase struct {
	bucketFigures
	updates int
}

func (p turnoverPhase) rate() float64 { return float64(p.updates) / p.elapsed.Seconds() }

func (p turnoverPhase) cpuMicrosPerChange() float64 {
	return 1e6 * p.cpu.Seconds() / float64(p.updates)
}

func (p turnoverPhase) bytesPerChange() float64 {
	return float64(p.store.BytesWritten) / float64(p.updates)
}

func (p turnoverPhase) String() string {
	return fmt.Sprintf("%.0f changes/s, %.1f µs of CPU and %.0f bytes for a change; %v",
		p.rate(), p.cpuMicrosPerChange(), p.bytesPerChange(), p.bucketFigures)
}

func (r *turnoverRun) printf(format string, args ...any) { printProgress(r.name, format, args...) }

func (r *turnoverRun) meter() lakeMeter { return lakeMeter{r.lake, r.process} }

func (r *turnoverRun) run(store *testenv.MinIO, scanner *lakeScanner) error {
	writer, err := newLakeWriter(r.name)
	if err != nil {
		return err
	}
	var servers cleanups
	testenv.OnStop(servers.run)
	defer servers.run()
	if err := r.startServers(store, &servers); err != nil {
		return err
	}

	if r.process, err = writer.start(r.mysql, r.lake); err != nil {
		return err
	}
	servers.add(r.process.stop)
	for _, step := range []func() error{r.awaitLoad, r.updateSteadily, r.applyBacklog} {
		if err := step(); err != nil {
			return err
		}
	}
	if output := r.process.tail(); len(output) > 0 {
		r.printf("the end of its output:\n%s", output)
	}
	r.process.stop()

	ofSource, sourceErr := checksumOfSource(r.conn, largeTable, "created")
	ofLake, lakeErr := writer.checksum(r.lake)
	if err := errors.Join(sourceErr, lakeErr, compareChecksums(largeTable, ofLake, ofSource)); err != nil {
		return err
	}
	r.printf("the lake has the same rows as MySQL")

	return r.measureScans(scanner)
}

func (r *turnoverRun) startServers(store *testenv.MinIO, servers *cleanups) (err error) {
	r.random = rand.New(rand.NewPCG(1, 1))

	r.mysql, err = testenv.NewMySQLVersion("8.4", // Flink CDC is made for MySQL 8
		"--innodb-buffer-pool-size=1G", "--innodb-redo-log-capacity=1G", "--default-time-zone=+00:00")
	if err != nil {
		return err
	}
	servers.add(r.mysql.Kill)
	if err := r.mysql.Exec(bucketWorkload{}.createTables(r.name, r.rows)...); err != nil {
		return err
	}
	if r.conn, err = connectMySQL(r.mysql, r.name); err != nil {
		return err
	}
	servers.add(func() { _ = r.conn.Close() })

	if r.lake, err = newBucketLake(store, r.name, servers); err != nil {
		return err
	}
	return addCatalogs([]*bucketLake{r.lake}, servers)
}

// update changes some rows, whose ids are one more than the indexes.
func (r *turnoverRun) update(conn *client.Conn, indexes []int) error {
	ids := make([]string, len(indexes))
	for i, index := range indexes {
		ids[i] = strconv.Itoa(index + 1)
	}

	const statement = "update %s force index (primary) set v = %d where id in (%s)"
	_, err := conn.Execute(fmt.Sprintf(statement, largeTable, r.lake.visible.next(largeTable), strings.Join(ids, ",")))
	return err
}

// catchUp changes one row, and waits until the lake has that change. A commit may have only a part of a larger statement.
func (r *turnoverRun) catchUp() error {
	const patience = 15 * time.Minute
	if err := r.update(r.conn, []int{0}); err != nil {
		return err
	}

	for began := time.Now(); r.lake.visible.countWaiting() > 0; time.Sleep(50 * time.Millisecond) {
		if err := errors.Join(r.process.checkRunning(), r.lake.watcher.Err()); err != nil {
			return err
		}
		if time.Since(began) > patience {
			return fmt.Errorf("the lake has not caught up within %v: %s", patience, r.process.tail())
		}
	}
	return nil
}

// awaitLoad returns when the writer follows the binlog. The first change may arrive with the load, but the second can't.
func (r *turnoverRun) awaitLoad() error {
	began := time.Now()
	for range 2 {
		if err := r.catchUp(); err != nil {
			return err
		}
	}

	r.printf("follows the binlog after %.0f s; processes %v, log %s", time.Since(began).Seconds(), r.process.pids(), r.process.log)
	return nil
}

// updateSteadily updates each row once in each turnover, in a random order. It notes the snapshots that will be scanned.
func (r *turnoverRun) updateSteadily() error {
	meter, updates := r.meter(), 0
	start := meter.mark()

	for range turnovers {
		order := r.random.Perm(r.rows)
		for part := range samplesPerTurnover {
			partStart, indexes := meter.mark(), order[part*r.rows/samplesPerTurnover:(part+1)*r.rows/samplesPerTurnover]
			for batch := range slices.Chunk(indexes, rowsPerStatement) {
				time.Sleep(time.Until(start.at.Add(time.Duration(updates) * time.Second / time.Duration(*turnoverRate))))
				if err := errors.Join(r.update(r.conn, batch), r.process.checkRunning()); err != nil {
					return err
				}
				updates += len(batch)
			}

			r.samples = append(r.samples, tableSample{Commit: r.lake.visible.latestCommit(largeTable)})
			r.printf("%.2f turnovers: %v", float64(updates)/float64(r.rows), turnoverPhase{meter.since(partStart), len(indexes)})
		}
	}

	if err := r.catchUp(); err != nil {
		return err
	}
	r.steady = turnoverPhase{meter.since(start), updates}
	r.printf("steady: %v\n  requests: %v", r.steady, r.steady.store)

	// Flink only logs a failure of its table maintenance. The figures would then be those of a writer without it.
	const commitsWithMaintenance = 20
	if maintained := r.steady.allCommits - r.steady.commits; maintained < r.steady.commits/commitsWithMaintenance {
		return fmt.Errorf("table maintenance has made only %d commits: %s", maintained, r.process.tail())
	}
	return nil
}

// applyBacklog updates each row in transactions that all stay open, and then commits them. So the whole backlog reaches
// the binlog at once, while the writer is running and warm. Stopping the writer would measure its restart too.
func (r *turnoverRun) applyBacklog() error {
	const transactions = 100

	var open []*client.Conn
	for indexes := range slices.Chunk(r.random.Perm(r.rows), (r.rows+transactions-1)/transactions) {
		conn, err := connectMySQL(r.mysql, r.name)
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close() }()
		open = append(open, conn)

		if err := conn.Begin(); err != nil {
			return err
		}
		for batch := range slices.Chunk(indexes, rowsPerStatement) {
			if err := r.update(conn, batch); err != nil {
				return err
			}
		}
	}

	start := r.meter().mark()
	for _, conn := range open {
		if err := conn.Commit(); err != nil {
			return err
		}
	}
	if err := r.catchUp(); err != nil {
		return err
	}

	r.backlog = turnoverPhase{r.meter().since(start), r.rows}
	r.printf("backlog: %.1f s, %.0f changes/s, %.1f µs of CPU for a change, %.0f MB",
		r.backlog.elapsed.Seconds(), r.backlog.rate(), r.backlog.cpuMicrosPerChange(), r.backlog.peakMB)
	return nil
}

// measureScans scans the sampled snapshots by time travel. Scans during the updates would compete with the writer, and a
// pause for them would give table maintenance time that it does not have under a steady load.
func (r *turnoverRun) measureScans(scanner *lakeScanner) error {
	metadata, err := r.lake.findIceberg(largeTable)
	if err != nil {
		return err
	}
	snapshotOf := func(s tableSample) string {
		return fmt.Sprintf("iceberg_scan('%s', snapshot_from_id = %d)", metadata, s.Snapshot)
	}

	if r.name == "penstock" { // each writer's table has the same rows, and DuckDB reads this one fastest
		if err := scanner.makeFreshCopy(snapshotOf(r.samples[len(r.samples)-1])); err != nil {
			return err
		}
	}
	if r.freshScan, err = scanner.scanFreshCopy(); err != nil {
		return err
	}

	for i := range r.samples {
		s := &r.samples[i]
		if s.scan, s.scanErr = scanner.scan(snapshotOf(*s)); s.scanErr != nil && !errors.Is(s.scanErr, errSlowScan) {
			r.printf("%v", s.scanErr)
		}
		r.printf("scan after %.2f turnovers: %s", float64(i+1)/samplesPerTurnover, s.describe(r.freshScan))
	}
	return nil
}
