package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/wait"
)

// scopeParts is the number of partitions or tenants.
const scopeParts = 100

// scopeWorkload is a table shop.orders in the targets, and the events that each concern one of its parts.
type scopeWorkload struct {
	title, rule string
	root, part  string // the second creates the table for part $n
	events      [][2]string
}

const (
	scopeColumns = "(id int, day date, customer int, amount decimal(10,2), note text, primary key (id, day))"
	scopeBounds  = "for values from (date '2026-01-01' + $n) to (date '2026-01-02' + $n)"
	scopeRows    = "select i, date '2026-01-01' + $n, i % 50000, i / 100.0, 'note for order ' || i from generate_series(1, $rows) i"
)

// In their events, the table spare has the rows of one more part.
var scopeWorkloads = []scopeWorkload{{
	title: "partitions",
	rule:  "{match: shop.orders}",
	root:  "create table shop.orders " + scopeColumns + " partition by range (day)",
	part:  "create table shop.orders_$n partition of shop.orders " + scopeBounds,
	events: [][2]string{
		{"one is dropped", "drop table shop.orders_1"},
		{"one is detached", "alter table shop.orders detach partition shop.orders_2"},
		{"one is truncated", "truncate shop.orders_3"},
		{"one is attached", "alter table shop.orders attach partition shop.spare " + scopeBounds},
	},
}, {
	title: "tenants",
	rule:  `{match: "shop.orders_*", to: orders}`,
	part:  "create table shop.orders_$n " + scopeColumns,
	events: [][2]string{
		{"one is dropped", "drop table shop.orders_1"},
		{"one is truncated", "truncate shop.orders_2"},
		{"one is new", "alter table shop.spare rename to orders_$n"},
		{"one gets a column with a default", "alter table shop.orders_3 add points int default 7"},
	},
}}

// scopesSection times routine events beside a resync of the whole table, from PostgreSQL into PostgreSQL and Iceberg. Each
// time lasts from the statement until penstock pipeline wait returns, while ten rows a second are updated.
func scopesSection(rows, _ int) error {
	for _, w := range scopeWorkloads {
		if isChosen, err := regexp.MatchString(*onlyCells, w.title); err != nil {
			return err
		} else if !isChosen {
			continue
		}

		fmt.Printf("\n%d rows in %d %s\n", rows, scopeParts, w.title)
		if err := w.measure(rows); err != nil {
			return err
		}
	}
	return nil
}

func forPart(statement string, part, rows int) string {
	return strings.NewReplacer("$n", strconv.Itoa(part), "$rows", strconv.Itoa(rows/scopeParts)).Replace(statement)
}

func (w scopeWorkload) create(server *testenv.Postgres, rows int) error {
	spare := "create table shop.spare " + scopeColumns + "; insert into shop.spare " + scopeRows
	statements := []string{"create schema shop;" + w.root, forPart(spare, scopeParts, rows)}
	for part := range scopeParts {
		statements = append(statements, forPart(w.part+"; insert into shop.orders_$n "+scopeRows, part, rows))
	}
	return postgresDatabase(server).exec(append(statements, "vacuum analyze")...)
}

func (w scopeWorkload) measure(rows int) error {
	from, to, stopServers, err := startTwoPostgres()
	if err != nil {
		return err
	}
	defer stopServers()
	run, err := newSyncRunWith("postgres", "jdbc", "iceberg")
	if err = errors.Join(err, w.create(from, rows)); err != nil {
		return err
	}
	defer os.RemoveAll(run.dir)

	source, target := from.URL("postgres"), to.URL("postgres")
	command := run.command("sync", "-f", "-")
	command.Stdin = strings.NewReader(fmt.Sprintf("name: shop\nsource: {url: %q}\ntables: [%s]\n"+
		"targets: {copy: {url: %q}, lake: {url: %q}}", source, w.rule, target, run.urlOf("iceberg")))
	if err := command.Start(); err != nil {
		return err
	}
	defer func() {
		_ = command.Process.Signal(syscall.SIGTERM)
		_ = command.Wait()
	}()
	if err := awaitNumber(target, "select 1 from shop.orders limit 1", 1); err != nil {
		return err
	}

	ctx, stopWrites := context.WithCancel(context.Background())
	var writes errgroup.Group
	writes.Go(func() error { return updateSteadily(ctx, source) })
	err = w.timeEvents(run, source, rows)
	stopWrites()
	if err := errors.Join(err, writes.Wait()); err != nil {
		return err
	}
	_, _, err = measureCommand(run.command("pipeline", "verify", "shop"), "")
	return err
}

func updateSteadily(ctx context.Context, url string) error {
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return err
	}
	lasting := context.WithoutCancel(ctx)
	defer func() { _ = conn.Close(lasting) }()

	for id := 1; err == nil && wait.Sleep(ctx, 100*time.Millisecond); id++ {
		_, err = conn.Exec(lasting, "update shop.orders_99 set customer = customer + 1 where id = $1", id)
	}
	return err
}

func (w scopeWorkload) timeEvents(run syncRun, source string, rows int) error {
	catchUp := func(cause error) (time.Duration, error) {
		began := time.Now()
		_, _, err := measureCommand(run.command("pipeline", "wait", "shop"), "")
		return time.Since(began), errors.Join(cause, err)
	}
	if _, err := catchUp(nil); err != nil {
		return err
	}
	whole, err := catchUp(run.command("pipeline", "resync", "shop", "orders").Run())
	if err != nil {
		return err
	}
	fmt.Printf("  %-34s %6.1f s\n", "a resync of all rows", whole.Seconds())

	for _, event := range append([][2]string{{"no event", "select"}}, w.events...) {
		took, err := catchUp(execOn(source, forPart(event[1], scopeParts, rows)))
		if err != nil {
			return err
		}
		fmt.Printf("  %-34s %6.1f s  %.3f of that resync\n", event[0], took.Seconds(), took.Seconds()/whole.Seconds())
	}
	return nil
}
