package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// This file runs the fastest tools that we know, DuckDB and apitap.

// pythonWithPeers installs the peers, and returns their interpreter.
func pythonWithPeers() (string, error) {
	return filepath.Join(testenv.Cache(), "load-peers", "bin", "python"), testenv.Install("load-peers")
}

// runPeers runs a command of peers.py.
func runPeers(args ...string) (cost, string, error) {
	python, err := pythonWithPeers()
	if err != nil {
		return cost{}, "", err
	}

	script := filepath.Join(testenv.Root(), "bench/path/testdata/peers.py")
	c, output, err := measureCommand(exec.Command(python, append([]string{script}, args...)...), "")
	return c, string(output), err
}

// measurePeer returns the cost of a peer with the times that it has measured itself.
func measurePeer(args ...string) (cost, error) {
	c, output, err := runPeers(args...)
	if err == nil {
		lines := strings.Split(strings.TrimSpace(output), "\n")
		_, err = fmt.Sscan(lines[len(lines)-1], &c.seconds, &c.cpuSeconds)
	}
	return c, err
}

// loadWithPeer returns the arm in which a peer writes a Parquet file.
func (s source) loadWithPeer(peer, table string) arm {
	return arm{peer + " into Parquet", func() (cost, error) {
		folder := testenv.TempDir("pspeer")
		c, err := measurePeer(peer, s.url, table, filepath.Join(folder, "table.parquet"))
		if err == nil {
			c.columnsMB, err = measureFiles(folder, s.rows)
		}
		return c, errors.Join(err, os.RemoveAll(folder))
	}}
}

// fastestBacklog compares how fast a backlog with an update for each row of shop.orders gets from one PostgreSQL server into another.
// The same backlog in MySQL, which goes into the same target server, shows what the kind of source costs.
func fastestBacklog(rows, rounds int) error {
	from, to, stopServers, err := startTwoPostgres()
	if err != nil {
		return err
	}
	defer stopServers()

	mysql, err := startMySQLWithOrders(rows)
	if err != nil {
		return err
	}
	defer mysql.Stop()

	mysqlRun, runErr := newSyncRun()
	mysqlCopyURL, copyErr := emptyDatabase(to, "from_mysql")
	if err := errors.Join(runErr, copyErr); err != nil {
		return err
	}
	defer os.RemoveAll(mysqlRun.dir)

	run, runErr := newSyncRun()
	ourURL, ourErr := emptyDatabase(to, "ours")
	theirURL, theirErr := emptyDatabase(to, "theirs")
	if err := errors.Join(runErr, ourErr, theirErr, createPostgresTable(from, rows)); err != nil {
		return err
	}
	defer os.RemoveAll(run.dir)

	url := from.URL("postgres")
	ours := func() (cost, error) { return run.once(url, ourURL) }
	fromMySQL := func() (cost, error) { return mysqlRun.once(mysqlSource(mysql, "shop", rows).url, mysqlCopyURL) }
	theirs := func() (cost, error) { return measurePeer("changes", url, "shop.orders", theirURL) }
	for _, load := range []func() (cost, error){ours, fromMySQL, theirs} {
		if _, err := load(); err != nil {
			return err
		}
	}

	err = race{
		title:   fmt.Sprintf("a backlog of %d updates to distinct keys in random order, from PostgreSQL into PostgreSQL", rows),
		count:   rows,
		unit:    "row",
		ours:    []arm{{"penstock sync --once", ours}, {"the same from MySQL", fromMySQL}},
		peers:   []arm{{"apitap, log_based", theirs}},
		prepare: func() error { return updateEachOrder(from, mysql, rows) },
	}.run(rounds)
	if err != nil {
		return err
	}

	const sum = "select sum(quantity)::bigint from "
	want, err := queryNumber(url, sum+"shop.orders")
	if err != nil {
		return err
	}

	// In this mode, apitap drops the schema.
	copies := map[string]string{ourURL: "shop.orders", mysqlCopyURL: "shop.orders", theirURL: "public.orders"}
	for target, table := range copies {
		if got, err := queryNumber(target, sum+table); err != nil || got != want {
			return errors.Join(fmt.Errorf("the quantities add up to %d, but to %d in %s", want, got, target), err)
		}
	}
	return nil
}

// updateEachOrder commits the same transactions of a thousand updates in both servers.
func updateEachOrder(postgres *testenv.Postgres, mysql *testenv.MySQL, rows int) error {
	var updates []string
	for numbers := range slices.Chunk(rand.Perm(rows), 1000) {
		updates = append(updates, updateOrders(numbers))
	}
	return errors.Join(mysql.Exec(updates...), postgresDatabase(postgres).exec(append(updates, "checkpoint")...))
}
