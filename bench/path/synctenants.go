package main

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/bench/stats"
)

var tenantSteps = flag.String("steps", "runs,idle,delays", "what the section sync-tenants measures after the first load")

const tablesPerTenant = 10

// tenantsBench measures a database with ten small tables for each tenant. In PostgreSQL each tenant has a schema.
type tenantsBench struct {
	*livePipeline
	tenants int
}

func tenantsSection(_, _ int) (err error) {
	for _, route := range [][2]string{{"postgres", "postgres"}, {"mysql", "postgres"}, {"postgres", "iceberg"}} {
		for _, tables := range []int{500, 1000, 5000} {
			if title := fmt.Sprintf("%d tables from %s into %s", tables, route[0], route[1]); isWanted(title) {
				fmt.Printf("\n%s\n", title)
				err = errors.Join(err, withLivePipeline(route[0], route[1], func(p *livePipeline) error {
					return tenantsBench{p, tables / tablesPerTenant}.measure()
				}))
			}
		}
	}
	return err
}

func (b tenantsBench) measure() error {
	timed := func(name string) func() error {
		return func() error { return b.printOnce(name) }
	}

	steps := []func() error{b.createTables, timed("the first load")}
	if strings.Contains(*tenantSteps, "runs") {
		steps = append(steps, timed("a run with nothing to do"), b.migrate, timed("a run after a migration"))
	}
	if strings.Contains(*tenantSteps, "idle") {
		steps = append(steps, b.start, b.measureIdleCPU)
	}
	if strings.Contains(*tenantSteps, "delays") && b.target.db != nil {
		steps = append(steps, b.start, b.measureLag, b.measureDDL, b.measureLoss)
	}

	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (b tenantsBench) table(tenant, number int) string {
	if b.from == "mysql" {
		return fmt.Sprintf("shop.s%d_t%d", tenant, number)
	}
	return fmt.Sprintf("s%d.t%d", tenant, number)
}

func (b tenantsBench) createTables() error {
	const create = `create table %s (id int primary key, v int, s text); insert into %[1]s
		with recursive n (i) as (select 1 union all select i + 1 from n where i < 20) select i, 0, concat('note ', i) from n`

	for tenant := range b.tenants {
		schema, _, _ := strings.Cut(b.table(tenant, 0), ".")
		statements := []string{"create schema if not exists " + schema}
		for number := range tablesPerTenant {
			statements = append(statements, fmt.Sprintf(create, b.table(tenant, number)))
		}
		if _, err := b.source.db.Exec(strings.Join(statements, "; ")); err != nil {
			return err
		}
	}
	return nil
}

// migrate adds a column to every tenth table, and updates that table.
func (b tenantsBench) migrate() (err error) {
	const migration = "alter table %s add w int default 7; update %[1]s set v = 1 where id = 1"
	for tenant := 0; tenant < b.tenants && err == nil; tenant++ {
		_, err = b.source.db.Exec(fmt.Sprintf(migration, b.table(tenant, 0)))
	}
	return err
}

func (b tenantsBench) measureIdleCPU() error {
	time.Sleep(settlingTime)
	return b.printCPU("while nothing changes", func() error {
		time.Sleep(*cpuWindow)
		return nil
	})
}

func (b tenantsBench) measureLag() error {
	var lags []float64
	for _, tenant := range rand.Perm(b.tenants)[:15] {
		time.Sleep(rand.N(500 * time.Millisecond))
		lag, err := b.timeUpdate(b.table(tenant, 1))
		if err != nil {
			return err
		}
		lags = append(lags, lag.Seconds())
	}

	fmt.Printf("  %-28s %6.2f s, at most %.2f s\n", "a change of an idle table", stats.Median(lags), slices.Max(lags))
	return nil
}

func (b tenantsBench) measureDDL() error {
	if _, err := b.source.db.Exec("alter table " + b.table(0, 2) + " add x int default 1"); err != nil {
		return err
	}
	return b.printWait("a new column", "select count(x) from "+b.table(0, 2))
}

func (b tenantsBench) measureLoss() error {
	if _, err := b.target.db.Exec("drop table " + b.table(0, 3)); err != nil {
		return err
	}
	return b.printWait("the resync of a lost table", "select count(*) from "+b.table(0, 3))
}

// printWait prints how long it takes until a query of the target counts all rows of a table.
func (b tenantsBench) printWait(name, query string) error {
	took, err := b.awaitValue(query, 20)
	if err == nil {
		fmt.Printf("  %-28s %6.1f s\n", name, took.Seconds())
	}
	return err
}
