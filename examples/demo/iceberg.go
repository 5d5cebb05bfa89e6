package main

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/test/testenv"
)

func (d *demo) warehouse() string {
	return filepath.Join(filepath.Dir(d.lake), "warehouse")
}

// compareIceberg waits until the Iceberg tables equal those of the database, and shows a query on both.
func (d *demo) compareIceberg() error {
	for _, table := range []string{"customers", "products", "orders"} {
		var count int
		err := d.await("the Iceberg table "+table+" equals its source", func() (bool, error) {
			inIceberg, err := testenv.DuckDB("FROM " + d.scan(table))
			if err != nil {
				return false, nil //nolint:nilerr // it does not exist yet
			}

			inDatabase, err := d.queryDatabase("SELECT * FROM shop." + table)
			count = len(inDatabase)
			return slices.Equal(inIceberg.Lines(), inDatabase), err
		})
		if err != nil {
			return err
		}
		fmt.Printf("%s: all %d rows equal those in the database\n", table, count)
	}

	const query = "SELECT status, count(*), sum(quantity) FROM %s GROUP BY status"
	inDatabase, err := d.queryDatabase(fmt.Sprintf(query, "shop.orders"))
	if err != nil {
		return err
	}
	inIceberg, err := testenv.DuckDB(fmt.Sprintf(query, d.scan("orders")))
	if err != nil {
		return err
	}

	fmt.Printf("\nMariaDB> "+query+"\n  %s\n", "shop.orders", strings.Join(inDatabase, "\n  "))
	fmt.Printf("DuckDB> "+query+"\n  %s\n", d.scan("orders"), strings.Join(inIceberg.Lines(), "\n  "))
	return nil
}

func (d *demo) scan(table string) string {
	return fmt.Sprintf("iceberg_scan('%s/shop/%s')", d.warehouse(), table)
}

// milliseconds matches a time as MariaDB shows a DATETIME(3). DuckDB shows microseconds, or no fraction if it is zero.
var milliseconds = regexp.MustCompile(`:\d\d\.\d{3}\b`)

// queryDatabase returns the rows of a query in the form of [testenv.Result.Lines].
func (d *demo) queryDatabase(sql string) ([]string, error) {
	out, err := d.db.Query(sql)
	out = strings.ReplaceAll(milliseconds.ReplaceAllString(out, "${0}000"), ".000000", "")
	lines := strings.Split(strings.ReplaceAll(strings.TrimSpace(out), "\t", "|"), "\n")
	slices.Sort(lines)
	return lines, err
}
