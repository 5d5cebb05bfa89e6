package iceberg

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/penstockio/penstock/internal/test/testenv"
)

const benchmarkRows = 200_000

// writeAll writes records in batches, and commits them.
func (s *sinkTask) writeAll(records []record) {
	for batch := range slices.Chunk(records, 1000) {
		s.write(batch...)
	}
	s.commit()
}

// wantCount checks the number of rows that DuckDB finds in the table.
func (l *lake) wantCount(want int) {
	result, err := testenv.DuckDB(fmt.Sprintf("SELECT count(*) FROM iceberg_scan('%s')", l.table(tableName).MetadataLocation()))
	if err != nil || result.Lines()[0] != fmt.Sprint(want) {
		l.Fatalf("DuckDB counts %v, %v; want %d", result.Lines(), err, want)
	}
}

// BenchmarkAppend compares the sink with Arrow's writer, which gets the same values and only writes a file.
func BenchmarkAppend(b *testing.B) {
	schema := structOf("", "id", long, "name", text)
	names, records := make([]string, benchmarkRows), make([]record, benchmarkRows)
	for i := range records {
		names[i] = fmt.Sprint("customer ", rand.Int())
		records[i] = record{offset: int64(i), value: valueOf(schema, i, names[i])}
	}

	var sink, plain time.Duration
	for b.Loop() {
		l := newLake(b, nil)
		task, start := l.start(), time.Now()
		task.writeAll(records)
		sink += time.Since(start)
		l.wantCount(benchmarkRows)

		start = time.Now()
		writeWithArrow(b, names)
		plain += time.Since(start)
	}

	b.ReportMetric(float64(b.N*benchmarkRows)/sink.Seconds(), "rows/s")
	b.ReportMetric(plain.Seconds()/sink.Seconds(), "of-plain-Arrow")
}

func writeWithArrow(b *testing.B, names []string) {
	schema := arrow.NewSchema([]arrow.Field{
		{Name: "id", Type: arrow.PrimitiveTypes.Int64},
		{Name: "name", Type: arrow.BinaryTypes.String, Nullable: true},
	}, nil)
	builder := array.NewRecordBuilder(memory.DefaultAllocator, schema)
	for i, name := range names {
		builder.Field(0).(*array.Int64Builder).Append(int64(i))
		builder.Field(1).(*array.StringBuilder).Append(name)
	}

	file := must1(os.Create(filepath.Join(b.TempDir(), "plain.parquet")))
	properties := parquet.NewWriterProperties(parquet.WithCompression(compress.Codecs.Zstd))
	writer := must1(pqarrow.NewFileWriter(schema, file, properties, pqarrow.DefaultWriterProps()))
	must(b, writer.Write(builder.NewRecordBatch()))
	must(b, writer.Close())
}

// BenchmarkUpsert shows what the journal costs. Four partitions are read one after the other, twice, and all cover the same
// time, so each commit reads the keys of the others. Records without a time need no journal.
func BenchmarkUpsert(b *testing.B) {
	const partitions = 4
	for name, timeStep := range map[string]int64{"with the journal": 1, "without": 0} {
		var commits [][]record
		for round := range 2 {
			for partition := range partitions {
				var records []record
				for _, n := range rand.Perm(benchmarkRows / partitions) {
					offset := int64(round*benchmarkRows/partitions + len(records))
					r := fruit.update(n*partitions+partition, fmt.Sprint("round ", round))
					records = append(records, r.at(int32(partition), offset, timeStep*(1+offset)))
				}
				commits = append(commits, records)
			}
		}

		b.Run(name, func(b *testing.B) {
			var took time.Duration
			for b.Loop() {
				l := newLake(b, nil)
				task, start := l.start(), time.Now()
				for _, records := range commits {
					task.writeAll(records)
				}
				took += time.Since(start)
				l.wantCount(benchmarkRows)
				task.crash()
			}
			b.ReportMetric(float64(b.N*2*benchmarkRows)/took.Seconds(), "rows/s")
		})
	}
}
