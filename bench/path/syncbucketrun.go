package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/wait"
)

type bucketSettings struct {
	largeRows int
	length    time.Duration // after the warm-up
	window    time.Duration // the last part of the length, which is judged
}

// bucketRun is one workload with one catalog.
type bucketRun struct {
	bucketSettings
	workload   bucketWorkload
	name       string
	database   string
	hasCatalog bool

	servers  *cleanups
	mysql    *testenv.MySQL
	lake     *bucketLake
	pipeline *bucketPipeline
}

func (r *bucketRun) printf(format string, args ...any) { printProgress(r.name, format, args...) }

// load creates the tables, starts the pipeline, and waits until the lake has all rows.
func (r *bucketRun) load() (err error) {
	w := r.workload
	if err := r.mysql.Exec(w.createTables(r.database, r.largeRows)...); err != nil {
		return err
	}

	rule, target := map[string]any{"match": "*"}, r.lake.target("iceberg")
	if w.isDelta {
		target = r.lake.target("delta")
	}
	if w.partitionBy != "" {
		rule["partition_by"] = []string{w.partitionBy}
	}
	if w.freshness != "" {
		target["freshness"] = w.freshness
	}
	if r.pipeline, err = newBucketPipeline(mysqlSource(r.mysql, r.database, 0), rule, target); err != nil {
		return err
	}

	began := time.Now()
	if err := r.pipeline.start(); err != nil {
		return err
	}
	r.servers.add(r.pipeline.stop)
	if err := r.pipeline.awaitLoad(len(w.tables())); err != nil {
		return err
	}

	r.printf("the first load: %.0f s, %d requests, %.0f MB of memory; processes %v, REST API %s, log %s",
		time.Since(began).Seconds(), r.lake.counts().store.Total(), r.pipeline.since(usageMark{}).peakMB,
		r.pipeline.pids(), r.pipeline.client.Base, r.pipeline.log)
	return r.lake.watcher.Err()
}

// measure makes the changes, and prints the figures. The changes go on until the run holds the lock, so that penstock
// pipeline wait finds the usual backlog, and does not compete with the same command of another run.
func (r *bucketRun) measure(oneAtATime *sync.Mutex) error {
	changing, stopChanges := context.WithCancel(context.Background())
	defer stopChanges()
	group, ctx := errgroup.WithContext(changing)
	group.Go(func() error { return r.makeChanges(ctx) })

	figures, err := r.watch(ctx)
	if err == nil {
		r.report(figures)
	}

	oneAtATime.Lock()
	defer oneAtATime.Unlock()
	stopChanges()
	if err := errors.Join(group.Wait(), err); err != nil {
		return err
	}
	return r.measureWait()
}

func (r *bucketRun) makeChanges(ctx context.Context) error {
	if r.workload.isIdle() {
		return nil
	}
	conn, err := connectMySQL(r.mysql, r.database)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()

	changes := &bucketChanges{bucketWorkload: r.workload, largeRows: r.largeRows, visible: r.lake.visible, replaced: map[int]int{}}
	for step, began := 0, time.Now(); ctx.Err() == nil; step++ {
		time.Sleep(time.Until(began.Add(time.Duration(step) * time.Second / bucketUpdatesPerSecond)))
		for _, statement := range changes.statements(step) {
			result, err := conn.Execute(statement)
			if err != nil {
				return fmt.Errorf("running %s: %w", statement, err)
			}
			if result.AffectedRows != 1 {
				return fmt.Errorf("%s has changed %d rows", statement, result.AffectedRows)
			}
		}
	}
	return nil
}

// watch prints the figures of each minute, and returns those of the window.
func (r *bucketRun) watch(ctx context.Context) (bucketFigures, error) {
	began, end := time.Now(), *warmUp+r.length
	windowStart := end - r.window

	moments := []time.Duration{windowStart, end}
	for at := *warmUp; at < end; at += time.Minute {
		moments = append(moments, at)
	}
	slices.Sort(moments)

	meter := lakeMeter{r.lake, r.pipeline.watchedProcess}
	minute, window := meter.mark(), bucketMark{}
	for _, at := range slices.Compact(moments) {
		if !wait.Sleep(ctx, time.Until(began.Add(at))) {
			return bucketFigures{}, ctx.Err()
		}
		if err := errors.Join(r.pipeline.checkRunning(), r.lake.watcher.Err()); err != nil {
			return bucketFigures{}, err
		}

		line := meter.since(minute).String()
		minute = meter.mark()
		if at == windowStart {
			window = minute
		} else if at > windowStart {
			soFar := meter.since(window)
			line += fmt.Sprintf(" | window: $%.0f, %.1f %%, lag %.0f s",
				soFar.dollars(), soFar.corePercent(), soFar.worstLag.Seconds())
		}
		r.printf("%4.1f min: %s | status: %s", at.Minutes(), line, r.pipeline.describeStatus())
	}
	return meter.since(window), nil
}

func (r *bucketRun) measureWait() error {
	waiting, began := r.lake.visible.countWaiting(), time.Now()
	if err := r.pipeline.wait(); err != nil {
		return err
	}
	seconds, peakMB := time.Since(began).Seconds(), r.pipeline.since(usageMark{}).peakMB

	r.printf("%s", judge(fmt.Sprintf("wait with %d waiting changes, seconds", waiting), seconds, r.workload.limits.waitSeconds))
	r.printf("%s", judge("peak memory from the load to the wait, MB", peakMB, bucketMemoryLimitMB))

	for range 50 { // the watcher may be a moment behind
		if waiting = r.lake.visible.countWaiting(); waiting == 0 {
			return r.lake.watcher.Err()
		}
		time.Sleep(100 * time.Millisecond)
	}
	return errors.Join(fmt.Errorf("after the wait, %d changes are in no commit", waiting), r.lake.watcher.Err())
}

// compare returns an error unless each table has the rows of the source.
func (r *bucketRun) compare() error {
	conn, err := connectMySQL(r.mysql, r.database)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()

	w, checksumOfLake := r.workload, r.lake.checksumOfIceberg
	if w.isDelta {
		checksumOfLake = r.lake.checksumOfDelta
	}
	for _, table := range w.tables() {
		ofSource, sourceErr := checksumOfSource(conn, table, w.timeColumn())
		ofLake, lakeErr := checksumOfLake(table, w.timeColumn())
		if err := errors.Join(sourceErr, lakeErr); err != nil {
			return fmt.Errorf("comparing the table %s: %w", table, err)
		}
		if err := compareChecksums(table, ofLake, ofSource); err != nil {
			return err
		}
	}

	r.printf("the lake has the same rows as MySQL (tables: %d)", len(w.tables()))
	return nil
}

// measureDrop drops some idle tables in the lake, and measures how long it takes until the pipeline has created the last of
// them again. The tables are inspected in turn, so a single one would not show the longest time.
func (r *bucketRun) measureDrop() error {
	const count, patience = 10, 20 * time.Minute
	if !*dropsTables || r.workload.limits.dropSeconds == 0 {
		return nil
	}

	var dropped []string
	began := time.Now()
	for i := range count {
		table := smallTable(i * r.workload.smallTables / count)
		if err := r.lake.drop(table); err != nil {
			return fmt.Errorf("dropping the table %s: %w", table, err)
		}
		dropped = append(dropped, table)
	}

	for ; len(dropped) > 0; time.Sleep(time.Second) {
		if time.Since(began) > patience {
			return fmt.Errorf("the dropped tables %v are not noticed within %v", dropped, patience)
		}
		dropped = slices.DeleteFunc(dropped, func(table string) bool { return r.lake.visible.latestCommit(table).At.After(began) })
	}

	title := fmt.Sprintf("until the last of %d dropped tables is back, seconds", count)
	r.printf("%s", judge(title, time.Since(began).Seconds(), r.workload.limits.dropSeconds))
	return nil
}
