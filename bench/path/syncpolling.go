package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// copySection compares penstock copy with the first load of penstock sync, and with dlt.
func copySection(rows, rounds int) error {
	server, err := startPostgres()
	if err != nil {
		return err
	}
	defer server.Stop()
	if err := createPostgresTable(server, rows); err != nil {
		return err
	}

	s := postgresSource(server, rows)
	return race{
		title: fmt.Sprintf("%d orders from PostgreSQL, once, into Iceberg", rows),
		count: rows,
		unit:  "row",
		ours:  []arm{{"penstock copy", s.copyIntoLake}, s.loadIntoLake("iceberg")},
		peers: []arm{{"dlt into Parquet", s.copyWithDLT}},
	}.run(rounds)
}

func (s source) copyIntoLake() (cost, error) {
	run, err := newSyncRun()
	if err != nil {
		return cost{}, err
	}
	defer os.RemoveAll(run.dir)

	c, _, err := measureCommand(run.command("copy", s.url, run.urlOf("iceberg")), run.dataDir())
	if err == nil {
		c.columnsMB, err = measureFiles(filepath.Join(run.dir, "lake"), s.rows)
	}
	return c, err
}

func (s source) copyWithDLT() (cost, error) {
	if _, err := pythonWithConnectorx(); err != nil {
		return cost{}, err
	}
	python, err := pythonWith([]string{"dlt", "sqlalchemy", "psycopg2"}, "dlt[sql_database]==1.31.0", "psycopg2-binary")
	if err != nil {
		return cost{}, err
	}
	folder := testenv.TempDir("psdlt")
	defer os.RemoveAll(folder)

	c, output, err := measureCommand(exec.Command(python, filepath.Join(testenv.Root(), "bench/path/testdata/dltcopy.py"), s.url, folder), "")
	if err == nil {
		_, err = fmt.Sscan(string(output), &c.seconds, &c.cpuSeconds)
	}
	if err == nil {
		c.columnsMB, err = measureFiles(filepath.Join(folder, "lake"), s.rows)
	}
	return c, err
}

// pollingSection measures the first load of a polled table, and a round with and without a cursor after 1,000 updates.
func pollingSection(rows, _ int) error {
	server, err := testenv.StartDefaultPostgres("shared_buffers=512MB", "max_wal_size=4GB", "autovacuum=off")
	if err != nil {
		return err
	}
	defer server.Stop()
	run, err := newSyncRunWith("postgres", "iceberg")
	if err = errors.Join(err, createPostgresTable(server, rows)); err != nil {
		return err
	}
	defer os.RemoveAll(run.dir)

	const update = "update shop.orders set quantity = quantity + 1, updated = now() where id <= 1000"
	fmt.Printf("\npolling %d orders from PostgreSQL into Iceberg; each step is a whole run of penstock sync --once\n", rows)
	for _, step := range []struct{ name, statement, cursor string }{
		{"the first load", "create index on shop.orders (updated)", "updated"},
		{"with a cursor", update, "updated"},
		{"without a cursor", update, ""},
	} {
		file := filepath.Join(run.dir, "shop.yaml")
		text := fmt.Appendf(nil, "{name: shop, source: {url: %q, changes: poll, every: 1h}, tables: [{match: orders, cursor: %q}], "+
			"targets: {lake: {url: %q}}}", server.URL("postgres"), step.cursor, run.urlOf("iceberg"))
		if err := errors.Join(os.WriteFile(file, text, 0o600), postgresDatabase(server).exec(step.statement, "analyze")); err != nil {
			return err
		}

		before, beforeErr := workOf(server)
		c, _, runErr := measureCommand(run.command("sync", "-f", file, "--once"), run.dataDir())
		after, afterErr := workOf(server)
		if err := errors.Join(beforeErr, runErr, afterErr); err != nil {
			return err
		}
		c.print(step.name, rows, "row")
		fmt.Printf("    the source has read %d rows with %.2f s of CPU; the hashes take %.0f MB\n", after.rows-before.rows,
			after.cpuSeconds-before.cpuSeconds, allocatedMB(filepath.Join(run.dataDir(), "hashes")))
	}
	return nil
}

// serverWork is what the sessions of PostgreSQL that have ended have done.
type serverWork struct {
	rows       int64
	cpuSeconds float64
}

func workOf(server *testenv.Postgres) (w serverWork, _ error) {
	const childUserTime, childSystemTime, ticksPerSecond = 15, 16, 100 // see proc_pid_stat(5)
	time.Sleep(time.Second)                                            // for the last sessions to end

	pidFile, pidErr := os.ReadFile(filepath.Join(server.Dir, "data", "postmaster.pid"))
	pid, _, _ := strings.Cut(string(pidFile), "\n")
	stat, statErr := os.ReadFile("/proc/" + pid + "/stat")
	rows, err := queryNumber(server.URL("postgres"), "select seq_tup_read + idx_tup_fetch from pg_stat_user_tables where relname = 'orders'")
	if err := errors.Join(pidErr, statErr, err); err != nil {
		return w, err
	}

	var user, system float64
	fields := strings.Fields(string(stat))
	_, err = fmt.Sscan(fields[childUserTime]+" "+fields[childSystemTime], &user, &system)
	return serverWork{int64(rows), (user + system) / ticksPerSecond}, err
}
