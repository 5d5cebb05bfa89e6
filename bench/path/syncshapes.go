package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// shape is a table of the matrix of loads. It has a database and a schema of its own name.
type shape struct {
	name, key string
	size      float64 // its rows, as a multiple of the flag -rows
	columns   string  // in PostgreSQL
	values    string  // of the row n; empty: peers.py writes the rows into a file

	order, rule  string
	names        string // of the target, if the shape has a rule
	partitions   int
	hasAllRoutes bool
	isPrepared   bool // its target has the empty table already
}

const lineitemColumns = `l_orderkey bigint not null, l_partkey bigint not null, l_suppkey bigint not null, l_linenumber bigint not null,
	l_quantity decimal(15,2) not null, l_extendedprice decimal(15,2) not null, l_discount decimal(15,2) not null,
	l_tax decimal(15,2) not null, l_returnflag varchar(1) not null, l_linestatus varchar(1) not null, l_shipdate date not null,
	l_commitdate date not null, l_receiptdate date not null, l_shipinstruct varchar(25) not null, l_shipmode varchar(10) not null,
	l_comment varchar(44) not null`

const eventsColumns = `id bigint not null, uid uuid not null, customer int not null, is_test boolean not null, label varchar(20) not null,
	amount decimal(15,2) not null, created timestamptz not null, due timestamp(6) not null, email varchar(80) not null, note text,
	payload jsonb not null, score double precision not null`

var typesInMySQL = strings.NewReplacer(" uuid", " char(36)", "timestamptz", "timestamp(6)", "timestamp(6)", "datetime(6)", "jsonb", "json")

const (
	smallColumns = "customer int not null, label varchar(20), amount decimal(15,2), created timestamp(6), email varchar(80)"
	smallValues  = `abs(hashint4(n)) % 150000, ('{new,paid,shipped,returned}'::text[])[1 + abs(hashint4(-n)) % 4],
		abs(hashint4(n + 1) % 10000000) / 100.0, timestamp '2026-01-01' + n * interval '1.700003 s',
		'customer.' || abs(hashint4(n)) % 150000 || '@example.com'`
	serialColumns, serialValues = "id bigint not null, " + smallColumns, "n, " + smallValues
)

// twentyTimes repeats a list, in which # stands for the number of the repetition.
func twentyTimes(list string) (all string) {
	for i := range 20 {
		all += ", " + strings.ReplaceAll(list, "#", strconv.Itoa(i))
	}
	return all
}

// With -rows 2000000, each table takes its fastest peer about ten seconds on two cores.
const smallSize, eventsSize = 6.5, 1.5

var shapes = []shape{
	{name: "lineitem", key: "l_orderkey, l_linenumber", size: 3, columns: lineitemColumns, hasAllRoutes: true},
	{name: "events", key: "id", size: eventsSize, columns: eventsColumns},
	{
		name: "wide", key: "id", size: 0.55,
		columns: "id bigint not null" + twentyTimes("i# int, l# varchar(20), b# boolean, d# date, m# decimal(12,2), f# double precision"),
		values: "n" + twentyTimes(`hashint4(n + #) % 1000, case when (n + #) % 9 = 0 then 'label ' || n % 50 end, hashint4(n - #) > 0,
			date '2020-01-01' + hashint4(n + #) % 900, hashint4(n - #) % 100000 / 100.0, case when (n + #) % 11 = 0 then n / 7.0::float8 end`),
	},
	{
		name: "documents", key: "id", size: 0.11, columns: serialColumns + ", body text",
		values: serialValues + ", (select string_agg('the order ' || hashint4(n + i) % 5000 || ' has been shipped', ' ') from generate_series(1, 380) i)",
	},
	{
		name: "random", key: "id", size: smallSize, columns: "id uuid not null, " + smallColumns,
		values: "md5(n::text)::uuid, " + smallValues, hasAllRoutes: true,
	},
	{name: "keyless", size: smallSize, columns: serialColumns, values: serialValues, hasAllRoutes: true},
	{
		name: "texts", key: "tenant, code", size: smallSize, columns: "tenant text, code text, " + smallColumns,
		values: "'tenant ' || n % 200, 'order ' || n, " + smallValues,
	},
	{name: "updated", key: "id", size: smallSize, columns: serialColumns, values: serialValues, order: " order by n % 2, n"},
	{name: "partitions", key: "id", size: smallSize, columns: serialColumns, values: serialValues, partitions: 50},
	{
		name: "arrays", key: "id", size: 3.2, columns: serialColumns + ", mood mood, tags text[], scores int[]",
		values: serialValues + ", ('{sad,ok,glad}'::mood[])[1 + n % 3], array['tag' || n % 20, 'all'], array[n % 7, n % 100, n]",
	},
	{name: "masked", key: "id", size: smallSize, columns: serialColumns, values: serialValues, rule: "mask: {email: hash}"},
	{
		name: "filtered", key: "id", size: smallSize, columns: serialColumns,
		values: serialValues, rule: `where: "row.customer < 75000"`,
	},
	{
		name: "renamed", key: "id", size: smallSize, columns: serialColumns, values: serialValues, names: "snake_case",
		rule: "columns: [id, customer, label, amount, created, email], rename: {customer: CustomerID, email: EMail}",
	},
	{name: "prepared", key: "id", size: 3, columns: serialColumns, values: serialValues, isPrepared: true},
}

func (s shape) table() string { return s.name + "." + s.name }

// addKey returns the statement that gives a table its key, or one without an effect.
func (s shape) addKey() string {
	if s.key == "" {
		return "select 1"
	}
	return fmt.Sprintf("alter table %s add primary key (%s)", s.table(), s.key)
}

func psql(server *testenv.Postgres, url string, commands ...string) error {
	command := exec.Command(server.Program("psql"), "-q", "-v", "ON_ERROR_STOP=1", url)
	for _, c := range commands {
		command.Args = append(command.Args, "-c", c)
	}
	command.Env = append(os.Environ(), "PGTZ=UTC")
	_, _, err := measureCommand(command, "")
	return err
}

// createInPostgres creates the table. folder has the files of peers.py, or gets them.
func (s shape) createInPostgres(server *testenv.Postgres, rows int, folder string) (none source, _ error) {
	url, err := emptyDatabase(server, s.name)
	if err != nil {
		return none, err
	}

	count := int(s.size * float64(rows))
	create := fmt.Sprintf("create schema %s; create type mood as enum ('sad', 'ok', 'glad'); create table %s (%s)", s.name, s.table(), s.columns)
	for i := range s.partitions {
		if i == 0 {
			create += " partition by range (id)"
		}
		step := count/s.partitions + 1
		create += fmt.Sprintf("; create table %s_%d partition of %[1]s for values from (%[3]d) to (%d)", s.table(), i, i*step, (i+1)*step)
	}
	if s.key == "" {
		create += "; alter table " + s.table() + " replica identity full"
	}

	fill := fmt.Sprintf("insert into %s select %s from generate_series(1, %d) n%s", s.table(), s.values, count, s.order)
	if file := filepath.Join(folder, s.name+".tsv"); s.values == "" {
		const ordersAtScaleOne = 1_500_000
		if _, err = os.Stat(file); err != nil {
			events := eventsSize * float64(rows)
			_, _, err = runPeers("generate", folder, fmt.Sprint(events/ordersAtScaleOne), strconv.Itoa(int(events)))
		}
		fill = fmt.Sprintf(`\copy %s from program 'head -n %d "%s"'`, s.table(), count, file)
	}
	if err := cmp.Or(err, psql(server, url, create, fill, s.addKey(), "vacuum analyze", "checkpoint")); err != nil {
		return none, err
	}

	count, err = queryNumber(url, "select count(*) from "+s.table())
	return source{url, s.name, []string{s.table()}, count}, err
}

// createInMySQL creates the table with the rows of a file.
func (s shape) createInMySQL(mysql *testenv.MySQL, file string) error {
	return mysql.Exec("set sql_log_bin = 0, time_zone = '+00:00'", "alter instance disable innodb redo_log",
		"drop database if exists "+s.name, "create database "+s.name,
		fmt.Sprintf("create table %s (%s)", s.table(), typesInMySQL.Replace(s.columns)), s.addKey(),
		fmt.Sprintf("load data infile '%s' into table %s", file, s.table()),
		"alter instance enable innodb redo_log", "analyze table "+s.table())
}
