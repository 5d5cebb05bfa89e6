package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/wait"
)

// comparedTarget starts a target for the section sync-compare, and returns its settings.
type comparedTarget struct {
	title, plugin string
	start         func(rows int, servers *cleanups) (map[string]any, error)
}

var comparedTargets = []comparedTarget{
	{"PostgreSQL", "jdbc", func(_ int, servers *cleanups) (map[string]any, error) {
		server, err := startPostgres()
		if err != nil {
			return nil, err
		}
		servers.add(server.Stop)
		return map[string]any{"url": server.URL("postgres")}, nil
	}},
	{"Elasticsearch", "elasticsearch", func(rows int, servers *cleanups) (map[string]any, error) {
		const maxWarmUpRows = 500_000
		server, err := startWarmElasticsearch(min(rows/2, maxWarmUpRows))
		if err != nil {
			return nil, err
		}
		servers.add(server.Stop)
		return map[string]any{"url": "elasticsearch+" + server.URL}, nil
	}},
	{"Iceberg in a bucket 50 ms away", "iceberg", func(_ int, servers *cleanups) (_ map[string]any, err error) {
		lake := &bucketLake{folder: "shop"}
		if lake.store, err = testenv.NewMemoryMinIO(lakeBucket); err != nil {
			return nil, err
		}
		servers.add(lake.store.Remove)
		if lake.writerToStore, err = startDelayingProxy(lake.store.URL, nil, servers); err != nil {
			return nil, err
		}
		return lake.target("iceberg"), nil
	}},
}

// compareSection times a resync by comparison beside one by a load, from MySQL into three targets. Each time lasts from the
// command until penstock pipeline wait returns, while 200 random rows a second are updated.
func compareSection(rows, _ int) error {
	mysql, err := startMySQLWithOrders(rows)
	if err != nil {
		return err
	}
	defer mysql.Stop()

	for _, target := range comparedTargets {
		if isChosen, err := regexp.MatchString(*onlyCells, target.title); err != nil {
			return err
		} else if !isChosen {
			continue
		}

		fmt.Printf("\n%d rows from MySQL into %s, under writes\n", rows, target.title)
		if err := (&compareBench{mysql: mysql, rows: rows}).measureIn(target); err != nil {
			return fmt.Errorf("%s: %w", target.title, err)
		}
	}
	return nil
}

type compareBench struct {
	*bucketPipeline
	mysql *testenv.MySQL
	rows  int

	load time.Duration // 0 until it is measured
}

func (b *compareBench) measureIn(target comparedTarget) error {
	var servers cleanups
	defer servers.run()
	settings, err := target.start(b.rows, &servers)
	if err != nil {
		return err
	}

	s := mysqlSource(b.mysql, "shop", b.rows)
	if b.bucketPipeline, err = newPipelineInto(target.plugin, s, map[string]any{"match": "shop.orders"}, settings); err != nil {
		return err
	}
	defer os.RemoveAll(b.run.dir)
	if err := b.start(); err != nil {
		return err
	}
	defer b.stop()
	if err := b.awaitLoad(1); err != nil {
		return err
	}

	ctx, stopWrites := context.WithCancel(context.Background())
	var writes errgroup.Group
	writes.Go(func() error { return b.updateRandomRows(ctx) })
	err = b.measure()
	stopWrites()
	return errors.Join(err, writes.Wait())
}

func (b *compareBench) updateRandomRows(ctx context.Context) error {
	const perStatement, interval = 20, 100 * time.Millisecond
	db, err := sql.Open("mysql", fmt.Sprintf("root@tcp(127.0.0.1:%d)/shop", b.mysql.Port))
	if err != nil {
		return err
	}
	defer func() { _ = db.Close() }()

	for err == nil && wait.Sleep(ctx, interval) {
		ids := "0"
		for range perStatement {
			ids += fmt.Sprint(",", 1+rand.IntN(b.rows))
		}
		_, err = db.Exec("update orders set customer = customer + 1 where id in (" + ids + ")")
	}
	return err
}

func (b *compareBench) measure() (err error) {
	if b.load, err = b.time("a resync by a load", func() error { return b.resync() }); err != nil {
		return err
	}
	if _, err := b.time("verify, with no difference", b.verify); err != nil {
		return err
	}

	for _, differing := range []int{min(damagedRows, b.rows/100), b.rows / 10} {
		if err := b.changeUnlogged(differing); err != nil {
			return err
		}
		title := fmt.Sprintf("a comparison, %d rows differ", differing)
		if _, err := b.time(title, func() error { return b.resync("--compare") }); err != nil {
			return err
		}
		if err := b.verify(); err != nil {
			return err
		}
	}
	return nil
}

// changeUnlogged changes so many scattered rows without the binlog. Its transactions are short, so that other writes go on.
func (b *compareBench) changeUnlogged(count int) error {
	const span = 100_000
	statements := []string{"set sql_log_bin = 0", "set session transaction isolation level read committed"}
	for first := 1; first <= b.rows; first += span {
		statements = append(statements, fmt.Sprintf("update shop.orders set quantity = quantity + 1 "+
			"where id between %d and %d and id %% %d = 0", first, first+span-1, b.rows/count))
	}
	return b.mysql.Exec(statements...)
}

// pipelineCommand runs a command about the pipeline, and returns its output.
func (b *compareBench) pipelineCommand(verb string, args ...string) ([]byte, error) {
	args = append([]string{"pipeline", verb, b.name, "--url", b.client.Base}, args...)
	output, err := exec.Command(b.run.program, args...).Output()
	if exit, hasExited := errors.AsType[*exec.ExitError](err); hasExited {
		err = fmt.Errorf("penstock pipeline %s: %w: %.1000s %.1000s", verb, err, exit.Stderr, output)
	}
	return output, err
}

func (b *compareBench) resync(flags ...string) error {
	if _, err := b.pipelineCommand("resync", append([]string{"orders"}, flags...)...); err != nil {
		return err
	}
	return b.wait()
}

// verify returns an error unless the target is equal to the source.
func (b *compareBench) verify() error {
	_, err := b.pipelineCommand("verify")
	return err
}

// time prints how long some work takes, and its CPU time in Penstock and in all servers.
func (b *compareBench) time(title string, work func() error) (time.Duration, error) {
	cpu := func() (ours, servers time.Duration) {
		for _, pid := range descendants(os.Getpid()) {
			servers += process.CPUWithEndedChildren(pid)
		}
		for _, pid := range b.pids() {
			ours += process.CPUWithEndedChildren(pid)
		}
		return ours, servers - ours
	}

	// What the step before has left, such as a compaction or a vacuum, must not count for this one.
	const window, idleCPU, patience = 3 * time.Second, time.Second, 2 * time.Minute
	oursBefore, serversBefore := cpu()
	for deadline, isIdle := time.Now().Add(patience), false; !isIdle && time.Now().Before(deadline); {
		earlier := oursBefore + serversBefore
		time.Sleep(window)
		oursBefore, serversBefore = cpu()
		isIdle = oursBefore+serversBefore-earlier < idleCPU
	}

	began := time.Now()
	if err := work(); err != nil {
		return 0, err
	}
	took := time.Since(began)
	ours, servers := cpu()

	perRow := func(d time.Duration) float64 { return d.Seconds() * 1e6 / float64(b.rows) }
	fmt.Printf("  %-36s %6.1f s %6.2f µs of CPU a row, and %6.2f in the servers", title, took.Seconds(),
		perRow(ours-oursBefore), perRow(servers-serversBefore))
	if b.load > 0 {
		fmt.Printf("  %.2f of the load", took.Seconds()/b.load.Seconds())
	}
	fmt.Println()
	return took, nil
}
