package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// steadyChanges is how many orders change in each second of a rebuild.
const steadyChanges = 200

// rebuildSection measures how long new orders take to reach the alias while an edited analyzer rebuilds its index.
func rebuildSection(orders, _ int) (err error) {
	b := documentsBench{orders: orders}
	if b.postgres, err = startPostgres(); err != nil {
		return err
	}
	defer b.postgres.Stop()
	if b.search, err = startWarmElasticsearch(min(orders, 20_000)); err != nil {
		return err
	}
	defer b.search.Stop()

	url, err := emptyDatabase(b.postgres, "store")
	if err == nil {
		err = execOn(url, fmt.Sprintf(storeSchema, orders))
	}
	if err != nil {
		return err
	}
	run, err := newSyncRunWith("postgres", "elasticsearch")
	if err != nil {
		return err
	}

	file, text := filepath.Join(run.dir, "store.yaml"), fmt.Sprintf(storePipeline, b.url(), "elasticsearch+"+b.search.URL)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		return err
	}
	if _, _, err := measureCommand(run.command("sync", "-f", file, "--once"), ""); err != nil {
		return err
	}
	address := func() string { return "127.0.0.1:" + strconv.Itoa(testenv.FreePort()) }
	follow := run.command("sync", "-f", file, "--rest-listen", address(), "--broker-listen", address())
	if err := startProcess(follow); err != nil {
		return err
	}
	defer stopProcess(follow)
	if _, err := b.insertOrder(-1); err != nil {
		return err
	}

	return b.measureRebuild(func() error {
		edited := strings.Replace(text, "{table: products}", "{table: products, mapping: {title: {analyzer: keyword}}}", 1)
		if err := os.WriteFile(file, []byte(edited), 0o600); err != nil {
			return err
		}
		_, _, err := measureCommand(run.command("pipeline", "apply", "-f", file), "")
		return err
	})
}

// measureRebuild changes orders steadily. It measures the lag for a while, and then from an edit until the new analyzer finds all.
func (b documentsBench) measureRebuild(edit func() error) (err error) {
	ctx, stop := context.WithCancel(context.Background())
	changed := make(chan error, 1)
	go func() { changed <- b.changeSteadily(ctx) }()
	defer func() {
		stop()
		err = errors.Join(err, <-changed)
	}()

	before, err := b.lagsDuring(b.orders+1, func() error { time.Sleep(10 * time.Second); return nil })
	if err != nil {
		return err
	}

	began := time.Now()
	during, err := b.lagsDuring(b.orders+1+len(before), func() error {
		if err := edit(); err != nil {
			return err
		}
		return b.await("the new analyzer finds all orders", time.Hour, func() bool {
			return b.count(`{"term": {"lines.product.title": "product number 1"}}`) == b.orders
		})
	})
	if err != nil {
		return err
	}

	fmt.Printf("\nan edited analyzer on %d documents, while %d orders change in each second\n", b.orders, steadyChanges)
	fmt.Printf("  the new index has the alias after %.1f s\n", time.Since(began).Seconds())
	printLags("before the edit", before)
	printLags("from the edit on", during)
	return nil
}

// lagsDuring inserts one order after another during some work, and returns how long each has taken to reach the alias.
func (b documentsBench) lagsDuring(firstID int, work func() error) (lags []time.Duration, _ error) {
	ended := make(chan error, 1)
	go func() { ended <- work() }()

	for id := firstID; ; id++ {
		took, err := b.insertOrder(id)
		if err != nil {
			return nil, errors.Join(err, <-ended)
		}
		lags = append(lags, took)

		select {
		case err := <-ended:
			return lags, err
		default:
		}
	}
}

func printLags(when string, lags []time.Duration) {
	slices.Sort(lags)
	fmt.Printf("  lag of %d new orders %s: median %.2f s, highest %.2f s\n",
		len(lags), when, lags[len(lags)/2].Seconds(), lags[len(lags)-1].Seconds())
}

func (b documentsBench) changeSteadily(ctx context.Context) error {
	conn, err := pgx.Connect(context.WithoutCancel(ctx), b.url())
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }() // each statement has committed

	ticker := time.NewTicker(time.Second * changesInTransaction / steadyChanges)
	defer ticker.Stop()
	for first := 1; ctx.Err() == nil; first = (first + 7919) % b.orders {
		const update = "update orders set created = now() where id >= $1 and id < $2"
		if _, err := conn.Exec(context.WithoutCancel(ctx), update, first, first+changesInTransaction); err != nil {
			return err
		}
		<-ticker.C
	}
	return nil
}
