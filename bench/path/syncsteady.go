package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/bench/stats"
)

const steadyTables, steadyRows, steadyWriters = 10, 10_000, 4

// steadySection measures the CPU and the lag of penstock sync while single rows are updated at a fixed rate.
func steadySection(_, _ int) (err error) {
	for _, to := range []string{"postgres", "iceberg"} {
		for _, rate := range []int{100, 2000} {
			if title := fmt.Sprintf("%d transactions a second into %s", rate, to); isWanted(title) {
				fmt.Printf("\n%s\n", title)
				err = errors.Join(err, withLivePipeline("postgres", to, func(p *livePipeline) error {
					return steadyBench{p, rate}.measure()
				}))
			}
		}
	}
	return err
}

type steadyBench struct {
	*livePipeline
	rate int
}

func (b steadyBench) measure() error {
	const create = `create table t%d (id int primary key, v int, s text);
		insert into t%[1]d select i, 0, 'note ' || i from generate_series(1, %d) i`
	for i := range steadyTables {
		if _, err := b.source.db.Exec(fmt.Sprintf(create, i, steadyRows)); err != nil {
			return err
		}
	}
	if err := b.start(); err != nil {
		return err
	}

	time.Sleep(settlingTime)
	b.source.db.SetMaxIdleConns(steadyWriters + 1)
	return b.printCPU("under these writes", func() error {
		var running errgroup.Group
		for range steadyWriters {
			running.Go(b.write)
		}
		if b.target.db != nil {
			running.Go(b.measureLag)
		}
		return running.Wait()
	})
}

// write makes one writer's share of the updates, at random times as pgbench --rate does. It fails if the source can't keep
// the rate.
func (b steadyBench) write() error {
	meanPause := float64(steadyWriters*time.Second) / float64(b.rate)
	end := time.Now().Add(*cpuWindow)
	for next := time.Now(); next.Before(end); next = next.Add(time.Duration(rand.ExpFloat64() * meanPause)) {
		time.Sleep(time.Until(next))
		update := fmt.Sprintf("update t%d set v = v + 1 where id = %d", rand.IntN(steadyTables), 2+rand.IntN(steadyRows-1))
		if _, err := b.source.db.Exec(update); err != nil {
			return err
		}
		if time.Since(end) > *cpuWindow/20 {
			return fmt.Errorf("the source does not reach %d transactions a second on this machine", b.rate)
		}
	}
	return nil
}

func (b steadyBench) measureLag() error {
	var lags []float64
	for began := time.Now(); time.Since(began) < *cpuWindow; time.Sleep(rand.N(200 * time.Millisecond)) {
		lag, err := b.timeUpdate(fmt.Sprint("t", rand.IntN(steadyTables)))
		if err != nil {
			return err
		}
		lags = append(lags, 1000*lag.Seconds())
	}

	fmt.Printf("  %-28s %6.0f ms, at most %.0f ms, of %d\n", "the median lag", stats.Median(lags), slices.Max(lags), len(lags))
	return nil
}
