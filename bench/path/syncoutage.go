package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/wait"
)

// outageSection loads a table from PostgreSQL into another PostgreSQL, which goes down when the first rows have arrived. It
// stays down for longer than the source takes to read all rows.
func outageSection(rows, _ int) error {
	from, to, stopServers, err := startTwoPostgres()
	if err != nil {
		return err
	}
	defer stopServers()
	if err := createPostgresTable(from, rows); err != nil {
		return err
	}

	outage := time.Minute + time.Duration(rows)*4*time.Microsecond
	fmt.Printf("\n%d rows from PostgreSQL into PostgreSQL, which is down for %s\n", rows, outage)
	_, err = loadIntoPostgres(to, rows, func(url string) (cost, error) {
		return cost{}, postgresSource(from, rows).loadThroughOutage(to, url, outage)
	})
	return err
}

// loadThroughOutage runs a pipeline until the outage ends, since --once would give up, and then lets it finish.
func (s source) loadThroughOutage(server *testenv.Postgres, target string, outage time.Duration) (err error) {
	run, err := newSyncRun()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, run.remove(s.pipeline)) }()

	running, stop := context.WithCancel(context.Background())
	command := exec.CommandContext(running, run.program, run.command("sync", s.url, target).Args[1:]...)
	command.Cancel = func() error { return errors.Join(command.Process.Signal(os.Interrupt), os.ErrProcessDone) }

	var interruption errgroup.Group
	interruption.Go(func() error {
		defer stop()
		return interrupt(running, server, target, outage)
	})
	during, _, err := measureCommand(command, run.dataDir())
	stop()
	if err := errors.Join(err, interruption.Wait()); err != nil {
		return err
	}

	after, err := run.once(s.url, target)
	if err == nil {
		fmt.Printf("  the data directory takes at most %.0f MB during the outage, and %.0f MB after it\n", during.diskMB, after.diskMB)
	}
	return err
}

// interrupt stops a server for a while, as soon as shop.orders has a row.
func interrupt(running context.Context, server *testenv.Postgres, url string, outage time.Duration) error {
	for wait.Sleep(running, 100*time.Millisecond) {
		if _, err := queryNumber(url, "select 1 from shop.orders limit 1"); err == nil {
			server.Stop()
			time.Sleep(outage)
			return server.Start()
		}
	}
	return errors.New("the pipeline has ended before the outage")
}
