package main

import (
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// transactionsBench has three copies of pgbench's tables on one server: that of a native subscription, and those of a pipeline with
// each consistency.
type transactionsBench struct {
	from      *testenv.Postgres
	sourceURL string
	nativeURL string
	flags     []string // of penstock sync
	pipelines []consistencyRun
	mark      int // the last row of the table marks
}

type consistencyRun struct {
	syncRun
	consistency, url string
}

// transactionsSection measures a backlog of so many of pgbench's transactions, and then one transaction with three times as
// many rows.
func transactionsSection(transactions, rounds int) error {
	from, to, stopServers, err := startTwoPostgres()
	if err != nil {
		return err
	}
	defer stopServers()

	b := &transactionsBench{from: from, sourceURL: from.URL("postgres")}
	if err := b.start(to); err != nil {
		return err
	}

	if err := b.compareBacklog(transactions, rounds); err != nil {
		return err
	}

	// Hashes can't be compressed, so the transaction is larger than the backlog limit in the topic too.
	const insert = `insert into letters select n, (select string_agg(sha512(int8send(16 * n + i)), '') from generate_series(1, 16) i)
		from generate_series(1::bigint, %d) n`
	rows := 3 * transactions
	fmt.Printf("\none transaction with %d rows of 1 KB\n", rows)
	return b.compare(rows, "row", 1, func() error { return execOn(b.sourceURL, fmt.Sprintf(insert, rows)) })
}

func (b *transactionsBench) compareBacklog(transactions, rounds int) error {
	const clients = 4
	fmt.Printf("\na backlog of %d transactions of pgbench, PostgreSQL into PostgreSQL, median of %d rounds\n", transactions, rounds)
	return b.compare(transactions, "transaction", rounds, func() error {
		return b.pgbench("--no-vacuum", "--protocol=prepared", "--client="+strconv.Itoa(clients),
			"--transactions="+strconv.Itoa(transactions/clients))
	})
}

func (b *transactionsBench) pgbench(args ...string) error {
	command := exec.Command(b.from.Program("pgbench"), append(args, b.sourceURL)...)
	command.Env = append(command.Environ(), "PGOPTIONS=-c synchronous_commit=off")
	_, _, err := measureCommand(command, "")
	return err
}

// start creates the tables, and loads them into all copies.
func (b *transactionsBench) start(to *testenv.Postgres) (err error) {
	if err := b.pgbench("--initialize", "--scale=10"); err != nil {
		return err
	}
	if err := execOn(b.sourceURL, `alter table pgbench_history replica identity full; create table marks (id int primary key);
		create table letters (id int primary key, content bytea); create publication native for all tables`); err != nil {
		return err
	}

	if b.nativeURL, err = emptyDatabase(to, "native"); err != nil {
		return err
	}
	dump := exec.Command("bash", "-o", "pipefail", "-c", `"$0" --schema-only --no-publications "$1" | "$2" -q "$3"`,
		b.from.Program("pg_dump"), b.sourceURL, to.Program("psql"), b.nativeURL)
	if _, _, err := measureCommand(dump, ""); err != nil {
		return err
	}
	if err := execOn(b.nativeURL, "create subscription native connection '"+b.sourceURL+"' publication native"); err != nil {
		return err
	}
	if err := awaitNumber(b.nativeURL, "select count(*) from pg_subscription_rel where srsubstate <> 'r'", 0); err != nil {
		return err
	}

	for _, consistency := range []string{"transactional", "table"} {
		run := consistencyRun{consistency: consistency}
		if run.syncRun, err = newSyncRunWith("postgres", "jdbc"); err != nil {
			return err
		}
		if run.url, err = emptyDatabase(to, "ours_"+consistency); err != nil {
			return err
		}
		if _, err := b.catchUp(run); err != nil {
			return err
		}
		b.pipelines = append(b.pipelines, run)
	}
	return b.stopNative()
}

func (b *transactionsBench) stopNative() error {
	if err := execOn(b.nativeURL, "alter subscription native disable"); err != nil {
		return err
	}
	return awaitNumber(b.nativeURL, "select count(pid) from pg_stat_subscription", 0)
}

func (b *transactionsBench) catchUp(run consistencyRun) (cost, error) {
	args := append([]string{"sync", b.sourceURL, run.url, "--consistency", run.consistency, "--once"}, b.flags...)
	c, _, err := measureCommand(run.command(args...), run.dataDir())
	return c, err
}

// catchUpNatively counts from the start of the subscription's worker, while our time includes the start of our processes.
func (b *transactionsBench) catchUpNatively() (cost, error) {
	syscall.Sync()
	if err := execOn(b.nativeURL, "alter subscription native enable"); err != nil {
		return cost{}, err
	}
	if err := awaitNumber(b.nativeURL, "select count(pid) from pg_stat_subscription", 1); err != nil {
		return cost{}, err
	}

	began := time.Now()
	if err := awaitNumber(b.nativeURL, "select coalesce(max(id), 0) from marks", b.mark); err != nil {
		return cost{}, err
	}
	return cost{seconds: time.Since(began).Seconds()}, b.stopNative()
}

// compare lets each copy catch up with the same work, and checks that they end up equal.
func (b *transactionsBench) compare(count int, unit string, rounds int, work func() error) error {
	ours, theirs := make([][]cost, len(b.pipelines)), []cost{}
	for range rounds {
		b.mark++
		if err := errors.Join(work(), execOn(b.sourceURL, fmt.Sprintf("insert into marks values (%d)", b.mark))); err != nil {
			return err
		}

		for i, run := range b.pipelines {
			c, err := b.catchUp(run)
			if err != nil {
				return err
			}
			ours[i] = append(ours[i], c)
		}
		c, err := b.catchUpNatively()
		if err != nil {
			return err
		}
		theirs = append(theirs, c)
	}
	if err := b.checkCopies(); err != nil {
		return err
	}

	transactional, table, native := medianCost(ours[0]), medianCost(ours[1]), medianCost(theirs)
	transactional.print("consistency: transactional", count, unit)
	table.print("consistency: table", count, unit)
	fmt.Printf("  %-28s %6.1f s %9.0f %ss/s\n", "a native subscription", native.seconds, float64(count)/native.seconds, unit)
	fmt.Printf("  our transactional rate divided by that of the subscription %.2f, and by our own with table %.2f\n",
		native.seconds/transactional.seconds, table.seconds/transactional.seconds)
	return nil
}

func (b *transactionsBench) checkCopies() error {
	const summary = `select (select sum(aid::bigint * abalance) from pgbench_accounts)::bigint +
		(select count(*) from pgbench_history) + (select count(*) from letters)`
	want, err := queryNumber(b.sourceURL, summary)
	if err != nil {
		return err
	}

	for _, url := range []string{b.nativeURL, b.pipelines[0].url, b.pipelines[1].url} {
		if got, err := queryNumber(url, summary); err != nil || got != want {
			return errors.Join(fmt.Errorf("the summary of a copy is %d, and that of the source %d", got, want), err)
		}
	}
	return nil
}
