package main

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"time"
)

// mysqlBacklog is a backlog that updates each row of a table once.
type mysqlBacklog struct {
	title              string
	rows               int
	rowsPerTransaction int
	textType, text     string // of the column s, whose value may depend on the key i
}

func mysqlBacklogs(rows int) []mysqlBacklog {
	const shortType, shortText = "varchar(40)", "left(sha2(i, 256), 32)"
	objects := make([]string, 30)
	for n := range objects {
		const object = "json_object('sku', left(sha2(i + %d, 256), 12), 'quantity', i %% 9, " +
			"'price', (i + %[1]d) %% 1000 / 4e0, 'gift', false)"
		objects[n] = fmt.Sprintf(object, n)
	}

	return []mysqlBacklog{
		{"single rows", rows / 12, 1, shortType, shortText},
		{"transactions of 100 rows", rows / 3, 100, shortType, shortText},
		{"one transaction", rows, rows, shortType, shortText},
		{"rows with 2 KB of JSON", rows / 12, 100, "json", "json_array(" + strings.Join(objects, ", ") + ")"},
	}
}

// replicaBench has two MySQL servers. The target has the source's database shop as a replica with default settings, and the
// pipeline's copy in the database ours.
type replicaBench struct{ source, target farSystem }

// mysqlReplicaSection measures backlogs into MySQL. Our time includes the start of our processes.
func mysqlReplicaSection(rows, rounds int) (err error) {
	var b replicaBench
	if b.source, err = startFarSystem("mysql"); err != nil {
		return err
	}
	defer b.source.stop()
	if b.target, err = startFarSystem("mysql"); err != nil {
		return err
	}
	defer b.target.stop()

	_, sourceErr := b.source.db.Exec("set global server_id = 1; reset binary logs and gtids")
	_, targetErr := b.target.db.Exec(fmt.Sprintf(`set global server_id = 2; change replication source to source_host = '127.0.0.1',
		source_port = %d, source_user = 'root', source_auto_position = 1, source_ssl = 0, get_source_public_key = 1`,
		netip.MustParseAddrPort(b.source.address).Port()))

	err = errors.Join(sourceErr, targetErr)
	for _, backlog := range mysqlBacklogs(rows) {
		if err == nil && isWanted(backlog.title) {
			err = b.measure(backlog, rounds)
		}
	}
	return err
}

func (b replicaBench) measure(backlog mysqlBacklog, rounds int) error {
	run, err := newSyncRunWith("mysql", "jdbc")
	if err != nil {
		return err
	}
	defer os.RemoveAll(run.dir)

	_, targetErr := b.target.db.Exec("drop database if exists ours; create database ours")
	_, sourceErr := b.source.db.Exec(fmt.Sprintf(`drop table if exists shop.t; set cte_max_recursion_depth = %d;
		create table shop.t (id int primary key, v int, s %s, at datetime(6), total decimal(12,2));
		insert into shop.t with recursive n (i) as (select 1 union all select i + 1 from n where i < %[1]d)
		select i, 0, %[3]s, timestamp '2026-01-01 00:00:00' + interval i * 1700003 microsecond, i / 100 from n`,
		backlog.rows, backlog.textType, backlog.text))
	if err := errors.Join(targetErr, sourceErr); err != nil {
		return err
	}

	ours := func() (cost, error) { return run.once(b.source.url, "mysql://root@"+b.target.address+"/ours") }
	for _, load := range []func() (cost, error){ours, b.catchUpNatively} {
		if _, err := load(); err != nil {
			return err
		}
	}

	err = race{
		title:   fmt.Sprintf("%d updates from MySQL into MySQL: %s", backlog.rows, backlog.title),
		count:   backlog.rows,
		unit:    "row",
		ours:    []arm{{"penstock sync --once", ours}},
		peers:   []arm{{"MySQL's replica", b.catchUpNatively}},
		prepare: func() error { return b.update(backlog) },
	}.run(rounds)
	return cmp.Or(err, b.checkCopies(backlog.rows, rounds))
}

func (b replicaBench) update(backlog mysqlBacklog) (err error) {
	for first := 1; first <= backlog.rows && err == nil; first += backlog.rowsPerTransaction {
		last := first + backlog.rowsPerTransaction - 1
		_, err = b.source.db.Exec(fmt.Sprintf("update shop.t set v = v + 1 where id between %d and %d", first, last))
	}
	return err
}

// catchUpNatively runs the replica until it has fetched and applied all transactions of the source.
func (b replicaBench) catchUpNatively() (c cost, _ error) {
	var executed string
	if err := b.source.db.QueryRow("select @@gtid_executed").Scan(&executed); err != nil {
		return c, err
	}
	syscall.Sync()

	began := time.Now()
	if _, err := b.target.db.Exec("start replica"); err != nil {
		return c, err
	}
	var isLate bool
	if err := b.target.db.QueryRow("select wait_for_executed_gtid_set(?, 300)", executed).Scan(&isLate); err != nil || isLate {
		return c, cmp.Or(err, errors.New("the replica has not caught up within five minutes"))
	}
	c.seconds = time.Since(began).Seconds()

	_, err := b.target.db.Exec("stop replica")
	return c, err
}

func (b replicaBench) checkCopies(rows, updates int) error {
	const query = `select count(*) from shop.t a join ours.t b using (id, v, at, total)
		where v = ? and cast(a.s as binary) = cast(b.s as binary)`
	var equal int
	if err := b.target.db.QueryRow(query, updates).Scan(&equal); err != nil || equal == rows {
		return err
	}
	return fmt.Errorf("only %d of %d rows are current and equal in both copies", equal, rows)
}
