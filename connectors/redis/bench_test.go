package redis

import (
	"fmt"
	"testing"

	"github.com/penstockio/penstock/bench/process"
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/sinktest"
)

// BenchmarkBesideLoop compares the sink in its plugin with a loop that makes up the same hashes, and pipelines them with the same client.
func BenchmarkBesideLoop(b *testing.B) {
	const rows = 300_000
	schema := connectapi.NewStruct("order").
		Field("id", connectapi.Int64Schema).
		Field("name", connectapi.StringSchema).
		Field("quantity", connectapi.Int64Schema).
		Field("status", connectapi.StringSchema).MustBuild()
	records := make([]sinktest.Record, rows)
	for i := range records {
		records[i].Key = text(fmt.Sprint(i))
		records[i].Value = sinktest.Struct(b, schema, map[string]any{
			"id": int64(i), "name": fmt.Sprint("customer number ", i), "quantity": int64(i % 100), "status": "shipped",
		})
	}

	s, ctx := startServer(b, "redis"), b.Context()
	loop := func() {
		pipe := s.client.Pipeline()
		for i := range rows {
			pipe.HSet(ctx, fmt.Sprint("orders:", i), "id", i, "name", fmt.Sprint("customer number ", i), "quantity", i%100, "status", "shipped")
			if (i+1)%sinktest.BatchRecords == 0 {
				_, err := pipe.Exec(ctx)
				must(b, err)
			}
		}
	}

	k := sinktest.Start(b, "connectors/cmd/penstock-connector-redis", "redis-sink", "orders", s.config("redis.type", "HASH"))
	k.BenchmarkBesideLoop(b, records, sinktest.Loop{Run: loop, CPU: process.CPU, CheckAndEmpty: func() {
		if keys := s.client.DBSize(ctx).Val(); keys < rows {
			b.Fatalf("the server has %d keys for %d rows", keys, rows)
		}
		must(b, s.client.FlushAll(ctx).Err())
	}})
}
