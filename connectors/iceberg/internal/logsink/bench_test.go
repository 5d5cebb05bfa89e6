package logsink_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/bench/process"
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/iceberg/internal/logtables"
	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
)

const benchmarkRows, rowsPerBatch = 500_000, 2000

// orders returns batches with a record for each id.
func (s *task) orders(ids []int) (batches []func() *connectapi.Records) {
	key := tombstone(0).key.Schema()
	value := upsert(0, "customer", long, 0, "status", text, "", "note", text, "", "created", long, 0).value.Schema()
	encode := func(schema *connectapi.Schema, fields map[string]any) connectapi.Value {
		encoded, err := connectapi.Encode(schema, fields)
		must(s, err)
		return encoded
	}

	var records []record
	for _, id := range ids {
		records = append(records, record{encode(key, map[string]any{"id": id}), encode(value, map[string]any{
			"id": id, "customer": rand.N(50_000), "status": "shipped", "note": fmt.Sprint("note for order ", rand.Int()), "created": 1<<40 + id,
		})})
		if len(records) == rowsPerBatch {
			batches, records = append(batches, s.batchOf(records)), nil
		}
	}
	return batches
}

// cost is the time and the CPU time of some runs.
type cost struct{ took, cpu time.Duration }

func (c *cost) add(run func()) {
	debug.FreeOSMemory()
	began, cpu := time.Now(), process.CPU(os.Getpid())
	run()
	c.took, c.cpu = c.took+time.Since(began), c.cpu+process.CPU(os.Getpid())-cpu
}

// BenchmarkBesideLoop compares a task with a loop that converts the same records and writes them into one Parquet file. The
// memory is the peak of the process so far, which also has the records.
func BenchmarkBesideLoop(b *testing.B) {
	inOrder := make([]int, benchmarkRows)
	for i := range inOrder {
		inOrder[i] = i
	}
	appends := config{"delta.write.mode": "append", "hoodie.datasource.write.operation": "insert"}

	for _, c := range []struct {
		name string
		variant
		settings config
		updates  bool // each row of a full table, in random order
	}{
		{"append", plainDelta, appends, false},
		{"append", plainHudi, appends, false},
		{"insert", plainDelta, nil, false},
		{"insert", plainHudi, nil, false},
		{"update", plainDelta, nil, true},
		{"update", deltaVectors, nil, true},
		{"update", plainHudi, nil, true},
	} {
		b.Run(c.variant.name+"/"+c.name, func(b *testing.B) {
			var sink, loop cost
			for b.Loop() {
				l := newLake(b, c.variant, c.settings)
				s := l.start()
				batches := s.orders(inOrder)
				if c.updates {
					s.writeAll(batches)
					batches = s.orders(rand.Perm(benchmarkRows))
				}

				sink.add(func() { s.writeAll(batches) })
				loop.add(func() { writeInLoop(b, batches) })
				l.wantCount(benchmarkRows)
				s.close()
			}

			count := float64(b.N * benchmarkRows)
			peak, _ := process.PeakResidentMB(os.Getpid())
			b.ReportMetric(count/sink.took.Seconds(), "rows/s")
			b.ReportMetric(loop.took.Seconds()/sink.took.Seconds(), "x-loop")
			b.ReportMetric(float64(sink.cpu.Microseconds())/count, "CPU-µs/row")
			b.ReportMetric(float64(loop.cpu.Microseconds())/count, "loop-CPU-µs/row")
			b.ReportMetric(peak, "peak-MB")
		})
	}
}

func (s *task) writeAll(batches []func() *connectapi.Records) {
	for _, batch := range batches {
		must(s, s.sink.Write(s.Context(), batch()))
	}
	s.commit()
}

func (l *lake) wantCount(want int64) {
	v, err := l.warehouse().Table(topic).Load(l.Context())
	must(l, err)
	var count int64
	for _, f := range v.Files {
		if count += f.Rows; f.Deleted != nil {
			count -= int64(f.Deleted.GetCardinality())
		}
	}
	if count != want {
		l.Fatalf("the table has %d rows, want %d", count, want)
	}
}

func writeInLoop(b *testing.B, batches []func() *connectapi.Records) {
	file, err := os.Create(filepath.Join(b.TempDir(), "loop.parquet"))
	must(b, err)
	defer file.Close()

	var converter rows.RowConverter
	var writer *rows.Writer
	var row rows.Row
	for _, batch := range batches {
		for record := range batch().All() {
			value := record.Value
			if writer == nil {
				var columns logtables.Columns
				for _, f := range table.TypeOf(value.Schema()).Fields {
					converter.Add(f.Name, f.Type)
					columns = append(columns, iceberg.NestedField{Name: f.Name, Type: logtables.TypeOf(f.Type)})
				}
				writer, err = rows.NewWriter(file, columns.Layout(), compress.Codecs.Zstd)
			}
			if err == nil {
				row, err = converter.Append(row[:0], value.Encoded())
			}
			if err == nil {
				err = writer.Add(row)
			}
		}
		must(b, err)
	}

	_, err = writer.Finish()
	must(b, err)
	must(b, file.Sync())
}
