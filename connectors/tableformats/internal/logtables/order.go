package logtables

import (
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/targetrows"
)

// maxSortedBytes is how many bytes of rows a load sorts together. Their files then have ranges that do not overlap.
const maxSortedBytes = 8 * maxFileBytes

// Order is how the rows in the files of a table are sorted. The zero value leaves them as they come.
type Order struct {
	Fields []tablestream.LayoutField
	ID     string // see File.Order. It stays when a column is renamed
}

func (o Order) columnNames() (names []string) {
	for _, f := range o.Fields {
		names = append(names, f.Column)
	}
	return names
}

// of returns the order for rows with some columns, or nil if they are not sorted.
func (o Order) of(columns Columns) *rows.Order {
	if len(o.Fields) == 0 {
		return nil
	}

	layout := columns.Layout()
	fields, hasAll := targetrows.SortFields(o.Fields, layout.Schema.Fields())
	if !hasAll {
		return nil
	}
	return rows.NewOrder(layout, fields)
}

// filesToSort returns some files that were written in another order than the table has now, or nil.
func (t *Table) filesToSort(c *Contents) (unsorted map[string]*File) {
	if t.Order.of(c.Columns) == nil {
		return nil
	}

	size := int64(0)
	for _, f := range inOrder(c.Files) {
		// A file without RowBytes is that of another engine, which may have had its own reasons.
		if f.Order != t.Order.ID && f.RowBytes > 0 && size < maxSortedBytes/2 {
			if unsorted == nil {
				unsorted = map[string]*File{}
			}
			unsorted[f.Path], size = f, size+f.RowBytes
		}
	}
	return unsorted
}
