package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/jackc/pgx/v5"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// startMySQLWithOrders starts a server with shop.orders. The caller has to stop it.
func startMySQLWithOrders(rows int) (*testenv.MySQL, error) {
	mysql, err := testenv.StartMySQL(testenv.FullSizeMySQL...)
	if err != nil {
		return nil, err
	}
	if err := createTable(mysql, rows); err != nil {
		mysql.Stop()
		return nil, err
	}
	return mysql, nil
}

func loadFromMySQL(rows, rounds int) error {
	mysql, err := startMySQLWithOrders(rows)
	if err != nil {
		return err
	}
	defer mysql.Stop()

	return compareLakes("MySQL", mysqlSource(mysql, "shop", rows, "shop.orders"), rounds)
}

// loadIntoOtherLakes compares table formats whose sinks have the same Parquet writer.
func loadIntoOtherLakes(rows, rounds int) error {
	mysql, err := startMySQLWithOrders(rows)
	if err != nil {
		return err
	}
	defer mysql.Stop()

	from := mysqlSource(mysql, "shop", rows, "shop.orders")
	for _, scheme := range []string{"delta", "hudi"} {
		c := comparison{
			title: fmt.Sprintf("%d rows from MySQL into %s", rows, scheme),
			count: rows,
			unit:  "row",
			ours:  from.loadIntoLake(scheme),
			peer:  from.loadIntoLake("iceberg"),
		}
		c.peer.name = "the same into Iceberg"
		if err := c.run(rounds); err != nil {
			return err
		}
	}
	return nil
}

func compareLakes(database string, s source, rounds int) error {
	const partitions = 2
	for _, scheme := range []string{"iceberg", "parquet"} {
		c := comparison{
			title: fmt.Sprintf("%d rows from %s into %s", s.rows, database, scheme),
			count: s.rows,
			unit:  "row",
			ours:  s.loadIntoLake(scheme),
			peer:  s.loadWithPython(scheme, partitions),
		}
		if err := c.run(rounds); err != nil {
			return err
		}
	}
	return nil
}

func loadFromPostgres(rows, rounds int) error {
	from, err := startPostgres()
	if err != nil {
		return err
	}
	defer from.Stop()
	if err := createPostgresTable(from, rows); err != nil {
		return err
	}

	s := postgresSource(from, rows)
	if err := compareLakes("PostgreSQL", s, rounds); err != nil {
		return err
	}

	to, err := startPostgres()
	if err != nil {
		return err
	}
	defer to.Stop()

	dump := func(target string) (cost, error) {
		const script = `"$0" -t shop.orders "$1" | "$2" -q -v ON_ERROR_STOP=1 -c 'create schema shop' -f - "$3"`
		c, _, err := measureCommand(exec.Command("bash", "-o", "pipefail", "-c", script,
			from.Program("pg_dump"), s.url, to.Program("psql"), target), "")
		return c, err
	}
	return comparison{
		title: fmt.Sprintf("%d rows from PostgreSQL into PostgreSQL (the CPU of the servers is not counted)", rows),
		count: rows,
		unit:  "row",
		ours:  arm{"penstock sync --once", func() (cost, error) { return s.loadIntoPostgres(to, s.loadInto) }},
		peer:  arm{"pg_dump | psql", func() (cost, error) { return s.loadIntoPostgres(to, dump) }},
	}.run(rounds)
}

// loadInto runs a new pipeline once.
func (s source) loadInto(target string) (cost, error) {
	run, err := newSyncRun()
	if err != nil {
		return cost{}, err
	}

	c, err := run.once(s.url, target)
	return c, errors.Join(err, run.remove(s.pipeline))
}

// loadIntoPostgres calls load with the URL of an empty database, and counts the rows there.
func (s source) loadIntoPostgres(server *testenv.Postgres, load func(url string) (cost, error)) (cost, error) {
	url, err := emptyDatabase(server, "copy")
	if err != nil {
		return cost{}, err
	}
	c, err := load(url)
	if err != nil {
		return c, err
	}

	count, err := queryNumber(url, "select count(*) from "+s.tables[0])
	if err == nil && count != s.rows {
		err = fmt.Errorf("the target has %d rows instead of %d", count, s.rows)
	}
	return c, err
}

// emptyDatabase creates a database in the place of any with that name, and returns its URL.
func emptyDatabase(server *testenv.Postgres, name string) (string, error) {
	err := postgresDatabase(server).exec("drop database if exists "+name+" with (force)", "create database "+name, "checkpoint")
	return server.URL(name), err
}

func queryNumber(url, query string) (n int, err error) {
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return 0, err
	}

	err = conn.QueryRow(ctx, query).Scan(&n)
	return n, errors.Join(err, conn.Close(ctx))
}

func loadIntoSearch(rows, rounds int) error {
	mysql, err := startMySQLWithOrders(rows)
	if err != nil {
		return err
	}
	defer mysql.Stop()
	search, err := startWarmElasticsearch(rows / 2)
	if err != nil {
		return err
	}
	defer search.Stop()

	ours := func() (cost, error) {
		c, err := mysqlSource(mysql, "shop", rows).loadInto("elasticsearch+" + search.URL)
		if count := countDocuments(search, "orders"); err == nil && count != rows {
			err = fmt.Errorf("the index has %d documents instead of %d", count, rows)
		}
		return c, errors.Join(err, deleteIndices(search))
	}
	loop := func() (cost, error) {
		r, err := bulkLoop(search, "loop", rows)
		return cost{seconds: r.took.Seconds(), cpuSeconds: r.cpu.Seconds()}, errors.Join(err, deleteIndices(search))
	}

	return comparison{
		title: fmt.Sprintf("%d rows from MySQL into Elasticsearch (the CPU of the servers is not counted)", rows),
		count: rows,
		unit:  "row",
		ours:  arm{"penstock sync --once", ours},
		peer:  arm{"a bare bulk loop", loop},
	}.run(rounds)
}

func deleteIndices(search *testenv.Elasticsearch) error {
	const allowPatterns = `{"persistent": {"action.destructive_requires_name": false}}`
	if _, _, err := search.Do("PUT", "/_cluster/settings", allowPatterns); err != nil {
		return err
	}
	_, _, err := search.Do("DELETE", "/*?expand_wildcards=all", "")
	return err
}

const tableRows = 100

// startMySQLWithTables starts a server whose rows are in many small tables. The caller has to stop it.
func startMySQLWithTables(rows int) (*testenv.MySQL, source, error) {
	mysql, err := startMySQLWithOrders(tableRows)
	if err != nil {
		return nil, source{}, err
	}

	statements, names := []string{"create database many"}, []string{}
	for i := range rows / tableRows {
		name := fmt.Sprintf("many.t%d", i)
		names = append(names, name)
		statements = append(statements, "create table "+name+" like shop.orders", "insert into "+name+" select * from shop.orders")
	}
	if err := mysql.Exec(statements...); err != nil {
		mysql.Stop()
		return nil, source{}, err
	}
	return mysql, mysqlSource(mysql, "many", len(names)*tableRows, names...), nil
}

// loadManyTablesTwice compares a run that has nothing to do with the first.
func loadManyTablesTwice(rows, _ int) error {
	mysql, s, err := startMySQLWithTables(rows)
	if err != nil {
		return err
	}
	defer mysql.Stop()
	run, err := newSyncRun()
	if err != nil {
		return err
	}

	fmt.Printf("\n%d tables of %d rows from MySQL into iceberg\n", len(s.tables), tableRows)
	for _, name := range []string{"the first run", "a second run"} {
		c, err := run.once(s.url, run.urlOf("iceberg"))
		if err != nil {
			return err
		}
		c.print(name, len(s.tables), "table")
	}
	return errors.Join(checkRowsInFiles(filepath.Join(run.dir, "lake"), s.rows), os.RemoveAll(run.dir))
}

// loadManyTables has tables of 100 rows. The peer reads each as one partition, which is faster for so few.
func loadManyTables(rows, rounds int) error {
	mysql, s, err := startMySQLWithTables(rows)
	if err != nil {
		return err
	}
	defer mysql.Stop()

	return comparison{
		title: fmt.Sprintf("%d tables of %d rows from MySQL into iceberg", len(s.tables), tableRows),
		count: len(s.tables),
		unit:  "table",
		ours:  s.loadIntoLake("iceberg"),
		peer:  s.loadWithPython("iceberg", 1),
	}.run(rounds)
}

// loadIntoPostgres is [source.loadIntoPostgres] for a source with shop.orders.
func loadIntoPostgres(server *testenv.Postgres, rows int, load func(url string) (cost, error)) (cost, error) {
	return source{tables: []string{"shop.orders"}, rows: rows}.loadIntoPostgres(server, load)
}
