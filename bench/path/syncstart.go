package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/penstockio/penstock/bench/stats"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// startSection measures the time that every run of penstock sync --once takes, however few rows it has.
func startSection(rows, rounds int) error {
	postgres, err := startPostgres()
	if err != nil {
		return err
	}
	defer postgres.Stop()
	if err := createPostgresTable(postgres, rows); err != nil {
		return err
	}

	mysql, err := startMySQLWithOrders(rows)
	if err != nil {
		return err
	}
	defer mysql.Stop()

	copies, err := startPostgres()
	if err != nil {
		return err
	}
	defer copies.Stop()

	fmt.Printf("\npenstock sync --once from start to exit, rows: %d, median and range of %d rounds\n", rows, rounds)
	fmt.Printf("  %-26s %-42s %s\n", "route", "the first run", "a run with nothing to do")
	for _, target := range []string{"iceberg", "parquet", "postgres"} {
		for _, route := range []startRoute{
			{"PostgreSQL into " + target, postgresSource(postgres, rows), target, copies},
			{"MySQL into " + target, mysqlSource(mysql, "shop", rows), target, copies},
		} {
			if err := route.measure(rounds); err != nil {
				return fmt.Errorf("%s: %w", route.name, err)
			}
		}
	}
	return nil
}

// startRoute is a source with a kind of target.
type startRoute struct {
	name   string
	from   source
	scheme string
	copies *testenv.Postgres // the server for the scheme postgres
}

// measure prints the line of the route.
func (r startRoute) measure(rounds int) error {
	var firsts, seconds []cost
	for range rounds {
		run, err := newSyncRunWith("mysql", "postgres", "iceberg", "lake", "jdbc")
		if err != nil {
			return err
		}

		first, second, err := r.runTwice(run)
		if err := errors.Join(err, run.remove(r.from.pipeline)); err != nil {
			return err
		}
		firsts, seconds = append(firsts, first), append(seconds, second)
	}

	fmt.Printf("  %-26s %-42s %s\n", r.name, describeRuns(firsts), describeRuns(seconds))
	return nil
}

// runTwice returns the costs of a new pipeline's first two runs. It counts the rows in the target between them.
func (r startRoute) runTwice(run syncRun) (first, second cost, err error) {
	target := run.urlOf(r.scheme)
	load := func(url string) (cost, error) {
		target = url
		return run.once(r.from.url, url)
	}

	if r.scheme == "postgres" {
		first, err = loadIntoPostgres(r.copies, r.from.rows, load)
	} else if first, err = load(target); err == nil {
		err = checkRowsInFiles(filepath.Join(run.dir, "lake"), r.from.rows)
	}
	if err != nil {
		return first, second, err
	}

	second, err = load(target)
	return first, second, err
}

func describeRuns(costs []cost) string {
	var seconds, cpuSeconds []float64
	for _, c := range costs {
		seconds, cpuSeconds = append(seconds, c.seconds), append(cpuSeconds, c.cpuSeconds)
	}

	return fmt.Sprintf("%.2f s (%.2f to %.2f), %.2f s of CPU",
		stats.Median(seconds), slices.Min(seconds), slices.Max(seconds), stats.Median(cpuSeconds))
}
