package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// ordersPerCustomer is the ratio of the two tables of [fullSchemaSection].
const ordersPerCustomer = 10

// fullSchemaSection copies two tables with their indexes and a foreign key into PostgreSQL. The source is MariaDB, because
// pgloader can't log in to MySQL 9.
func fullSchemaSection(rows, rounds int) error {
	pgloader, err := installPgloader()
	if err != nil {
		return err
	}
	from, err := testenv.StartMariaDB("--innodb-buffer-pool-size=512M", "--innodb-log-file-size=512M")
	if err != nil {
		return err
	}
	defer from.Stop()
	to, err := startPostgres()
	if err != nil {
		return err
	}
	defer to.Stop()

	customers := rows / (ordersPerCustomer + 1)
	if err := createShopWithKeys(from, customers, rows-customers); err != nil {
		return err
	}

	url := fmt.Sprintf("mysql://root@127.0.0.1:%d/shop", from.Port)
	copyWith := func(load func(source, target string) (cost, error)) func() (cost, error) {
		return func() (cost, error) {
			return loadIntoPostgres(to, rows-customers, func(target string) (cost, error) {
				c, err := load(url, target)
				if err != nil {
					return c, err
				}
				return c, checkIndexesAndForeignKey(target)
			})
		}
	}
	return comparison{
		title: fmt.Sprintf("%d rows with their indexes from MariaDB into PostgreSQL (the CPU of the servers is not counted)", rows),
		count: rows,
		unit:  "row",
		ours:  arm{"penstock sync --schema full", copyWith(loadFullSchema)},
		peer:  arm{"pgloader", copyWith(pgloader.load)},
	}.run(rounds)
}

func createShopWithKeys(server *testenv.MariaDB, customers, orders int) error {
	_, err := server.Query(fmt.Sprintf(`set sql_log_bin = 0, foreign_key_checks = 0;
		create database shop;
		use shop;
		create table customers (id int primary key auto_increment, email varchar(60) not null unique, name varchar(60) not null);
		create table orders (id int primary key auto_increment, customer int not null,
			status enum('new', 'paid', 'shipped', 'returned') not null default 'new', amount decimal(10,2) not null, note varchar(60),
			created datetime not null, updated timestamp null, quantity smallint not null default 1, weight double,
			region char(2) not null);
		insert into customers select seq, concat('customer', seq, '@example.com'), concat('Customer ', seq) from seq_1_to_%[1]d;
		insert into orders select seq, 1 + seq * 7919 %% %[1]d, 1 + seq %% 4, seq %% 100000 / 100, concat('note for order number ', seq),
			timestamp('2026-01-01') + interval seq second, timestamp('2026-01-01') + interval seq second, seq %% 100, seq / 7,
			elt(1 + seq %% 3, 'DE', 'US', 'FR') from seq_1_to_%[2]d;
		alter table orders add index by_customer (customer), add index by_status (status, created);
		alter table orders add foreign key (customer) references customers (id);
		analyze table customers, orders`, customers, orders))
	return err
}

// checkIndexesAndForeignKey makes sure that both programs have done the same work.
func checkIndexesAndForeignKey(url string) error {
	const wanted = 5 + 1
	found, err := queryNumber(url, `select
		(select count(*) from pg_indexes where schemaname = 'shop' and tablename in ('customers', 'orders')) +
		(select count(*) from pg_constraint where conrelid = 'shop.orders'::regclass and contype = 'f' and convalidated)`)
	if err == nil && found != wanted {
		err = fmt.Errorf("the target has %d indexes and valid foreign keys instead of %d", found, wanted)
	}
	return err
}

func loadFullSchema(source, target string) (cost, error) {
	run, err := newSyncRunWith("mysql", "jdbc")
	if err != nil {
		return cost{}, err
	}

	c, _, err := measureCommand(run.command("sync", source, target, "--schema", "full", "--once"), run.dataDir())
	return c, errors.Join(err, run.remove("shop"))
}

// pgloaderProgram is the path of pgloader.
type pgloaderProgram string

func installPgloader() (pgloaderProgram, error) {
	if err := testenv.Install("pgloader"); err != nil {
		return "", err
	}
	path, err := testenv.Lookup("pgloader")
	return pgloaderProgram(path), err
}

// load runs pgloader with its default settings, which create indexes, foreign keys and sequences.
func (p pgloaderProgram) load(source, target string) (cost, error) {
	logs := testenv.TempDir("pspgloader")
	c, _, err := measureCommand(exec.Command(string(p), "--root-dir", logs, source, target), "")
	return c, errors.Join(err, os.RemoveAll(logs))
}
