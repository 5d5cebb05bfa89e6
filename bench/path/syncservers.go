package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// serversSection merges 1 and 16 databases of two servers into one Iceberg table, and reports the memory for each source.
// The 16 databases have so many rows together.
func serversSection(rows, _ int) error {
	const sources = 16

	var urls []string
	for range 2 {
		server, err := testenv.StartMySQL()
		if err != nil {
			return err
		}
		defer server.Stop()

		for range sources / 2 {
			name := fmt.Sprint("shop_", len(urls))
			urls = append(urls, mysqlSource(server, name, 0).url)
			err := server.Exec("CREATE DATABASE "+name, "SET cte_max_recursion_depth = 1000000000", fmt.Sprintf(
				`CREATE TABLE %s.orders (id BIGINT PRIMARY KEY)
				WITH RECURSIVE n (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM n WHERE id < %d)
				SELECT id, id %% 50000 AS customer, CONCAT('note for ', id) AS note, NOW() AS created FROM n`,
				name, rows/sources))
			if err != nil {
				return err
			}
		}
	}

	one, err := mergeServers(urls[:1], rows/sources)
	if err != nil {
		return err
	}
	all, err := mergeServers(urls, rows/sources)
	if err != nil {
		return err
	}

	for i, title := range []string{"the first load", "a restart without changes"} {
		a, b := one[i].togetherMB, all[i].togetherMB
		fmt.Printf("%s: 1 source %.0f MB, %d sources %.0f MB, each further source %.1f MB (%.1f MB with shared pages)\n",
			title, a, sources, b, (b-a)/(sources-1), (all[i].residentMB-one[i].residentMB)/(sources-1))
	}
	return nil
}

// mergeServers returns the costs of a pipeline's first run and of its second.
func mergeServers(urls []string, rowsOfEach int) (costs [2]cost, _ error) {
	run, err := newSyncRunWith("mysql", "iceberg")
	if err != nil {
		return costs, err
	}
	defer os.RemoveAll(run.dir)

	file := fmt.Sprintf("name: shop\ntargets: {lake: {url: %q}}\nsources:\n", run.urlOf("iceberg"))
	for i, url := range urls {
		file += fmt.Sprintf("  s%d: {url: %q}\n", i, url)
	}
	file += "tables: [{match: orders, to: all.orders}]\n"

	for i := range costs {
		command := run.command("sync", "-f", "-", "--once")
		command.Stdin = strings.NewReader(file)
		if costs[i], _, err = measureCommand(command, ""); err != nil {
			return costs, err
		}
	}

	return costs, checkLakeRows(run.dir+"/lake/all/orders", rowsOfEach*len(urls))
}

// checkLakeRows returns an error unless DuckDB counts so many rows in the Iceberg table in a folder.
func checkLakeRows(folder string, rows int) error {
	result, err := testenv.DuckDB(fmt.Sprintf("SELECT count(*) FROM iceberg_scan('%s')", folder))
	if want := strconv.Itoa(rows); err == nil && result.Rows[0][0] != want {
		err = fmt.Errorf("the table has %s rows instead of %s", result.Rows[0][0], want)
	}
	return err
}
