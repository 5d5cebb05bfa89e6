package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strconv"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// loadIntoClickHouse compares a load with a loop that makes up rows like those of shop.orders, and inserts them as RowBinary into
// the table that the load has made. It then compares the load with connectorx, whose Arrow table is inserted there.
func loadIntoClickHouse(rows, rounds int) error {
	mysql, err := startMySQLWithOrders(rows)
	if err != nil {
		return err
	}
	defer mysql.Stop()
	server, err := testenv.StartClickHouse()
	if err != nil {
		return err
	}
	defer server.Stop()

	checked := func(c cost, err error, cleanUp string) (cost, error) {
		result, queryErr := server.Query("SELECT count() AS n FROM copy.orders FINAL")
		if queryErr == nil && result[0]["n"] != strconv.Itoa(rows) {
			queryErr = fmt.Errorf("the table has %s rows instead of %d", result[0]["n"], rows)
		}
		_, cleanUpErr := server.Query(cleanUp)
		return c, errors.Join(err, queryErr, cleanUpErr)
	}

	c := comparison{
		title: fmt.Sprintf("%d rows from MySQL into ClickHouse (the CPU of the servers is not counted)", rows),
		count: rows,
		unit:  "row",
		ours: arm{"penstock sync --once", func() (cost, error) {
			c, err := mysqlSource(mysql, "shop", rows).loadInto(server.URL("copy"))
			return checked(c, err, "TRUNCATE TABLE copy.orders")
		}},
		peer: arm{"a bare loop of inserts", func() (cost, error) {
			c, err := measureLoop(func() error { return insertOrders(server, rows) })
			return checked(c, err, "DROP DATABASE copy SYNC")
		}},
	}
	if err := c.run(rounds); err != nil {
		return err
	}

	c.peer = arm{"connectorx, Arrow insert", func() (cost, error) {
		measured, err := mysqlSource(mysql, "shop", rows, "shop.orders").runPython("clickhouse", insertAddress(server), 2)
		return checked(measured, err, "DROP DATABASE copy SYNC")
	}}
	return c.run(rounds)
}

func insertAddress(server *testenv.ClickHouse) string {
	return fmt.Sprintf("http://%s:%s@127.0.0.1:%d/?async_insert=0", testenv.ClickHouseUser, testenv.ClickHousePassword, server.Port)
}

func insertOrders(server *testenv.ClickHouse, rows int) error {
	const rowsOfInsert = 150_000
	address := insertAddress(server) + "&query=" + url.QueryEscape("INSERT INTO copy.orders FORMAT RowBinary")

	var body []byte
	for i := 1; i <= rows; i++ {
		if body = appendOrder(body, i); i%rowsOfInsert != 0 && i < rows {
			continue
		}
		response, err := http.Post(address, "application/octet-stream", bytes.NewReader(body))
		if err != nil {
			return err
		}
		if _ = response.Body.Close(); response.StatusCode != http.StatusOK {
			return fmt.Errorf("an insert has the status %s", response.Status)
		}
		body = body[:0]
	}
	return nil
}

// appendOrder appends a row. A zero precedes each value that could be null.
func appendOrder(dst []byte, i int) []byte {
	order := binary.LittleEndian
	appendText := func(dst []byte, text string) []byte { return append(append(dst, 0, byte(len(text))), text...) }
	micros := uint64(1_767_225_600+i) * 1e6

	dst = order.AppendUint32(dst, uint32(i))
	dst = order.AppendUint32(append(dst, 0), uint32(i%50000))
	dst = appendText(dst, "shipped")
	dst = order.AppendUint64(append(dst, 0), uint64(i%100000))
	dst = appendText(dst, "note for order number "+strconv.Itoa(i))
	dst = order.AppendUint64(append(dst, 0), micros)
	dst = order.AppendUint64(append(dst, 0), micros)
	dst = order.AppendUint16(append(dst, 0), uint16(i%100))
	dst = order.AppendUint64(append(dst, 0), math.Float64bits(float64(i)/7))
	dst = appendText(dst, "DE")
	return append(order.AppendUint64(dst, 1), 0) // the version, and the mark of a delete
}
