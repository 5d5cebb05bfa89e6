package binlog

import (
	"bytes"
	"unicode/utf8"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/penstockio/penstock/connectors/mysql/internal/charset"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/values"
)

const (
	tableNumberSize = 6
	tableFlagsSize  = 2
)

// rowsFormat describes a type of events with rows.
type rowsFormat struct {
	kind         values.RowsKind
	hasExtraData bool
	isCompressed bool
}

var rowsFormats = [256]*rowsFormat{
	replication.WRITE_ROWS_EVENTv1:  {kind: values.Insert},
	replication.UPDATE_ROWS_EVENTv1: {kind: values.Update},
	replication.DELETE_ROWS_EVENTv1: {kind: values.Delete},

	replication.WRITE_ROWS_EVENTv2:        {kind: values.Insert, hasExtraData: true},
	replication.UPDATE_ROWS_EVENTv2:       {kind: values.Update, hasExtraData: true},
	replication.DELETE_ROWS_EVENTv2:       {kind: values.Delete, hasExtraData: true},
	replication.PARTIAL_UPDATE_ROWS_EVENT: {kind: values.PartialUpdate, hasExtraData: true},

	replication.MARIADB_WRITE_ROWS_COMPRESSED_EVENT_V1:  {kind: values.Insert, isCompressed: true},
	replication.MARIADB_UPDATE_ROWS_COMPRESSED_EVENT_V1: {kind: values.Update, isCompressed: true},
	replication.MARIADB_DELETE_ROWS_COMPRESSED_EVENT_V1: {kind: values.Delete, isCompressed: true},
}

// HasRows reports whether the event contains changed rows.
func (e *Event) HasRows() bool {
	return rowsFormats[e.Type] != nil
}

// TableNumber returns the number that a table map gives to a table, or by which an event with rows refers to it.
func (e *Event) TableNumber() uint64 {
	c := cursor{data: e.Body}
	return c.uint(tableNumberSize)
}

// ChecksForeignKeys reports whether the session that has changed the rows had foreign_key_checks on. Otherwise nothing cascades.
func (e *Event) ChecksForeignKeys() bool {
	c := cursor{data: e.Body}
	c.skip(tableNumberSize)
	return c.uint(tableFlagsSize)&replication.NO_FOREIGN_KEY_CHECKS_F == 0
}

// MappedTable returns the table of a table map.
func (e *Event) MappedTable() (schema.TableID, error) {
	c := cursor{data: e.Body}
	c.skip(tableNumberSize + tableFlagsSize)

	database := c.bytes(c.uint(1))
	c.skip(1) // a zero byte
	name := c.bytes(c.uint(1))
	return schema.TableID{Database: string(database), Name: string(name)}, c.err
}

// Rows returns the rows of an event that has some.
func (e *Event) Rows() (values.Rows, error) {
	format := rowsFormats[e.Type]
	c := cursor{data: e.Body}
	c.skip(tableNumberSize + tableFlagsSize)
	if format.hasExtraData {
		c.skip(c.uint(2) - 2) // the length counts itself
	}

	rows := values.Rows{Kind: format.kind, Data: c.data}
	if !format.isCompressed {
		return rows, c.err
	}

	// The number of columns and the bitmaps of those in the images are not compressed.
	bitmapSize := (c.packedUint() + 7) / 8
	c.skip(bitmapSize)
	if format.kind == values.Update {
		c.skip(bitmapSize)
	}

	var err error
	rows.Data, err = appendInflated(bytes.Clone(rows.Data[:len(rows.Data)-len(c.data)]), c.data)
	return rows, err
}

// IsAnnotation reports whether the event contains the statement that has caused the following rows.
func (e *Event) IsAnnotation() bool {
	return e.Type == replication.ROWS_QUERY_EVENT || e.Type == replication.MARIADB_ANNOTATE_ROWS_EVENT
}

// Annotation returns the statement of an annotation. Unless it is valid UTF-8, it is read in the client's character set.
func (e *Event) Annotation(clientCharset string) string {
	c := cursor{data: e.Body}
	if e.Type == replication.ROWS_QUERY_EVENT {
		c.skip(1) // a length that is wrong above 255
	}

	if !utf8.Valid(c.data) && needsDecoding(c.data, clientCharset) {
		if text, err := charset.AppendUTF8(nil, clientCharset, c.data); err == nil {
			return string(text)
		}
	}
	return string(bytes.ToValidUTF8(c.data, []byte("\uFFFD")))
}
