package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
)

// changesBench has two pipelines, and Debezium with its JDBC sink. All follow shop.orders in MySQL.
type changesBench struct {
	mysql  *testenv.MySQL
	source source

	toPostgres, toIceberg syncRun
	ourURL                string

	debezium *contestant
	theirURL string

	lastID int // of the table's rows
}

// changesSection measures a backlog with an update for each row, and then the latency.
func changesSection(rows, rounds int) error {
	mysql, err := startMySQLWithOrders(rows)
	if err != nil {
		return err
	}
	defer mysql.Stop()
	target, err := startPostgres()
	if err != nil {
		return err
	}
	defer target.Stop()

	b := &changesBench{mysql: mysql, source: mysqlSource(mysql, "shop", rows)}
	stop, err := b.start(target)
	if err != nil {
		return err
	}
	defer stop()

	if err := b.compareBacklogs(rounds); err != nil {
		return err
	}
	return b.compareLatencies()
}

// start loads the table into all targets. Debezium is paused afterwards.
func (b *changesBench) start(target *testenv.Postgres) (stop func(), err error) {
	var errs [6]error
	var sourceJars, sinkJars string
	b.toPostgres, errs[0] = newSyncRun()
	b.toIceberg, errs[1] = newSyncRun()
	b.ourURL, errs[2] = emptyDatabase(target, "ours")
	b.theirURL, errs[3] = emptyDatabase(target, "theirs")
	sourceJars, errs[4] = testenv.DebeziumJars("mysql")
	sinkJars, errs[5] = testenv.DebeziumJars("jdbc")
	if err := errors.Join(errs[:]...); err != nil {
		return nil, err
	}

	if err := b.mark(); err != nil {
		return nil, err
	}
	if _, _, err := b.runPipelines(); err != nil {
		return nil, err
	}

	if b.debezium, stop, err = startContestant(kafkaConnect, sourceJars, sinkJars); err != nil {
		return nil, err
	}
	if err = b.createDebezium(target); err == nil {
		err = errors.Join(awaitID(b.theirURL, b.lastID, nil), b.pauseDebezium())
	}
	if err != nil {
		stop()
	}
	return stop, err
}

func (b *changesBench) createDebezium(target *testenv.Postgres) error {
	if err := execOn(b.theirURL, "create schema shop"); err != nil {
		return err
	}

	configs := map[string]map[string]string{
		"source": mysqlDatabase(b.mysql).config(b.debezium.broker),
		"sink": {
			"connector.class":        "io.debezium.connector.jdbc.JdbcSinkConnector",
			"topics":                 "shop.shop.orders",
			"connection.url":         "jdbc:postgresql://" + target.Addr() + "/theirs?reWriteBatchedInserts=true",
			"connection.username":    testenv.PostgresUser,
			"connection.password":    testenv.PostgresPassword,
			"collection.name.format": "shop.orders",
			"insert.mode":            "upsert",
			"primary.key.mode":       "record_key",
			"delete.enabled":         "true",
			"schema.evolution":       "basic",

			// With dialect.postgres.unnest.insert.enabled, version 3.5.0 fails at the first timestamp.
			"batch.size":                                  "5000",
			"consumer.override.max.poll.records":          "5000",
			"consumer.override.max.partition.fetch.bytes": "33554432",
			"use.reduction.buffer":                        "true",
		},
	}
	for name, config := range configs {
		for _, converter := range []string{"key.converter", "value.converter"} { // the sink needs schemas
			config[converter], config[converter+".schemas.enable"] = "org.apache.kafka.connect.json.JsonConverter", "true"
		}
		if err := b.debezium.createWhenReady(api.CreateRequest{Name: name, Config: config}); err != nil {
			return err
		}
	}
	return nil
}

func (b *changesBench) pauseDebezium() error {
	defer time.Sleep(2 * time.Second) // a pause is not immediate
	return b.debezium.rest.Do(context.Background(), http.MethodPut, "source", "/pause")
}

func (b *changesBench) resumeDebezium() error {
	return b.debezium.rest.Do(context.Background(), http.MethodPut, "source", "/resume")
}

func insertOrder(id int) string {
	return fmt.Sprintf("insert into shop.orders (id, customer, status, amount, created, quantity, region) "+
		"values (%d, 1, 'new', 1, now(), 1, 'DE')", id)
}

// mark adds a last row. A target that has it has all earlier changes.
func (b *changesBench) mark() error {
	b.lastID = max(b.lastID, 2*b.source.rows) + 1
	return b.mysql.Exec(insertOrder(b.lastID))
}

func (b *changesBench) runPipelines() (intoPostgres, intoIceberg cost, err error) {
	if intoPostgres, err = b.toPostgres.once(b.source.url, b.ourURL); err == nil {
		intoIceberg, err = b.toIceberg.once(b.source.url, b.toIceberg.urlOf("iceberg"))
	}
	return intoPostgres, intoIceberg, err
}

// compareBacklogs counts the start of our processes, and not that of Debezium's.
func (b *changesBench) compareBacklogs(rounds int) error {
	rows := b.source.rows
	fmt.Printf("\na backlog of %d updates in MySQL, to distinct keys in random order, median of %d rounds\n", rows, rounds)

	var intoPostgres, intoIceberg, theirs []cost
	for range rounds {
		var updates []string
		for numbers := range slices.Chunk(rand.Perm(rows), 1000) {
			updates = append(updates, updateOrders(numbers))
		}
		if err := errors.Join(b.mysql.Exec(updates...), b.mark()); err != nil {
			return err
		}

		postgres, iceberg, err := b.runPipelines()
		if err != nil {
			return err
		}
		debezium, err := b.catchUpWithDebezium()
		if err != nil {
			return err
		}
		intoPostgres, intoIceberg, theirs = append(intoPostgres, postgres), append(intoIceberg, iceberg), append(theirs, debezium)
	}

	const sum = "select sum(quantity)::bigint from shop.orders"
	ourSum, ourErr := queryNumber(b.ourURL, sum)
	theirSum, theirErr := queryNumber(b.theirURL, sum)
	if err := errors.Join(ourErr, theirErr); err != nil || ourSum != theirSum {
		return errors.Join(fmt.Errorf("the quantities add up to %d in our target, and to %d in Debezium's", ourSum, theirSum), err)
	}

	postgres, iceberg, debezium := medianCost(intoPostgres), medianCost(intoIceberg), medianCost(theirs)
	postgres.print("penstock into PostgreSQL", rows, "row")
	iceberg.print("penstock into Iceberg", rows, "row")
	debezium.print("Debezium into PostgreSQL", rows, "row")
	fmt.Printf("  our rate divided by theirs: into PostgreSQL %.1f, into Iceberg %.1f\n",
		debezium.seconds/postgres.seconds, debezium.seconds/iceberg.seconds)
	return nil
}

func (b *changesBench) catchUpWithDebezium() (cost, error) {
	syscall.Sync()
	began, cpu := time.Now(), b.debezium.sample()
	if err := b.resumeDebezium(); err != nil {
		return cost{}, err
	}
	if err := awaitID(b.theirURL, b.lastID, nil); err != nil {
		return cost{}, err
	}

	took, used := time.Since(began), b.debezium.sample()-cpu
	c := cost{seconds: took.Seconds(), cpuSeconds: used.Seconds(), residentMB: b.debezium.residentMB}
	return c, b.pauseDebezium()
}

func (b *changesBench) compareLatencies() error {
	fmt.Printf("\nfrom a commit in MySQL until PostgreSQL shows it, at 1,000 transactions a second\n")
	running := b.toPostgres.command("sync", b.source.url, b.ourURL)
	if err := running.Start(); err != nil {
		return err
	}
	ours, err := b.measureLatency("penstock", b.ourURL)
	if err := errors.Join(err, running.Process.Signal(os.Interrupt), running.Wait()); err != nil {
		return err
	}

	if err := b.resumeDebezium(); err != nil {
		return err
	}
	theirs, err := b.measureLatency("Debezium", b.theirURL)
	if err == nil {
		fmt.Printf("  our p99 divided by theirs: %.3f\n", ours.Seconds()/theirs.Seconds())
	}
	return err
}

// measureLatency waits until a target has caught up, and then inserts a row each millisecond.
func (b *changesBench) measureLatency(name, url string) (p99 time.Duration, err error) {
	const rows, warmUpRows = 20_000, 5000
	if err := errors.Join(b.mark(), awaitID(url, b.lastID, nil)); err != nil {
		return 0, err
	}
	exec, closeSession, err := mysqlDatabase(b.mysql).connect()
	if err != nil {
		return 0, err
	}
	defer closeSession()
	syscall.Sync()

	var group errgroup.Group
	var sent, seen []time.Time
	first := b.lastID + 1
	b.lastID += rows
	group.Go(func() error {
		return awaitID(url, b.lastID, func(id int) {
			for now := time.Now(); first+len(seen) <= id; {
				seen = append(seen, now)
			}
		})
	})
	for began := time.Now(); len(sent) < rows && err == nil; {
		time.Sleep(time.Until(began.Add(time.Duration(len(sent)) * time.Millisecond)))
		sent = append(sent, time.Now())
		err = exec(insertOrder(first + len(sent) - 1))
	}
	if err != nil {
		return 0, err
	}
	if err := group.Wait(); err != nil {
		return 0, err
	}

	var latencies []time.Duration
	for i := warmUpRows; i < rows; i++ {
		latencies = append(latencies, seen[i].Sub(sent[i]))
	}
	slices.Sort(latencies)
	p50, p99 := latencies[len(latencies)/2], latencies[len(latencies)*99/100]
	fmt.Printf("  %-28s p50 %5d ms   p99 %5d ms   at %.0f transactions/s\n", name, p50.Milliseconds(), p99.Milliseconds(),
		rows/sent[rows-1].Sub(sent[0]).Seconds())
	return p99, nil
}

// awaitID waits until the highest id in a target's table has reached a value. If observe is not nil, it looks more often,
// and passes on each id that it sees.
func awaitID(url string, id int, observe func(id int)) error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Minute)
	defer cancel()
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(ctx) }()

	for highest := 0; highest < id; time.Sleep(2 * time.Millisecond) {
		if err := conn.QueryRow(ctx, "select coalesce(max(id), 0) from shop.orders").Scan(&highest); ctx.Err() != nil {
			return fmt.Errorf("the target has not got the row %d: %w", id, err)
		} else if err != nil || observe == nil { // the table may not exist yet
			time.Sleep(50 * time.Millisecond)
		} else {
			observe(highest)
		}
	}
	return nil
}

func execOn(url, statement string) error {
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return err
	}

	_, err = conn.Exec(ctx, statement)
	return errors.Join(err, conn.Close(ctx))
}
