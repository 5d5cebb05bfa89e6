package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// storeSchema has so many orders, each with a customer and three lines. The first line of each has product 1.
const storeSchema = `
create table customers (id int primary key, name text not null, email text not null);
create table products (id int primary key, title text not null, price numeric(10,2) not null);
create table orders (id int primary key, customer_id int not null, status text not null, created timestamp not null);
create table lines (id int primary key, order_id int not null, product_id int not null, quantity int not null);
insert into customers select i, 'customer number ' || i, 'c' || i || '@example.com' from generate_series(1, 50000) i;
insert into products select i, 'product number ' || i, i / 100.0 from generate_series(1, 10000) i;
insert into orders select i, 1 + i %% 50000, 'new', timestamp '2026-01-01' + i * interval '1 s' from generate_series(1, %[1]d) i;
insert into lines select i, 1 + i / 3, case when i %% 3 = 0 then 1 else 2 + i %% 9999 end, 1 from generate_series(0, 3 * %[1]d - 1) i;
alter table orders add foreign key (customer_id) references customers;
alter table lines add foreign key (order_id) references orders, add foreign key (product_id) references products, replica identity full;
create index on orders (customer_id); create index on lines (order_id); create index on lines (product_id);
analyze`

// storePipeline maps the lines as PGSync does, which is as objects and not as nested documents.
const storePipeline = `
name: store
source: {url: %q}
targets: {search: {url: %q}}
documents:
  orders:
    root: orders
    mapping: {lines: {type: object}}
    embed:
      customer: {table: customers}
      lines: {table: lines, embed: {product: {table: products}}}
`

const storeForPGSync = `[{"database": "store", "index": "orders", "nodes": {"table": "orders", "children": [
	{"table": "customers", "label": "customer", "relationship": {"variant": "object", "type": "one_to_one"}},
	{"table": "lines", "relationship": {"variant": "object", "type": "one_to_many"}, "children": [
		{"table": "products", "label": "product", "relationship": {"variant": "object", "type": "one_to_one"}}]}]}}]`

const storeAsJSON = `
select o.id, to_jsonb(o) || jsonb_build_object('customer', to_jsonb(c), 'lines', (
	select jsonb_agg(to_jsonb(l) || jsonb_build_object('product', to_jsonb(p)))
	from lines l join products p on p.id = product_id where order_id = o.id))
from orders o join customers c on c.id = customer_id`

// documentsBench has the servers for joined documents. Each contestant gets a copy of the database template, called store.
type documentsBench struct {
	postgres *testenv.Postgres
	search   *testenv.Elasticsearch
	orders   int
}

// indexer keeps the index orders equal to the database store.
type indexer struct {
	name         string
	load, follow *exec.Cmd
	helper       *exec.Cmd // a server that it needs, and whose memory counts; may be nil
}

// documentsSection measures a load and a stream of joined documents beside PGSync, and a change that concerns all documents.
func documentsSection(orders, rounds int) (err error) {
	b := documentsBench{orders: orders}
	if b.postgres, err = startPostgres(); err != nil {
		return err
	}
	defer b.postgres.Stop()
	if b.search, err = startWarmElasticsearch(min(orders, 20_000)); err != nil {
		return err
	}
	defer b.search.Stop()

	template, err := emptyDatabase(b.postgres, "template")
	if err == nil {
		err = execOn(template, fmt.Sprintf(storeSchema, orders))
	}
	if err != nil {
		return err
	}

	// Java compiles the code that adds such documents, and the code that replaces them. The first contestant must not pay for that.
	if _, err := b.loopOverDocuments(template, min(orders, 100_000), 3); err != nil {
		return err
	}

	var loads, streams [2][]cost
	var loops []cost
	for round := range rounds {
		for i, prepare := range []func() (indexer, error){b.preparePenstock, b.preparePGSync} {
			load, stream, err := b.measure(prepare, i == 0 && round == 0)
			if err != nil {
				return err
			}
			loads[i], streams[i] = append(loads[i], load), append(streams[i], stream)
		}
		loop, err := b.loopOverDocuments(template, orders, 1)
		if err != nil {
			return err
		}
		loops = append(loops, loop)
	}

	fmt.Printf("\n%d documents of three levels from PostgreSQL into Elasticsearch, median of %d rounds (the CPU of the servers "+
		"is not counted)\n", orders, rounds)
	printBeside(loads, orders)
	loop := medianCost(loops)
	loop.print("a bare bulk loop", orders, "document")
	fmt.Printf("  ours divided by the loop: rate %.2f\n", loop.seconds/medianCost(loads[0]).seconds)

	fmt.Printf("\nchanges to the lines of %d orders, in transactions of %d, until all can be found\n", b.changes(), changesInTransaction)
	printBeside(streams, b.changes())
	return nil
}

func printBeside(costs [2][]cost, documents int) {
	ours, theirs := medianCost(costs[0]), medianCost(costs[1])
	ours.print("penstock sync", documents, "document")
	theirs.print("PGSync 7.3", documents, "document")
	fmt.Printf("  ours divided by theirs: rate %.2f, CPU %.2f\n", theirs.seconds/ours.seconds, ours.cpuSeconds/theirs.cpuSeconds)
}

const changesInTransaction = 10

func (b documentsBench) changes() int { return b.orders / 10 }

func (b documentsBench) url() string { return b.postgres.URL("store") }

// reset restores the database from its template and deletes all indices, so that each run starts alike.
func (b documentsBench) reset() error {
	const dropSlots = "select pg_drop_replication_slot(slot_name) from pg_replication_slots"
	err := b.await("the slots are dropped", time.Minute, func() bool { return postgresDatabase(b.postgres).exec(dropSlots) == nil })
	if err == nil {
		err = postgresDatabase(b.postgres).exec("drop database if exists store with (force)",
			"create database store template template", "checkpoint")
	}
	return errors.Join(err, deleteIndices(b.search))
}

func (b documentsBench) preparePenstock() (indexer, error) {
	bin, err := programs("postgres", "elasticsearch")
	if err != nil {
		return indexer{}, err
	}

	run := syncRun{program: filepath.Join(bin, "penstock"), dir: testenv.TempDir("pssync")}
	file := filepath.Join(run.dir, "store.yaml")
	address := func() string { return "127.0.0.1:" + strconv.Itoa(testenv.FreePort()) }
	return indexer{
		name:   "penstock",
		load:   run.command("sync", "-f", file, "--once"),
		follow: run.command("sync", "-f", file, "--rest-listen", address(), "--broker-listen", address()),
	}, os.WriteFile(file, fmt.Appendf(nil, storePipeline, b.url(), "elasticsearch+"+b.search.URL), 0o600)
}

// preparePGSync starts Redis, and lets PGSync create its triggers and its slot. That is not measured.
func (b documentsBench) preparePGSync() (indexer, error) {
	if err := testenv.Install("pgsync"); err != nil {
		return indexer{}, err
	}

	dir, redisPort := testenv.TempDir("pspgsync"), strconv.Itoa(testenv.FreePort())
	if err := os.WriteFile(filepath.Join(dir, "schema.json"), []byte(storeForPGSync), 0o600); err != nil {
		return indexer{}, err
	}
	command := func(name string, args ...string) *exec.Cmd {
		c := exec.Command(filepath.Join(testenv.Cache(), "pgsync", "bin", name), append(args, "--config", "schema.json")...)
		c.Dir, c.Env = dir, append(os.Environ(), "PG_HOST=127.0.0.1", "PG_PORT="+strconv.Itoa(b.postgres.Port),
			"PG_USER="+testenv.PostgresUser, "PG_PASSWORD="+testenv.PostgresPassword, "REDIS_HOST=127.0.0.1", "REDIS_PORT="+redisPort,
			"ELASTICSEARCH=true", "ELASTICSEARCH_URL="+b.search.URL, "ELASTICSEARCH_TIMEOUT=300", "AWS_EC2_METADATA_DISABLED=true")
		return c
	}

	// Debian's redis-server is a link to this program, in a package that would start a service.
	redis := exec.Command("redis-check-rdb", "--bind", "127.0.0.1", "--port", redisPort, "--save", "", "--dir", dir)
	redis.Args[0] = "redis-server"
	x := indexer{name: "PGSync", load: command("pgsync"), follow: command("pgsync", "--daemon"), helper: redis}
	if err := startProcess(redis); err != nil {
		return x, err
	}
	_, _, err := measureCommand(command("bootstrap"), "")
	return x, err
}

func startProcess(c *exec.Cmd) error {
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return c.Start()
}

func stopProcess(c *exec.Cmd) {
	if c != nil && c.Process != nil {
		_ = c.Process.Kill()
		_ = c.Wait()
	}
}

func (b documentsBench) measure(prepare func() (indexer, error), withFanOut bool) (load, stream cost, err error) {
	if err := b.reset(); err != nil {
		return load, stream, err
	}
	x, err := prepare()
	defer stopProcess(x.helper)
	defer stopProcess(x.follow)
	if err == nil {
		load, _, err = measureCommand(x.load, "")
	}
	if count := countDocuments(b.search, "orders"); err == nil && count != b.orders {
		err = fmt.Errorf("the index has %d documents instead of %d", count, b.orders)
	}

	if err == nil {
		err = startProcess(x.follow)
	}
	for marker := 1; marker <= 2 && err == nil; marker++ { // the first may come with a catch-up
		_, err = b.insertOrder(-marker)
	}
	if err == nil {
		stream, err = b.watch(x, b.changeLines)
	}
	if err == nil && withFanOut {
		err = b.measureFanOut(x)
	}
	if err != nil {
		return load, stream, fmt.Errorf("%s: %w", x.name, err)
	}
	return load, stream, nil
}

// watch returns what a running indexer takes during some work.
func (b documentsBench) watch(x indexer, work func() error) (c cost, _ error) {
	roots := []int{x.follow.Process.Pid}
	if x.helper != nil {
		roots = append(roots, x.helper.Process.Pid)
	}
	sample := func() (cpu time.Duration) {
		var pids []int
		for _, root := range roots {
			pids = append(append(pids, root), descendants(root)...)
		}
		for _, pid := range pids {
			cpu += process.CPU(pid)
		}
		c.residentMB, c.togetherMB = max(c.residentMB, sumOfResidentMB(pids)), max(c.togetherMB, process.ResidentTogetherMB(pids))
		return cpu
	}

	began, before, ended := time.Now(), sample(), make(chan error)
	go func() { ended <- work() }()
	for {
		select {
		case <-time.After(100 * time.Millisecond):
			sample()
		case err := <-ended:
			c.seconds, c.cpuSeconds = time.Since(began).Seconds(), (sample() - before).Seconds()
			return c, err
		}
	}
}

func (b documentsBench) changeLines() error {
	err := execOn(b.url(), fmt.Sprintf(`do $$ begin for i in 0..%d loop
		set local synchronous_commit = off;
		update lines set quantity = 1000 where id in (select 3 * n + 1 from generate_series(i * %d, (i + 1) * %[2]d - 1) n);
		commit; end loop; end $$`, b.changes()/changesInTransaction-1, changesInTransaction))
	if err != nil {
		return err
	}

	changed := b.changes() / changesInTransaction * changesInTransaction
	return b.await("all changes are found", time.Hour, func() bool { return b.count(`{"term": {"lines.quantity": 1000}}`) == changed })
}

// measureFanOut renames the product that all orders have, and inserts other orders meanwhile.
func (b documentsBench) measureFanOut(x indexer) error {
	var slowest time.Duration
	inserted := 0
	c, err := b.watch(x, func() error {
		err := execOn(b.url(), "update products set title = 'renamed' where id = 1")
		for began := time.Now(); err == nil && b.count(`{"match": {"lines.product.title": "renamed"}}`) < b.orders; inserted++ {
			if time.Since(began) > time.Hour {
				return errors.New("the new title is not in all documents after an hour")
			}

			var took time.Duration
			took, err = b.insertOrder(b.orders + inserted + 1)
			slowest = max(slowest, took)
			time.Sleep(time.Second - took)
		}
		return err
	})
	if err != nil {
		return err
	}

	fmt.Printf("\none change to %d documents\n", b.orders)
	c.print("penstock sync", b.orders, "document")
	fmt.Printf("  the slowest of %d other changes meanwhile has arrived after %.1f s\n", inserted, slowest.Seconds())
	return nil
}

// insertOrder returns how long it takes until the index has a new order.
func (b documentsBench) insertOrder(id int) (time.Duration, error) {
	began := time.Now()
	if err := execOn(b.url(), fmt.Sprintf("insert into orders values (%d, 1, 'new', now())", id)); err != nil {
		return 0, err
	}

	for time.Since(began) < 5*time.Minute {
		if status, _, _ := b.search.Do("GET", "/orders/_doc/"+strconv.Itoa(id), ""); status == http.StatusOK {
			return time.Since(began), nil
		}
		time.Sleep(50 * time.Millisecond)
	}
	return 0, errors.New("a new order is not in the index after 5 minutes")
}

func (documentsBench) await(what string, patience time.Duration, isMet func() bool) error {
	for began := time.Now(); !isMet(); time.Sleep(250 * time.Millisecond) {
		if time.Since(began) > patience {
			return fmt.Errorf("not within %s: %s", patience, what)
		}
	}
	return nil
}

// count returns how many orders a query finds after the last periodic refresh, or 0 if the request fails.
func (b documentsBench) count(query string) int {
	var response struct{ Count int }
	if _, body, err := b.search.Do("POST", "/orders/_count", `{"query": `+query+`}`); err == nil {
		_ = json.Unmarshal(body, &response)
	}
	return response.Count
}

// loopOverDocuments sends some ready documents so many times, one bulk request at a time. Building them is not measured.
func (b documentsBench) loopOverDocuments(url string, documents, times int) (cost, error) {
	const documentsInRequest = 2000
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return cost{}, err
	}
	defer func() { _ = conn.Close(ctx) }() // it has only read

	var requests []*bytes.Buffer
	var id, count int
	var document []byte
	rows, _ := conn.Query(ctx, storeAsJSON+" where o.id <= $1", documents) // the rows have the error too
	_, err = pgx.ForEachRow(rows, []any{&id, &document}, func() error {
		if count++; count%documentsInRequest == 1 {
			requests = append(requests, &bytes.Buffer{})
		}
		fmt.Fprintf(requests[len(requests)-1], "{\"index\":{\"_id\":\"%d\"}}\n%s\n", id, document)
		return nil
	})
	if err = errors.Join(err, deleteIndices(b.search)); err != nil {
		return cost{}, err
	}

	began, cpu := time.Now(), process.CPU(os.Getpid())
	for _, request := range slices.Repeat(requests, times) {
		if err := postBulk(b.search.URL+"/loop/_bulk", request.Bytes()); err != nil {
			return cost{}, err
		}
	}
	return cost{seconds: time.Since(began).Seconds(), cpuSeconds: (process.CPU(os.Getpid()) - cpu).Seconds()}, nil
}
