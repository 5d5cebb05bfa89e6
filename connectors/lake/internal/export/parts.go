package export

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
)

// partRows is the number of rows after which a writer commits. Fewer would make small row groups.
const partRows = 500_000

// partWriter writes one part of a table's file.
type partWriter struct {
	target *Target
	table  *replica.Table

	// These are set by the first rows.
	file    *os.File
	encoder rowEncoder
	fields  []*connectapi.Schema // of the source's columns

	rows        int
	isCommitted bool

	// This memory is used again for each batch.
	encoded []byte
	batch   [][]byte
}

// sourceSchema returns the struct of the source's columns. They precede those that the engine adds to a table without a key.
func sourceSchema(t *replica.Table) (*connectapi.Schema, error) {
	b := connectapi.NewSchema(connectapi.TypeStruct)
	for i, field := range t.Schema.Fields() {
		if t.Columns[i].Role == "" {
			b = b.Field(field.Name, field.Schema)
		}
	}
	return b.Build()
}

// open begins the part with the first rows of a range, unless it has begun.
func (w *partWriter) open(number int64) error {
	if w.encoder != nil {
		return nil
	}
	schema, err := sourceSchema(w.table)
	if err != nil {
		return err
	}
	for _, field := range schema.Fields() {
		w.fields = append(w.fields, field.Schema)
	}

	if w.file, err = os.CreateTemp(w.target.WorkFolder, fmt.Sprintf("part-%012d-", number)); err == nil {
		w.encoder, err = w.target.newEncoder(w.file, schema)
	}
	return err
}

// cutRow splits data after the values of the source's columns.
func (w *partWriter) cutRow(data []byte) (row, rest []byte) {
	in := connectapi.NewReader(data)
	for _, field := range w.fields {
		in.Value(field)
	}
	return data[:len(data)-in.Len()], in.Rest() // the encoder reports a malformed row
}

func (w *partWriter) Add(_ context.Context, number int64, b *replica.Batch) error {
	if b.Op != replica.Append || !w.table.IsStaged {
		return errChanged
	}
	if err := w.open(number); err != nil {
		return err
	}

	w.rows += len(b.Rows)
	if text, isText := w.encoder.(*textEncoder); isText {
		return w.addLines(text, b)
	}

	w.batch = append(w.batch[:0], b.Rows...)
	if len(w.fields) < len(b.Columns) {
		for i, row := range w.batch {
			w.batch[i], _ = w.cutRow(row)
		}
	}
	return w.encoder.Add(w.batch)
}

// addLines writes the rows of a batch as text. Each row may be followed by originals.
func (w *partWriter) addLines(text *textEncoder, b *replica.Batch) (err error) {
	for i := 0; i < len(b.Rows) && err == nil; i++ {
		row, rest := w.cutRow(b.Rows[i])
		in := connectapi.NewReader(rest)
		in.SkipFields(b.Schema, len(w.fields), len(b.Columns))

		if originals := in.Rest(); len(originals) > 0 {
			err = text.addWithOriginals(row, originals)
		} else {
			err = text.write(text.TableText, row)
		}
	}
	return err
}

// AddColumns implements [replica.ColumnWriter].
func (w *partWriter) AddColumns(_ context.Context, number int64, b *columns.Batch) (err error) {
	if err := w.open(number); err != nil {
		return err
	}
	w.rows, b = w.rows+b.Rows, &columns.Batch{Rows: b.Rows, Vectors: b.Vectors[:len(w.fields)]}
	if parquet, isParquet := w.encoder.(*encoding.BulkParquet); isParquet {
		return parquet.AddColumns(b)
	}
	if text, isText := w.encoder.(*textEncoder); isText && text.AppendColumns != nil {
		return text.addColumns(b)
	}

	if w.encoded, err = b.AppendRows(w.encoded[:0], w.fields); err != nil {
		return err
	}
	rest := w.encoded
	w.batch = slices.Grow(w.batch[:0], b.Rows)[:b.Rows]
	for i := range w.batch {
		w.batch[i], rest = w.cutRow(rest)
	}
	return w.encoder.Add(w.batch)
}

func (w *partWriter) EndRange(context.Context, int64) (wantsMore bool, _ error) {
	return w.rows < partRows && !w.target.KeepsOrder, nil
}

// sortParts sorts the paths of parts by the numbers of their first ranges.
func sortParts(paths []string) {
	untilNumber := func(path string) string { return path[:strings.LastIndexByte(path, '-')+1] }
	slices.SortStableFunc(paths, func(a, b string) int { return strings.Compare(untilNumber(a), untilNumber(b)) })
}

func (w *partWriter) Commit(context.Context) (receipt []byte, _ error) {
	if w.file == nil {
		return nil, nil
	}
	if err := errors.Join(w.encoder.Close(), w.file.Close()); err != nil {
		return nil, err
	}
	w.isCommitted = true
	return []byte(filepath.Base(w.file.Name())), nil
}

func (w *partWriter) Close() {
	if w.file != nil && !w.isCommitted {
		w.file.Close()
		os.Remove(w.file.Name())
	}
}
