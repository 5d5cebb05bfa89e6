package lake

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/files"
	"github.com/penstockio/penstock/connectors/lake/internal/formats"
)

// order is a row of ten columns, and envelope the change event around it.
var (
	order = func() *connectapi.Schema {
		return connectapi.NewStruct("shop.orders.Value").
			Field("id", connectapi.Int64Schema).Field("customer", connectapi.Int32Schema).
			Field("status", connectapi.StringSchema).Field("note", connectapi.OptionalStringSchema).
			Field("total", decimal(2, "10").MustBuild()).Field("weight", connectapi.OptionalFloat64Schema).
			Field("paid", connectapi.BooleanSchema).Field("day", debezium(connectapi.TypeInt32, "time.Date").MustBuild()).
			Field("made", debezium(connectapi.TypeInt64, "time.MicroTimestamp").MustBuild()).
			Field("changed", debezium(connectapi.TypeString, "time.ZonedTimestamp").MustBuild()).Optional().MustBuild()
	}()
	source = connectapi.NewStruct("io.debezium.connector.mysql.Source").
		Field("version", connectapi.StringSchema).Field("connector", connectapi.StringSchema).Field("name", connectapi.StringSchema).
		Field("ts_ms", connectapi.Int64Schema).Field("db", connectapi.StringSchema).Field("table", connectapi.OptionalStringSchema).
		Field("server_id", connectapi.Int64Schema).Field("file", connectapi.StringSchema).Field("pos", connectapi.Int64Schema).
		Field("row", connectapi.Int32Schema).MustBuild()
	envelope = connectapi.NewStruct("shop.orders.Envelope").Field("before", order).Field("after", order).Field("source", source).
			Field("op", connectapi.StringSchema).Field("ts_ms", connectapi.OptionalInt64Schema).MustBuild()
)

func anOrder(i int) *connectapi.Struct {
	v := connectapi.NewStructValue(order)
	for j, x := range []any{
		int64(i), int32(i % 5000), []string{"new", "paid", "sent"}[i%3], fmt.Sprintf("note %d of this order", i), big10(fmt.Sprintf("%d.%02d", i%90000, i%100)),
		float64(i) / 7, i%2 == 0, int32(19000 + i%300), int64(1700000000000000 + i), "2024-05-06T07:08:09.123456Z",
	} {
		v.SetAt(j, x)
	}
	return v
}

func anEvent(i int) *connectapi.Struct {
	s := connectapi.NewStructValue(source)
	for j, x := range []any{"1.0", "mysql", "shop", int64(1700000000000 + i), "shop", "orders", int64(1), "binlog.000001", int64(i * 300), int32(0)} {
		s.SetAt(j, x)
	}
	v := connectapi.NewStructValue(envelope)
	for j, x := range []any{anOrder(i), anOrder(i + 1), s, "u", int64(1700000000000 + i)} {
		v.SetAt(j, x)
	}
	return v
}

// batches are encoded records of topic t, offsets from 0.
func batches(b testing.TB, s *connectapi.Schema, value func(int) *connectapi.Struct, n, size int) ([][]byte, *connectapi.Directory, int) {
	return batchesOf(b, s, value, n, size, 0)
}

func batchesOf(b testing.TB, s *connectapi.Schema, value func(int) *connectapi.Struct, n, size int, partition int32) ([][]byte, *connectapi.Directory, int) {
	cat, dir := connectapi.NewCatalog(), connectapi.NewDirectory()
	var out [][]byte
	total := 0
	route := &connectapi.Route{Topic: "t", Partition: partition, Key: connectapi.OptionalInt64Schema, Value: s}
	for from := 0; from < n; from += size {
		batch := connectapi.NewBatch(cat)
		batch.SetBase(0)
		for i := from; i < from+size; i++ {
			v, err := connectapi.Encode(s, value(i))
			if err != nil {
				b.Fatal(err)
			}
			batch.AppendConsumed(route, 0, int64(i), nil, v.Encoded(), connectapi.Headers{})
		}
		total += batch.Size()
		out = append(out, batch.Encoded())
	}
	schemas, routes := cat.Announce()
	for _, x := range schemas {
		if err := dir.AddSchema(x.ID, x.Schema); err != nil {
			b.Fatal(err)
		}
	}
	for _, x := range routes {
		if err := dir.AddRoute(x.ID, x.Route); err != nil {
			b.Fatal(err)
		}
	}
	return out, dir, total
}

const benchRows, benchBatch = 100_000, 1000

// BenchmarkWrite writes files of 100,000 rows to disk, fsync included; rows are counted in the files.
func BenchmarkWrite(b *testing.B) {
	for _, c := range []struct {
		name   string
		schema *connectapi.Schema
		value  func(int) *connectapi.Struct
	}{{"flat10", order, anOrder}, {"envelope32", envelope, anEvent}} {
		for _, codec := range []string{"snappy", "zstd"} {
			b.Run(c.name+"/"+codec, func(b *testing.B) {
				data, dir, size := batches(b, c.schema, c.value, benchRows, benchBatch)
				b.SetBytes(int64(size))
				b.ReportAllocs()
				b.ResetTimer()
				for range b.N {
					writeAll(b, data, dir, codec)
				}
				b.ReportMetric(float64(b.N*benchRows)/b.Elapsed().Seconds(), "rows/s")
			})
		}
	}
}

// BenchmarkAgainstArrow writes a million flat rows. pyarrow counts them, and writes them again from its own memory, where
// they already are columns. The metric x-arrow is the sink's time divided by that of pyarrow.
func BenchmarkAgainstArrow(b *testing.B) {
	const rows = 1_000_000
	data, dir, _ := batches(b, order, anOrder, rows, benchBatch)

	var sinkSeconds, arrowSeconds float64
	for b.Loop() {
		folder, began := b.TempDir(), time.Now()
		h := newHarness(b, "location", folder, "flush.size", fmt.Sprint(rows))
		h.writeEncoded(data, dir)
		h.commit(true)
		sinkSeconds += time.Since(began).Seconds()

		var counted, seconds float64
		answer := runPython(b, "testdata/rewrite.py", filepath.Join(folder, "t/partition=0/t+0+0000000000.parquet"))
		if _, err := fmt.Sscan(answer, &counted, &seconds); err != nil || counted != rows {
			b.Fatalf("pyarrow says %q", answer)
		}
		arrowSeconds += seconds
	}

	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(b.N*rows)/sinkSeconds, "rows/s")
	b.ReportMetric(sinkSeconds/arrowSeconds, "x-arrow")
}

// BenchmarkOtherFormats writes the same flat rows as BenchmarkWrite.
func BenchmarkOtherFormats(b *testing.B) {
	data, dir, _ := batches(b, order, anOrder, benchRows, benchBatch)

	for _, format := range []string{"avro", "json", "csv"} {
		b.Run(format, func(b *testing.B) {
			for b.Loop() {
				h := newHarness(b, "location", b.TempDir(), "format.class", format)
				h.writeEncoded(data, dir)
				h.commit(true)
			}
			b.ReportMetric(float64(b.N*benchRows)/b.Elapsed().Seconds(), "rows/s")
		})
	}
}

// BenchmarkInference writes JSON of ten members without a schema as Parquet.
func BenchmarkInference(b *testing.B) {
	const text = `{"id":%d,"customer":7,"status":"new","note":"a note of this order","total":12.5,"weight":0.25,` +
		`"paid":true,"day":"2024-05-06","made":1700000000000000,"changed":"2024-05-06T07:08:09.123456Z"}`
	records := make([]rec, benchRows)
	for i := range records {
		records[i] = rec{topic: "t", offset: int64(i), value: fmt.Sprintf(text, i)}
	}

	for b.Loop() {
		h := newHarness(b, "location", b.TempDir())
		for batch := range slices.Chunk(records, benchBatch) {
			h.write(batch...)
		}
		h.commit(true)
	}
	b.ReportMetric(float64(b.N*benchRows)/b.Elapsed().Seconds(), "rows/s")
}

// writeEncoded writes batches of benchBatch records.
func (h *harness) writeEncoded(batches [][]byte, dir *connectapi.Directory) {
	fail := func(r *connectapi.Record, err error) { h.t.Fatal(r.Original, err) }
	for _, rows := range batches {
		if err := h.sink.Write(context.Background(), connectapi.NewRecords(rows, benchBatch, 0, dir, fail)); err != nil {
			h.t.Fatal(err)
		}
	}
}

func writeAll(b *testing.B, data [][]byte, dir *connectapi.Directory, codec string) {
	folder := b.TempDir()
	h := newHarness(b, "location", folder, "flush.size", fmt.Sprint(benchRows), "parquet.codec", codec)
	h.assign("t", 0, 0)
	h.writeEncoded(data, dir)
	h.commit(true)
	b.StopTimer()
	defer b.StartTimer()
	path := filepath.Join(folder, "t/partition=0/t+0+0000000000.parquet")
	e, err := files.LookUp(context.Background(), h.task.store, "t/partition=0/"+filepath.Base(path), formats.Parquet)
	if err != nil || e == nil || len(e.Offsets) != benchRows {
		b.Fatalf("%+v %v", e, err)
	}
}
