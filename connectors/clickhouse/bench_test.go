package clickhouse

import (
	"fmt"
	"math/big"
	"net/url"
	"strconv"
	"testing"
	"time"

	"github.com/penstockio/penstock/bench/process"
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/server"
	"github.com/penstockio/penstock/connectors/internal/sinktest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

const benchRows, benchRowsOfInsert = 1_000_000, 100_000

var orderSchema = connectapi.NewStruct("order").
	Field("id", connectapi.Int64Schema).
	Field("name", connectapi.StringSchema).
	Field("quantity", connectapi.Int32Schema).
	Field("price", connectapi.NewDecimal(2).MustBuild()).
	Field("created", connectapi.NewTimestamp().MustBuild()).
	Field("active", connectapi.BooleanSchema).MustBuild()

// BenchmarkBesideLoop compares the sink in its plugin with a loop that makes up the same JSON, and inserts it with the same client.
func BenchmarkBesideLoop(b *testing.B) {
	s := testenv.SharedClickHouse(b)
	s.MustQuery(b, "CREATE OR REPLACE TABLE default.orders (id Int64, name String, quantity Int32, price Decimal(12, 2), "+
		"created DateTime64(3, 'UTC'), active Bool) ENGINE = MergeTree ORDER BY id")
	records := make([]record, benchRows)
	for i := range records {
		records[i].Value = sinktest.Struct(b, orderSchema, map[string]any{
			"id": int64(i), "name": fmt.Sprint("customer number ", i), "quantity": int32(i % 100), "active": i%2 == 0,
			"price": connectapi.Decimal{Unscaled: big.NewInt(int64(i)), Scale: 2}, "created": int64(1_700_000_000_000 + i),
		})
	}

	loop := sinktest.Loop{Run: func() { insertInLoop(b, s) }, CPU: process.CPU, CheckAndEmpty: func() {
		expectRows(b, s, "SELECT count() AS n FROM default.orders", fmt.Sprint("n=", benchRows))
		s.MustQuery(b, "TRUNCATE TABLE default.orders")
	}}
	startTask(b, "orders", configFor(s)).BenchmarkBesideLoop(b, records, loop)
}

func insertInLoop(b *testing.B, s *testenv.ClickHouse) {
	client := server.New(server.Options{
		URL:      url.URL{Scheme: "http", Host: fmt.Sprint("127.0.0.1:", s.Port)},
		User:     testenv.ClickHouseUser,
		Password: testenv.ClickHousePassword,
		Database: "default",
	})
	defer client.Close()

	in := server.Insert{Table: "orders", Columns: []string{"id", "name", "quantity", "price", "created", "active"}, Format: "JSONEachRow"}
	for i := range int64(benchRows) {
		row := strconv.AppendInt(append(in.Data, `{"id":`...), i, 10)
		row = strconv.AppendInt(append(row, `,"name":"customer number `...), i, 10)
		row = strconv.AppendInt(append(row, `","quantity":`...), i%100, 10)
		row = strconv.AppendFloat(append(row, `,"price":`...), float64(i)/100, 'f', 2, 64)
		row = time.UnixMilli(1_700_000_000_000+i).UTC().AppendFormat(append(row, `,"created":"`...), time.RFC3339Nano)
		in.Data = append(strconv.AppendBool(append(row, `","active":`...), i%2 == 0), "}\n"...)

		if (i+1)%benchRowsOfInsert == 0 {
			must(b, client.Insert(b.Context(), in))
			in.Data = in.Data[:0]
		}
	}
}
