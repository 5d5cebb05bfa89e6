package tables

import (
	"context"
	"errors"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/iceberg-go"
	iceio "github.com/apache/iceberg-go/io"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

// newNumbers returns a table with the column id, and so many rows for it.
func newNumbers(t *testing.T, partitionBy string, properties map[string]string, count int64) (*Table, []rows.Row) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	c, err := Open(t.Context(), Options{Kind: Folder, Name: "test", Properties: map[string]string{"warehouse": t.TempDir()}})
	must(err)
	t.Cleanup(func() { must(c.Close()) })
	schema := iceberg.NewSchema(0, iceberg.NestedField{ID: 1, Name: "id", Type: iceberg.PrimitiveTypes.Int64})
	fields, err := rows.ParsePartitionFields(partitionBy)
	must(err)
	spec, err := rows.NewPartitionSpec(schema, fields)
	must(err)
	must(c.Create(t.Context(), "shop.numbers", schema, spec, properties))
	table, err := c.Load(t.Context(), "shop.numbers", "main")
	must(err)

	var all []rows.Row
	for id := range count {
		all = append(all, rows.Row{}.AppendInt(id))
	}
	return table, all
}

// slowFS calls a function before it makes a file durable.
type slowFS struct {
	iceio.WriteFileIO
	onClose func() error
}

type slowFile struct {
	iceio.FileWriter
	onClose func() error
}

func (fs slowFS) Create(ctx context.Context, name string) (iceio.FileWriter, error) {
	file, err := fs.WriteFileIO.Create(ctx, name)
	return slowFile{file, fs.onClose}, err
}

func (f slowFile) Close() error { return errors.Join(f.onClose(), f.FileWriter.Close()) }

// forEachWriter runs a test with both ways in which a commit writes the files of its partitions.
func forEachWriter(t *testing.T, test func(t *testing.T, table *Table, write func(*Transaction) ([]iceberg.DataFile, error))) {
	const partitions = 3 * maxUploads
	t.Run("in memory", func(t *testing.T) {
		table, all := newNumbers(t, "id", nil, partitions)
		test(t, table, func(tx *Transaction) ([]iceberg.DataFile, error) {
			return tx.WriteRows(t.Context(), table, 0, iceberg.EntryContentData, rows.NewLayout(table.Schema()), all)
		})
	})
	t.Run("arranged", func(t *testing.T) {
		table, all := newNumbers(t, "id", nil, partitions)
		test(t, table, func(tx *Transaction) ([]iceberg.DataFile, error) {
			return tx.writeSorted(t.Context(), table, table.Spec(), rows.NewLayout(table.Schema()), all)
		})
	})
}

func dataFilesOf(table *Table) []string {
	paths, _ := filepath.Glob(filepath.Join(LocalFolder(table.Location()), "data", "*")) // the pattern is valid
	return paths
}

func TestPartitionsAreUploadedAtOnce(t *testing.T) {
	forEachWriter(t, func(t *testing.T, table *Table, write func(*Transaction) ([]iceberg.DataFile, error)) {
		meeting, meet := context.WithTimeout(t.Context(), 20*time.Second)
		defer meet()
		var begun, ended atomic.Int64
		table.fs = slowFS{table.fs, func() error {
			defer ended.Add(1)
			if begun.Add(1) == maxUploads {
				meet()
			}
			<-meeting.Done()
			return nil
		}}

		files, err := write(table.Begin())

		if err != nil || len(files) != 3*maxUploads || ended.Load() != 3*maxUploads || !errors.Is(meeting.Err(), context.Canceled) {
			t.Errorf("%d of %d files are uploaded: %v, %v", ended.Load(), len(files), err, meeting.Err())
		}
	})
}

func TestAFailedUploadFailsTheCommitAndLeavesNoFile(t *testing.T) {
	for _, failing := range []int64{2, 3 * maxUploads} {
		forEachWriter(t, func(t *testing.T, table *Table, write func(*Transaction) ([]iceberg.DataFile, error)) {
			errAway := errors.New("the store is away")
			var begun atomic.Int64
			table.fs = slowFS{table.fs, func() error { return map[int64]error{failing: errAway}[begun.Add(1)] }}

			tx := table.Begin()
			_, err := write(tx)
			tx.End()

			if left := dataFilesOf(table); !errors.Is(err, errAway) || len(left) > 0 {
				t.Errorf("got %v, and the files %q", err, left)
			}
		})
	}
}

func TestRowsThatCompressWellStillEndAFile(t *testing.T) {
	table, all := newNumbers(t, "", map[string]string{"write.target-file-size-bytes": "32000"}, 2500)

	files, err := table.Begin().writeSorted(t.Context(), table, table.Spec(), rows.NewLayout(table.Schema()), all)

	if err != nil || len(files) != 3 || files[0].Count() != 1000 || len(dataFilesOf(table)) != 3 {
		t.Errorf("got the files %q, want two with 1000 rows and another: %v", dataFilesOf(table), err)
	}
}
