package logsink_test

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/bench/process"
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/internal/parquetwrite"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

const (
	addedRows, updatedRows = 2_000_000, 500_000
	rowsPerBatch           = 2000
)

// feeder makes records for a task.
type feeder struct {
	*task
	mapped [][]byte
}

func (s *feeder) close() {
	s.task.close()
	for _, memory := range s.mapped {
		must(s, syscall.Munmap(memory))
	}
}

func inOrder(count int) []int {
	ids := make([]int, count)
	for i := range ids {
		ids[i] = i
	}
	return ids
}

// orders returns batches with a record for each id, and their size. As in a plugin, they are outside the heap.
func (s *feeder) orders(ids []int) (batches []func() *connectapi.Records, size int) {
	key := tombstone(0).key.Schema()
	value := upsert(0, "customer", long, 0, "status", text, "", "note", text, "", "created", long, 0).value.Schema()
	encode := func(schema *connectapi.Schema, fields map[string]any) connectapi.Value {
		encoded, err := connectapi.Encode(schema, fields)
		must(s, err)
		return encoded
	}

	const maxRecordBytes = 100
	memory, err := syscall.Mmap(-1, 0, len(ids)*maxRecordBytes, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	must(s, err)
	s.mapped = append(s.mapped, memory)
	keep := func(encoded []byte) []byte {
		size += copy(memory[size:], encoded)
		return memory[size-len(encoded) : size]
	}

	var records []record
	for _, id := range ids {
		records = append(records, record{encode(key, map[string]any{"id": id}), encode(value, map[string]any{
			"id": id, "customer": rand.N(50_000), "status": "shipped", "note": fmt.Sprint("note for order ", rand.Int()), "created": 1<<40 + id,
		})})
		if len(records) == rowsPerBatch {
			batches, records = append(batches, s.batchIn(records, keep)), nil
		}
	}
	return batches, size
}

// cost is the time and the CPU time of some runs.
type cost struct{ took, cpu time.Duration }

func (c *cost) add(run func()) {
	debug.FreeOSMemory()
	began, cpu := time.Now(), process.CPU(os.Getpid())
	run()
	c.took, c.cpu = c.took+time.Since(began), c.cpu+process.CPU(os.Getpid())-cpu
}

// BenchmarkBesideLoop compares a task with a loop that converts the same records, and writes them into a Parquet file with the
// format's columns. For updates, the loop merges them into that file, as often as the task has committed. The memory is the peak
// of the process while the task runs, less the records.
func BenchmarkBesideLoop(b *testing.B) {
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
			var ids []int
			var recordBytes int
			var peak float64
			for b.Loop() {
				l, bare := newLake(b, c.variant, c.settings), &bareLoop{B: b, format: c.format, hasKey: c.settings == nil}
				s := &feeder{task: l.start()}
				ids, recordBytes = inOrder(addedRows), 0
				if c.updates {
					existing, size := s.orders(inOrder(updatedRows))
					recordBytes = size
					s.writeAll(existing)
					bare.add(existing)
					ids = rand.Perm(updatedRows)
				}
				batches, size := s.orders(ids)
				recordBytes += size

				before := l.countCommits()
				sink.add(func() {
					must(b, os.WriteFile("/proc/self/clear_refs", []byte("5"), 0)) // forgets the peak
					s.writeAll(batches)
				})
				resident, _ := process.PeakResidentMB(os.Getpid())
				peak = max(peak, resident-float64(recordBytes>>20))
				if commits := l.countCommits() - before; c.updates {
					loop.add(func() { bare.update(batches, commits) })
				} else {
					loop.add(func() { bare.add(batches) })
				}
				l.wantCount(int64(len(ids)))
				s.close()
			}

			count := float64(b.N * len(ids))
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

// countCommits counts the entries in the log of either format.
func (l *lake) countCommits() (count int) {
	must(l, filepath.WalkDir(l.folder, func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".commit" || strings.Contains(path, "_delta_log") && filepath.Ext(path) == ".json" {
			count++
		}
		return err
	}))
	return count
}

// bareLoop keeps a table in one Parquet file, without a log.
type bareLoop struct {
	*testing.B
	format logtables.Format
	hasKey bool

	contents  logtables.Contents
	converter rows.RowConverter
	path      string
}

// convert calls visit with the row of each record.
func (l *bareLoop) convert(batches []func() *connectapi.Records, visit func(rows.Row) error) {
	var row rows.Row
	var err error
	for _, batch := range batches {
		for record := range batch().All() {
			if row, err = l.converter.Append(row[:0], record.Value.Encoded()); err == nil {
				err = visit(row)
			}
			if err != nil {
				l.Fatal(err)
			}
		}
	}
}

// write replaces the file by one with the rows that fill adds.
func (l *bareLoop) write(fill func(add func(rows.Row) error)) {
	file, err := os.Create(filepath.Join(l.TempDir(), "loop.parquet"))
	must(l, err)
	defer file.Close()
	plan := l.format.OpenLog(filestore.Local(l.TempDir()), topic).NewFile(&l.contents, time.Now(), nil)
	writer, err := rows.NewWriter(file, plan.Columns.Layout(), parquetwrite.Zstd)
	must(l, err)

	var encoded rows.Row
	fill(func(row rows.Row) error {
		if plan.Encode == nil {
			return writer.Add(row)
		}
		encoded = plan.Encode(encoded[:0], row)
		return writer.Add(encoded)
	})

	_, err = writer.Finish()
	must(l, err)
	must(l, file.Sync())
	l.path = file.Name()
}

func (l *bareLoop) add(batches []func() *connectapi.Records) {
	for record := range batches[0]().All() {
		for _, f := range table.TypeOf(record.Value.Schema()).Fields {
			l.converter.Add(f.Name, f.Type)
			l.contents.Columns = append(l.contents.Columns, iceberg.NestedField{Name: f.Name, Type: logtables.Format{}.TypeOf(f.Type, "")})
		}
		break
	}
	if l.hasKey {
		l.contents.Key = []string{"id"}
	}

	l.write(func(add func(rows.Row) error) { l.convert(batches, add) })
}

func (l *bareLoop) update(batches []func() *connectapi.Records, commits int) {
	id, layout := l.contents.KeyIndexes()[0], slices.Concat(l.contents.Columns, l.format.Origin).Layout()
	for part := range slices.Chunk(batches, (len(batches)+commits-1)/commits) {
		changed := map[int64]rows.Row{}
		l.convert(part, func(row rows.Row) error {
			changed[rows.Int(row.Field(id))] = slices.Clone(row)
			return nil
		})

		older, err := os.Open(l.path)
		must(l, err)
		l.write(func(add func(rows.Row) error) {
			must(l, rows.ReadByName(l.Context(), older, layout, func(_ uint32, row rows.Row) error {
				if newer := changed[rows.Int(row.Field(id))]; newer != nil {
					row = newer
				}
				return add(row)
			}))
		})
		_ = older.Close()
	}
}
