package rows

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/apache/iceberg-go"
)

// countingReader counts the reads of a file, and their bytes.
type countingReader struct {
	*bytes.Reader
	reads, bytes int
}

func (r *countingReader) ReadAt(p []byte, offset int64) (int, error) {
	r.reads, r.bytes = r.reads+1, r.bytes+len(p)
	return r.Reader.ReadAt(p, offset)
}

func TestARowGroupTakesOneReadUnlessFewColumnsAreWanted(t *testing.T) {
	const rows, footerReads = 40_000, 2
	var columns []iceberg.NestedField
	for i := range 8 {
		columns = append(columns, iceberg.NestedField{ID: i + 1, Name: fmt.Sprint("c", i), Type: iceberg.PrimitiveTypes.Int64})
	}
	valueOf := func(position uint32, id int) int64 { return int64(position) * 6364136223846793005 * int64(id) }

	var file bytes.Buffer
	w, err := NewWriter(&file, NewLayout(iceberg.NewSchema(0, columns...)), Codecs["zstd"])
	if err != nil {
		t.Fatal(err)
	}
	w.GroupBytes = 2 * batchBytes
	for position := range uint32(rows) {
		var row Row
		for _, c := range columns {
			row = row.AppendInt(valueOf(position, c.ID))
		}
		if err := w.Add(row); err != nil {
			t.Fatal(err)
		}
	}
	footer, err := w.Finish()
	if err != nil || footer.NumRowGroups() < 3 {
		t.Fatalf("writing several row groups: %v", err)
	}

	read := func(wanted ...iceberg.NestedField) *countingReader {
		in := &countingReader{Reader: bytes.NewReader(file.Bytes())}
		err := Read(t.Context(), in, NewLayout(iceberg.NewSchema(0, wanted...)), func(position uint32, row Row) error {
			for i, c := range wanted {
				if got := Int(row.Field(i)); got != valueOf(position, c.ID) {
					return fmt.Errorf("row %d has %d in column %s", position, got, c.Name)
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		return in
	}

	if all := read(columns...); all.reads > footer.NumRowGroups()+footerReads {
		t.Errorf("%d row groups have taken %d reads", footer.NumRowGroups(), all.reads)
	}
	if two := read(columns[0], columns[7]); two.bytes > file.Len()/2 {
		t.Errorf("two of eight columns have taken %d of %d bytes", two.bytes, file.Len())
	}
}
