package main

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/wait"
)

const (
	soakOrders     = 10_000
	soakPartitions = 8
	soakBusyTables = 100
	soakBusyRows   = 1000
	soakUpdates    = 20                     // rows in each transaction
	soakPause      = 200 * time.Millisecond // between the starts of two transactions
)

// soakMigrations run once in each quarter, and together leave the table with the columns that it had. The last one swaps
// in a copy, as gh-ost does.
var soakMigrations = []string{
	"alter table orders drop voucher",
	"alter table orders drop level",
	"alter table orders add coupon varchar(20) not null default 'none'",
	"alter table orders modify coupon varchar(200) not null default 'unused'",
	"alter table orders rename column coupon to voucher",
	`create table _orders_gho like orders; alter table _orders_gho add level int not null default 3;
		insert into _orders_gho select orders.*, 3 from orders;
		rename table orders to _orders_del, _orders_gho to orders; drop table _orders_del`,
}

// soakTables returns the names of all tables.
func soakTables() []string {
	tables := []string{"orders", "events"}
	for number := range soakBusyTables {
		tables = append(tables, fmt.Sprint("busy", number))
	}
	return tables
}

// soakWorkload writes tables that do not grow. The table orders loses its oldest row for each new one. The table
// events fills one partition in each period, and loses its oldest partition when the next period begins. Each of the busy
// tables gets an update every five seconds.
type soakWorkload struct {
	db        *sql.DB
	periods   int
	perPeriod int // transactions, each of which inserts one event
}

func newSoakWorkload(db *sql.DB, length time.Duration) soakWorkload {
	periods := 4 * len(soakMigrations)
	return soakWorkload{db: db, periods: periods, perPeriod: int(length/soakPause) / periods}
}

func (w soakWorkload) period() time.Duration { return time.Duration(w.perPeriod) * soakPause }

func (w soakWorkload) partition(number int) string {
	return fmt.Sprintf("partition p%d values less than (%d)", number, (number+1)*w.perPeriod)
}

// createTables creates and fills the tables. The random payload fills the broker's files at little cost, since it can't be
// compressed, and Elasticsearch does not index it.
func (w soakWorkload) createTables() error {
	var partitions []string
	for number := range soakPartitions {
		partitions = append(partitions, w.partition(number))
	}

	_, err := w.db.Exec(fmt.Sprintf(`set session cte_max_recursion_depth = 100000000;
		create table orders (id int primary key, n int not null, payload varbinary(1024) not null,
			voucher varchar(200) not null default 'unused', level int not null default 3);
		insert into orders (id, n, payload)
			with recursive s as (select 0 as i union all select i + 1 from s where i + 1 < %d)
			select i, 0, random_bytes(1024) from s;
		create table events (id int primary key, note varchar(40) not null) partition by range (id) (%s);
		insert into events
			with recursive s as (select 0 as i union all select i + 1 from s where i + 1 < %d)
			select i, concat('event ', i) from s`,
		soakOrders, strings.Join(partitions, ", "), soakPartitions*w.perPeriod))

	for number := 0; err == nil && number < soakBusyTables; number++ {
		_, err = w.db.Exec(fmt.Sprintf(`create table busy%d (id int primary key, n int not null, voucher varchar(200) not null)
			select id, n, voucher from orders where id < %d`, number, soakBusyRows))
	}
	return err
}

// run makes all transactions on a fixed schedule, with which it catches up after a stall of the machine. It fails if the
// source falls so far behind that the quarters no longer have the same work.
func (w soakWorkload) run(ctx context.Context) error {
	began := time.Now()
	for step := range w.periods * w.perPeriod {
		due := began.Add(time.Duration(step) * soakPause)
		if !wait.Sleep(ctx, time.Until(due)) {
			return ctx.Err()
		}
		if delay := time.Since(due); delay > max(w.period()/2, 2*time.Minute) {
			return fmt.Errorf("the writes are %v behind their schedule: the machine is too busy", delay.Round(time.Second))
		}

		for _, statement := range append(w.schemaChanges(step), w.transaction(step)) {
			if _, err := w.db.ExecContext(ctx, statement); err != nil {
				return fmt.Errorf("running %.80q: %w", statement, err)
			}
		}
	}
	return nil
}

// schemaChanges returns the statements that precede the transaction of a step.
func (w soakWorkload) schemaChanges(step int) []string {
	period := step / w.perPeriod
	switch step % w.perPeriod {
	case 0:
		return []string{
			fmt.Sprintf("alter table events add partition (%s)", w.partition(period+soakPartitions)),
			fmt.Sprintf("alter table events drop partition p%d", period),
		}
	case w.perPeriod / 3:
		return []string{soakMigrations[period%len(soakMigrations)]}
	}
	return nil
}

// transaction returns the writes of a step, before which the ids of the orders begin at the step's number.
func (w soakWorkload) transaction(step int) string {
	const tablesPerStep = soakBusyTables * int(soakPause) / int(5*time.Second)
	begin := "begin;"
	for i := range tablesPerStep {
		table := (step*tablesPerStep + i) % soakBusyTables
		begin += fmt.Sprintf("update busy%d set n = n + 1 where id = %d;", table, rand.IntN(soakBusyRows))
	}

	return begin + fmt.Sprintf(`
		update orders set n = n + 1, payload = random_bytes(1024) where id >= %d order by id limit %d;
		delete from orders where id = %d;
		insert into orders (id, n, payload) values (%d, 0, random_bytes(1024));
		insert into events values (%[5]d, 'event %[5]d');
		commit`,
		step+rand.IntN(soakOrders-soakUpdates), soakUpdates, step, step+soakOrders, step+soakPartitions*w.perPeriod)
}
