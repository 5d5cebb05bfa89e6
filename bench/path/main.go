// Command path measures how fast Penstock moves the rows of a MySQL table through the broker into Parquet files, and
// into Elasticsearch. For comparison, it runs programs that do only one thing: connectorx reads the table into
// memory and writes Parquet, and a loop sends ready documents to Elasticsearch in bulk.
//
// CPU is that of the server (worker and broker) together with the sink's plugin. The source's plugin has a column of
// its own.
//
// The sections whose names begin with sync- measure penstock sync as a whole, beside a peer; see syncSections.
//
// Two sections measure the Iceberg sink: its speed, and how fast a table can be queried while it is updated for an hour.
//
// The section debezium compares the MySQL connector with Debezium, in the Java host and on Kafka Connect. The section java
// compares those two with simple connectors. The section postgres compares the PostgreSQL connector with Debezium, and
// the section mongodb the MongoDB source.
package main

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/test/testenv"
)

var minutes = flag.Int("minutes", 60, "how long the sections upkeep and sync-queries update rows")

func main() {
	rows := flag.Int("rows", 1_000_000, "rows of the table")
	only := flag.String("only", "", "only this section: lake, search, iceberg, debezium, postgres or java; "+
		"capture and postgres-capture leave Debezium out, and upkeep, mongodb, files, files-sftp, files-s3, sftp-sink "+
		"and the sections of pipelines (sync-…) run only if named")
	converter := flag.String("converter", "", "only the lines whose name contains this, such as Avro")
	rounds := flag.Int("rounds", 5, "rounds (at most 3 for search), of which the median by CPU is shown")
	flag.Parse()
	converters = slices.DeleteFunc(converters, func(c converterChoice) bool {
		return !strings.Contains(c.name, *converter)
	})

	err := run(*rows, max(*rounds, 1), *only)
	testenv.StopAll()
	if err != nil {
		fmt.Fprintln(os.Stderr, "path:", err)
		os.Exit(1)
	}
}

func run(rows, rounds int, only string) error {
	if section := syncSections[only]; section != nil {
		return section(rows, rounds)
	}

	if only == "" || only == "java" {
		if err := javaSection(3 * rows); err != nil || only == "java" {
			return err
		}
	}

	if only == "postgres-capture" {
		return postgresSection(rows)
	}
	if only == "" || only == "postgres" {
		if err := postgresSection(rows, kafkaConnect); err != nil || only == "postgres" {
			return err
		}
	}

	mysql, err := startMySQLWithOrders(rows)
	if err != nil {
		return err
	}
	defer mysql.Stop()

	if only == "" || only == "lake" {
		if err := lakeSection(mysql, rows, rounds); err != nil {
			return fmt.Errorf("to the lake: %w", err)
		}
	}
	if only == "" || only == "search" {
		if err := searchSection(mysql, rows, min(rounds, 3)); err != nil {
			return fmt.Errorf("to Elasticsearch: %w", err)
		}
	}
	if only == "" || only == "iceberg" {
		if err := icebergSection(mysql, rows); err != nil {
			return fmt.Errorf("to Iceberg: %w", err)
		}
	}
	if only == "upkeep" {
		return upkeepSection(mysql, rows, *minutes)
	}
	if only == "capture" {
		return debeziumSection(mysqlDatabase(mysql), rows)
	}
	if only == "" || only == "debezium" {
		if err := debeziumSection(mysqlDatabase(mysql), rows, javaHost, kafkaConnect); err != nil {
			return fmt.Errorf("beside Debezium: %w", err)
		}
	}
	return nil
}

// createTable creates shop.orders with ten columns and about 100 bytes a row.
func createTable(mysql *testenv.MySQL, rows int) error {
	const columns = `(id int primary key auto_increment, customer int not null, status varchar(20) not null,
		amount decimal(10,2) not null, note varchar(60), created datetime not null, updated timestamp null,
		quantity smallint not null, weight double, region char(2) not null)`
	return mysql.Exec(
		"create database shop",
		"create table shop.orders "+columns,
		"set session cte_max_recursion_depth = 100000000",
		fmt.Sprintf(`insert into shop.orders (customer, status, amount, note, created, updated, quantity, weight, region)
			with recursive n as (select 1 as i union all select i+1 from n where i < %d)
			select i %% 50000, elt(1 + i %% 4, 'new', 'paid', 'shipped', 'returned'), (i %% 100000) / 100,
				concat('note for order number ', i),
				timestamp('2026-01-01') + interval i second, timestamp('2026-01-01') + interval i second, i %% 100, i / 7,
				elt(1 + i %% 3, 'DE', 'US', 'FR') from n`, rows),
	)
}
