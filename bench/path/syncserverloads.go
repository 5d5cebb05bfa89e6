package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// serverLoadsSection times the first load of two PostgreSQL databases into one table, beside that of one database which
// has the same two tables.
func serverLoadsSection(rows, repeats int) error {
	from, to, stopServers, err := startTwoPostgres()
	if err != nil {
		return err
	}
	defer stopServers()

	if err := postgresDatabase(from).exec("create database eu", "create database us"); err != nil {
		return err
	}
	for i, database := range []string{"eu", "us", "postgres", "postgres"} {
		create := "create table orders_$n " + scopeColumns + "; insert into orders_$n " + scopeRows
		for _, statement := range []string{forPart(create, i, rows/2*scopeParts), "vacuum analyze"} {
			if err := execOn(from.URL(database), statement); err != nil {
				return err
			}
		}
	}

	sources := []string{
		fmt.Sprintf("source: {url: %q}", from.URL("postgres")),
		fmt.Sprintf("sources: {eu: {url: %q}, us: {url: %q}}", from.URL("eu"), from.URL("us")),
	}
	for _, plugin := range []string{"jdbc", "iceberg"} {
		seconds := [2][]float64{make([]float64, repeats), make([]float64, repeats)}
		for i := range 2 * repeats {
			if seconds[i%2][i/2], err = timeMergedLoad(to, sources[i%2], plugin, rows); err != nil {
				return err
			}
		}
		slices.Sort(seconds[0])
		slices.Sort(seconds[1])
		one, two := seconds[0][repeats/2], seconds[1][repeats/2]
		fmt.Printf("%d rows through %s: one source %.1f s, two servers %.1f s, ratio %.2f\n", rows, plugin, one, two, one/two)
	}
	return nil
}

func timeMergedLoad(to *testenv.Postgres, sources, plugin string, rows int) (seconds float64, _ error) {
	run, err := newSyncRunWith("postgres", plugin)
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(run.dir)

	target := to.URL("postgres")
	if plugin == "iceberg" {
		target = run.urlOf(plugin)
	}
	command := run.command("sync", "-f", "-", "--once")
	command.Stdin = strings.NewReader(fmt.Sprintf(
		"name: shop\n%s\ntargets: {copy: {url: %q}}\ntables: [{match: 'orders_*', to: merged.orders}]", sources, target))
	took, _, err := measureCommand(command, "")
	if err != nil {
		return 0, err
	}

	if plugin == "iceberg" {
		err = checkLakeRows(run.dir+"/lake/merged/orders", rows)
	} else if err = awaitNumber(target, "select count(*) from merged.orders", rows); err == nil {
		err = postgresDatabase(to).exec("drop schema merged cascade", "checkpoint")
	}
	_, _, deleteErr := measureCommand(run.command("pipeline", "delete", "shop", "--yes"), "")
	return took.seconds, errors.Join(err, deleteErr)
}
