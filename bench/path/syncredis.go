package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// loopBatch is how many rows a bare loop sends at once.
const loopBatch = 2000

// measureLoop runs a bare loop in this process.
func measureLoop(loop func() error) (cost, error) {
	began, cpu := time.Now(), process.CPU(os.Getpid())
	err := loop()
	return cost{seconds: time.Since(began).Seconds(), cpuSeconds: (process.CPU(os.Getpid()) - cpu).Seconds()}, err
}

// loadIntoRedis compares a load with a loop that makes up hashes like those of shop.orders, and pipelines them.
func loadIntoRedis(rows, rounds int) error {
	mysql, err := startMySQLWithOrders(rows)
	if err != nil {
		return err
	}
	defer mysql.Stop()
	server, err := testenv.NewRedis("redis")
	if err != nil {
		return err
	}
	defer server.Kill()

	ctx, client := context.Background(), goredis.NewClient(&goredis.Options{Addr: server.Addr(), Protocol: 2, ReadTimeout: time.Minute})
	defer func() { _ = client.Close() }()
	checked := func(c cost, err error) (cost, error) {
		if keys := client.DBSize(ctx).Val(); err == nil && keys < int64(rows) {
			err = fmt.Errorf("the server has %d keys for %d rows", keys, rows)
		}
		return c, errors.Join(err, client.FlushAll(ctx).Err())
	}

	loop := func() error {
		pipe := client.Pipeline()
		for i := 1; i <= rows; i++ {
			at := time.Unix(1_767_225_600+int64(i), 0).UTC().Format(time.RFC3339)
			pipe.HSet(ctx, fmt.Sprint("orders:", i), "id", i, "customer", i%50000, "status", "shipped", "amount", float64(i%100000)/100,
				"note", fmt.Sprint("note for order number ", i), "created", at, "updated", at, "quantity", i%100,
				"weight", float64(i)/7, "region", "DE")
			if i%loopBatch == 0 || i == rows {
				if _, err := pipe.Exec(ctx); err != nil {
					return err
				}
			}
		}
		return nil
	}

	from := mysqlSource(mysql, "shop", rows)
	return comparison{
		title: fmt.Sprintf("%d rows from MySQL into Redis (the CPU of the servers is not counted)", rows),
		count: rows,
		unit:  "row",
		ours:  arm{"penstock sync --once", func() (cost, error) { return checked(from.loadInto("redis://" + server.Addr())) }},
		peer:  arm{"a bare loop of HSET", func() (cost, error) { return checked(measureLoop(loop)) }},
	}.run(rounds)
}
