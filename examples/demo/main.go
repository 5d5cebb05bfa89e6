// Command demo shows how Penstock keeps Iceberg tables equal to those of a database. It starts a MariaDB of its own and a
// server, posts a pipeline to /connectors, changes rows and columns, and compares the tables with DuckDB. In between it posts a MySQL
// source and a lake sink, which write Debezium's events into Parquet files. At the end it prints how long each step took, and stops
// everything that it has started. `make demo` runs it.
//
// With DEMO_SEARCH=1 it also starts Elasticsearch, and the events arrive there as well. A second pipeline joins the tables into
// documents, by which orders are found before and after their product is renamed. With ELASTICSEARCH_URL it uses the Elasticsearch
// at that address.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	d := &demo{ctx: ctx, dir: testenv.Root() + "/examples/demo"}
	err := d.run()
	stop()
	d.stop()
	testenv.StopAll()
	if err != nil {
		fmt.Fprintln(os.Stderr, "\ndemo failed:", err)
		os.Exit(1)
	}
}

type demo struct {
	ctx       context.Context
	dir       string // the folder of this example, with its SQL and its connector configurations
	db        *testenv.MariaDB
	server    *exec.Cmd
	log       string // the file with the server's log
	client    *api.Client
	lake      string   // the folder that the lake sink writes to
	search    string   // URL of Elasticsearch; empty if it is not used
	durations []string // a line for each step that is done
}

// What shop.sql inserts and changes.sql changes.
const (
	rowsAtStart = 3 + 3 + 1000        // customers, products and orders
	rowChanges  = 100 + 1 + 1 + 1 + 1 // orders that are paid, a price, a new customer, a new order, and a deleted one
)

func (d *demo) run() error {
	type step struct {
		name string
		do   func() error
	}

	steps := []step{
		{"start a MariaDB and fill the database of a shop", d.startDatabase},
		{"run penstock server", d.startServer},
		{"POST a pipeline to /connectors", func() error { return d.post("pipeline.json") }},
		{"the Iceberg tables equal those of the database", d.compareIceberg},
		{"POST connectors for a log of events in Parquet files", d.createConnectors},
		{"snapshot: 1,006 rows arrive in the lake", func() error { return d.awaitLake(rowsAtStart) }},
		{"change rows and see the changes arrive", d.changeRows},
	}

	d.search = os.Getenv("ELASTICSEARCH_URL")
	startsSearch := d.search == "" && os.Getenv("DEMO_SEARCH") != ""
	if startsSearch {
		steps = slices.Insert(steps, 4, step{"start Elasticsearch", d.startElasticsearch})
	}
	if startsSearch || d.search != "" {
		steps = append(steps,
			step{"search the orders in Elasticsearch", d.awaitSearch},
			step{"join orders, customers and products into documents", d.applyDocuments},
			step{"find orders by their product, rename that, and find them again", d.renameProduct})
	}

	steps = append(steps,
		step{"alter the tables", func() error { return d.runScript("alter.sql") }},
		step{"the Iceberg tables are equal again", d.compareIceberg})

	for _, s := range steps {
		if d.ctx.Err() != nil {
			return d.ctx.Err()
		}
		begun := time.Now()
		fmt.Printf("\n== %s\n", s.name)
		if err := s.do(); err != nil {
			return fmt.Errorf("%s: %w\nthe server's log: %s", s.name, err, d.endOfLog())
		}
		d.durations = append(d.durations, fmt.Sprintf("%6.2f s  %s", time.Since(begun).Seconds(), s.name))
	}
	fmt.Printf("\n== seconds\n%s\n", strings.Join(d.durations, "\n"))
	return nil
}

func (d *demo) startDatabase() error {
	db, err := testenv.StartMariaDB()
	if err != nil {
		return err
	}

	d.db = db
	sql, err := os.ReadFile(filepath.Join(d.dir, "shop.sql"))
	if err != nil {
		return err
	}
	_, err = db.Query(string(sql))
	return err
}

func (d *demo) startServer() error {
	work := testenv.TempDir("psdemo")
	d.lake, d.log = filepath.Join(work, "lake"), filepath.Join(work, "server.log")
	out, err := os.Create(d.log)
	if err != nil {
		return err
	}
	defer out.Close()

	restAddress := "127.0.0.1:" + strconv.Itoa(testenv.FreePort())
	brokerAddress := "127.0.0.1:" + strconv.Itoa(testenv.FreePort())
	d.client = &api.Client{Base: "http://" + restAddress}
	args := []string{
		"server",
		"--data-dir", filepath.Join(work, "data"),
		"--rest-listen", restAddress,
		"--broker-listen", brokerAddress,
	}

	d.server = exec.Command(filepath.Join(testenv.Root(), "bin/penstock"), args...)
	d.server.Stdout, d.server.Stderr = os.Stdout, out
	d.server.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	fmt.Println("bin/penstock", strings.Join(args, " "))
	if err := d.server.Start(); err != nil {
		return err
	}

	return d.await("the server is healthy", func() (bool, error) {
		_, err := d.client.Health(d.ctx)
		return err == nil, nil
	})
}

func (d *demo) startElasticsearch() error {
	es, err := testenv.StartElasticsearch("")
	if err != nil {
		return err
	}
	testenv.OnStop(es.Stop)
	d.search = es.URL
	return nil
}

func (d *demo) createConnectors() error {
	files := []string{"events.json", "lake.json"}
	if d.search != "" {
		files = append(files, "search.json")
	}
	return d.post(files...)
}

// post creates the connectors of some of this folder's JSON files, after it has filled in addresses and paths.
func (d *demo) post(files ...string) error {
	for _, f := range files {
		b, err := os.ReadFile(filepath.Join(d.dir, f))
		if err != nil {
			return err
		}

		body := strings.NewReplacer(
			"${DB_PORT}", strconv.Itoa(d.db.Port),
			"${LAKE}", d.lake,
			"${WAREHOUSE}", d.warehouse(),
			"${ELASTICSEARCH_URL}", d.search,
		).Replace(string(b))
		fmt.Printf("curl -X POST %s/connectors -d '%s'\n", d.client.Base, strings.TrimSpace(body))
		var r api.CreateRequest
		if err := json.Unmarshal([]byte(body), &r); err != nil {
			return err
		}
		if _, err := d.client.Create(d.ctx, r); err != nil {
			return err
		}
	}
	return nil
}

// awaitLake waits until the lake has n rows, and prints the last ones of each topic.
func (d *demo) awaitLake(n int) error {
	var rows []testenv.LakeRow
	err := d.await(fmt.Sprintf("%d rows in the lake", n), func() (bool, error) {
		var err error
		rows, err = testenv.ReadLake(d.lake)
		if errors.Is(err, fs.ErrNotExist) {
			return false, nil // nothing was written yet
		}
		return len(rows) >= n, err
	})
	if err != nil {
		return fmt.Errorf("%w (the lake has %d)", err, len(rows))
	}
	if len(rows) != n {
		return fmt.Errorf("the lake has %d rows, not %d", len(rows), n)
	}
	return printLastRows(rows)
}

// printLastRows prints the last two rows of each topic.
func printLastRows(rows []testenv.LakeRow) error {
	byTopic := map[string][]testenv.LakeRow{}
	for _, r := range rows {
		byTopic[r.Topic] = append(byTopic[r.Topic], r)
	}

	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		fmt.Printf("%s: %d rows, the last of them:\n", topic, len(byTopic[topic]))
		for _, r := range byTopic[topic][max(0, len(byTopic[topic])-2):] {
			b, err := json.Marshal(r.Columns)
			if err != nil {
				return err
			}
			fmt.Printf("  %s\n", b)
		}
	}
	return nil
}

// runScript prints a file of SQL, and runs it.
func (d *demo) runScript(name string) error {
	sql, err := os.ReadFile(filepath.Join(d.dir, name))
	if err != nil {
		return err
	}
	fmt.Print(string(sql))
	_, err = d.db.Query(string(sql))
	return err
}

func (d *demo) changeRows() error {
	if err := d.runScript("changes.sql"); err != nil {
		return err
	}
	return d.awaitLake(rowsAtStart + rowChanges)
}

// awaitSearch waits until Elasticsearch finds the orders as they are after the changes.
func (d *demo) awaitSearch() error {
	var all, paid int
	err := d.await("the orders are searchable in their final state", func() (bool, error) {
		var err error
		paid, err = d.count("shop.shop.orders", `{"query":{"match":{"status":"paid"}}}`)
		if err != nil {
			return false, nil //nolint:nilerr // there is no index yet
		}

		all, err = d.count("shop.shop.orders", `{"query":{"match_all":{}}}`)
		if err != nil || paid != 100 || all != 1000 {
			return false, nil //nolint:nilerr // not yet
		}
		fmt.Printf("GET /shop.shop.orders/_count: %d orders, %d of them paid, the deleted one is gone\n", all, paid)
		return true, nil
	})
	if err != nil {
		return fmt.Errorf("%w: %d orders are found, %d of them paid", err, all, paid)
	}
	return nil
}

// count returns how many documents of an index match a query.
func (d *demo) count(index, query string) (int, error) {
	// New documents can only be found after a refresh.
	if resp, err := http.Post(d.search+"/"+index+"/_refresh", "application/json", nil); err == nil {
		resp.Body.Close()
	}

	resp, err := http.Post(d.search+"/"+index+"/_count", "application/json", bytes.NewReader([]byte(query)))
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()

	var out struct {
		Count *int `json:"count"`
	}
	if err := json.NewDecoder(resp.Body).Decode(&out); err != nil || out.Count == nil {
		return 0, fmt.Errorf("counting in %s: %s", index, resp.Status)
	}
	return *out.Count, nil
}

// await polls ok for up to a minute, until it returns true. It fails at once if a task has failed. what describes the
// condition in the timeout error.
func (d *demo) await(what string, ok func() (bool, error)) error {
	deadline := time.Now().Add(time.Minute)
	for {
		done, err := ok()
		if done || err != nil {
			return err
		}
		if err := d.checkTasks(); err != nil {
			return err
		}

		select {
		case <-d.ctx.Done():
			return d.ctx.Err()
		case <-time.After(100 * time.Millisecond):
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("not within a minute: %s", what)
		}
	}
}

// checkTasks returns an error if a task has failed.
func (d *demo) checkTasks() error {
	names, err := d.client.Connectors(d.ctx)
	if err != nil {
		return nil //nolint:nilerr // it is still starting
	}

	for _, n := range names {
		st, err := d.client.Status(d.ctx, n)
		if err != nil {
			continue
		}
		for _, t := range st.Tasks {
			if t.State == api.Failed {
				return fmt.Errorf("task %d of %s failed: %s", t.ID, n, t.Trace)
			}
		}
	}
	return nil
}

func (d *demo) endOfLog() string {
	b, err := os.ReadFile(d.log)
	if err != nil {
		return "none"
	}
	return string(b[max(0, len(b)-3000):])
}

// stop stops the server and the database. testenv.StopAll stops Elasticsearch.
func (d *demo) stop() {
	if d.server != nil && d.server.Process != nil {
		_ = d.server.Process.Signal(syscall.SIGTERM)
		done := make(chan struct{})
		go func() { _ = d.server.Wait(); close(done) }()
		select {
		case <-done:
		case <-time.After(30 * time.Second):
			_ = d.server.Process.Kill()
			<-done
		}
	}
	if d.db != nil {
		d.db.Stop()
	}
}
