package main

import (
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/internal/testenv"
)

// outageSection loads a table from PostgreSQL into another PostgreSQL, which goes down when the first rows have arrived. It
// stays down for longer than the source takes to read all rows.
func outageSection(rows, _ int) error {
	from, err := startPostgres()
	if err != nil {
		return err
	}
	defer from.Stop()
	if err := createPostgresTable(from, rows); err != nil {
		return err
	}
	to, err := startPostgres()
	if err != nil {
		return err
	}
	defer to.Stop()

	outage := time.Minute + time.Duration(rows)*4*time.Microsecond
	fmt.Printf("\n%d rows from PostgreSQL into PostgreSQL, which is down for %s\n", rows, outage)
	c, err := loadIntoPostgres(to, rows, func(url string) (cost, error) {
		var interruption errgroup.Group
		interruption.Go(func() error { return interrupt(to, url, outage) })
		c, err := postgresSource(from, rows).loadInto(url)
		return c, errors.Join(err, interruption.Wait())
	})
	if err == nil {
		c.print("penstock sync --once", rows, "row")
	}
	return err
}

// interrupt stops a server for a while, as soon as shop.orders has a row.
func interrupt(server *testenv.Postgres, url string, outage time.Duration) error {
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		if _, err := queryNumber(url, "select 1 from shop.orders limit 1"); err == nil {
			server.Stop()
			time.Sleep(outage)
			return server.Start()
		}
	}
	return errors.New("no row has arrived within a minute")
}
