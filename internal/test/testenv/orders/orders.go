// Package orders has the table that the benchmarks of whole pipelines load, for benchmarks of a target alone.
package orders

import (
	"fmt"
	"io/fs"
	"math/big"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
)

// Table returns the table shop.orders.
func Table() *replica.Table {
	optional := func(t connectapi.Type) *connectapi.Builder { return connectapi.NewSchema(t).Optional() }
	t := &replica.Table{Name: replica.Name{Namespace: "shop", Table: "orders"}, Key: []int{0}}
	fields := connectapi.NewStruct("")
	add := func(name string, b *connectapi.Builder) {
		schema := b.MustBuild()
		fields.Field(name, schema)
		t.Columns = append(t.Columns, replica.Column{ID: name, Name: name, Type: table.TypeOf(schema), IsKey: name == "id"})
	}

	add("id", connectapi.NewSchema(connectapi.TypeInt32))
	add("customer", optional(connectapi.TypeInt32))
	add("status", optional(connectapi.TypeString))
	add("amount", connectapi.NewDecimal(2).Parameter("connect.decimal.precision", "10").Optional())
	add("note", optional(connectapi.TypeString))
	add("created", optional(connectapi.TypeInt64).Name("io.debezium.time.MicroTimestamp"))
	add("updated", optional(connectapi.TypeString).Name("io.debezium.time.ZonedTimestamp"))
	add("quantity", optional(connectapi.TypeInt16))
	add("weight", optional(connectapi.TypeFloat64))
	add("region", optional(connectapi.TypeString))
	t.Schema = fields.MustBuild()
	return t
}

// Row returns the encoded row with an id.
func Row(id int64) []byte {
	at := time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(id) * time.Second)
	next := connectapi.AppendNotNull

	row := connectapi.AppendInt(nil, id)
	row = connectapi.AppendInt(next(row), id%50_000)
	row = connectapi.AppendString(next(row), []string{"new", "paid", "shipped", "returned"}[id%4])
	row = connectapi.AppendBytes(next(row), connectapi.AppendUnscaled(nil, big.NewInt(id%100_000)))
	row = connectapi.AppendString(next(row), fmt.Sprint("note for order number ", id))
	row = connectapi.AppendInt(next(row), at.UnixMicro())
	row = connectapi.AppendString(next(row), at.Format(time.RFC3339))
	row = connectapi.AppendInt(next(row), id%100)
	row = connectapi.AppendFloat64(next(row), float64(id*10_000/7)/10_000)
	return connectapi.AppendString(next(row), []string{"DE", "US", "FR"}[id%3])
}

// BenchmarkWriter creates the table in a target that has its files in a folder, and measures a writer that takes a million rows.
func BenchmarkWriter(b *testing.B, target replica.Loader, folder string) {
	const count, rowsPerBatch = 1_000_000, 5000
	must := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	cpuTime := func() time.Duration {
		var usage syscall.Rusage
		must(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}

	t, rows, memory := Table(), make([][]byte, count), make([]byte, 0, 128*count)
	for i := range rows {
		start := len(memory)
		memory = append(memory, Row(int64(i+1))...)
		rows[i] = memory[start:]
	}
	state := replica.State{Revision: 1, Data: []byte("{}")}
	must(target.Create(b.Context(), &replica.Step{Table: t, AwaitsRanges: true, State: state}))

	b.ReportAllocs()
	before := cpuTime()
	for b.Loop() {
		w, err := target.OpenRanges(b.Context(), &replica.Load{Table: t})
		must(err)
		for some := range slices.Chunk(rows, rowsPerBatch) {
			must(w.Add(b.Context(), 0, &replica.Batch{Op: replica.Append, Columns: t.Columns, Schema: t.Schema, Rows: some}))
		}
		_, err = w.Commit(b.Context())
		must(err)
		w.Close()
	}
	b.ReportMetric(float64(cpuTime()-before)/float64(b.N*count), "cpu-ns/row")

	var size int64
	must(filepath.Walk(folder, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			size += info.Size()
		}
		return err
	}))
	b.ReportMetric(float64(size)/float64(b.N*count), "file-B/row")
}
