package values

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// SelectList returns what stands between SELECT and FROM in a query for the selected columns.
func (t *Table) SelectList() string {
	if len(t.columns) == 0 {
		return "1"
	}

	list := make([]string, len(t.columns))
	for i, c := range t.columns {
		list[i] = c.selection()
	}
	return strings.Join(list, ", ")
}

// SelectListForAnyZone is like SelectList, but its TIMESTAMP values are in UTC whatever the session's time zone is.
func (t *Table) SelectListForAnyZone() string {
	// CONVERT_TZ would be ambiguous in the hour that repeats in autumn. Null and the zero value stay as they are.
	const inUTC = "IF(UNIX_TIMESTAMP(%[1]s) > 0, " +
		"TIMESTAMP '1970-01-01 00:00:00' + INTERVAL UNIX_TIMESTAMP(%[1]s) SECOND, %[1]s) AS %[1]s"

	list := make([]string, len(t.columns))
	for i, c := range t.columns {
		if list[i] = c.selection(); c.Type == "timestamp" {
			list[i] = fmt.Sprintf(inUTC, list[i])
		}
	}
	return strings.Join(list, ", ")
}

// HasComputedColumns reports whether a selected column is generated, other than by system versioning.
func (t *Table) HasComputedColumns() bool {
	isVersioned := slices.ContainsFunc(t.definition.Columns, func(c schema.Column) bool { return c.IsRowEnd })
	return slices.ContainsFunc(t.columns, func(c *column) bool { return c.IsGenerated && (!isVersioned || c.Type != "timestamp") })
}

func (c *column) quotedName() string {
	return "`" + strings.ReplaceAll(c.Name, "`", "``") + "`"
}

// Select runs a query and calls each for every row, which is valid until each returns. Columns are matched by name.
// Those that the result lacks are null, their default or zero. TIMESTAMP values must come in UTC. The session must
// have the character set utf8mb4, and no sql_mode that changes results, such as PAD_CHAR_TO_FULL_LENGTH.
//
// After an error of each or of the connection, rows may be left unread, and the connection must be closed.
func (t *Table) Select(conn *client.Conn, query string, each func(*sourcedb.Row) error) error {
	return t.SelectColumns(conn, query, nil, each)
}

// errRowsFollow stops go-mysql after the columns of a result, so that it leaves the rows unread.
var errRowsFollow = errors.New("rows follow")

// startQuery runs a query as a prepared statement, and reads the result up to its first row.
func startQuery(conn *client.Conn, query string) (statement *client.Stmt, fields []*mysql.Field, err error) {
	defer recoverMalformed(&err, "reading the columns of a result")

	if statement, err = conn.Prepare(query); err != nil {
		return nil, nil, err
	}

	var result mysql.Result
	err = statement.ExecuteSelectStreaming(&result, nil, func(*mysql.Result) error { return errRowsFollow })
	switch {
	case errors.Is(err, errRowsFollow):
		return statement, result.Fields, nil
	case err == nil:
		return statement, nil, fmt.Errorf("the statement %.200q is not a query", query)
	default:
		return statement, nil, err
	}
}

// resultReader decodes the rows of one result of the binary protocol.
type resultReader struct {
	table *Table

	// These have an element for each column of the result.
	sizes []uint64 // 0 if a length comes first
	cells []cell

	// These have an element for each selected column.
	sources  []int // the index in the result, or -1
	decoders []decoder

	out            *sourcedb.ColumnOutput // nil: all rows are encoded
	vectorDecoders []vectorDecoder

	row sourcedb.Row
}

func (t *Table) newResultReader(fields []*mysql.Field) *resultReader {
	r := &resultReader{table: t, cells: make([]cell, len(fields)), decoders: make([]decoder, len(t.columns))}
	for _, field := range fields {
		r.sizes = append(r.sizes, resultSizes[field.Type])
	}

	isInOrder := slices.EqualFunc(t.columns, fields, (*column).isNamedLike)
	for i, c := range t.columns {
		source := i
		if !isInOrder {
			source = findField(fields, c.Name)
		}
		r.sources = append(r.sources, source)
		if source >= 0 {
			r.decoders[i] = c.resultDecoder(fields[source])
		}
	}
	return r
}

// isNamedLike reports whether a field has the column's name. Servers remove leading spaces from an alias.
func (c *column) isNamedLike(field *mysql.Field) bool {
	isSpace := func(r rune) bool { return r <= ' ' }
	return string(field.Name) == c.Name || string(field.Name) == strings.TrimLeftFunc(c.Name, isSpace)
}

// findField returns the index of the first field with a name, or -1. It prefers the exact spelling.
func findField(fields []*mysql.Field, name string) int {
	if index := slices.IndexFunc(fields, func(f *mysql.Field) bool { return string(f.Name) == name }); index >= 0 {
		return index
	}
	return slices.IndexFunc(fields, func(f *mysql.Field) bool { return strings.EqualFold(string(f.Name), name) })
}

func (r *resultReader) readRows(conn *client.Conn, each func(*sourcedb.Row) error) error {
	var buffer bytes.Buffer
	var badRow error // the rows after it are skipped, so that the connection can still be used
	for {
		buffer.Reset()
		if err := conn.ReadPacketTo(&buffer); err != nil {
			if !errors.Is(err, mysql.ErrBadConn) { // a packet is out of sequence
				err = fmt.Errorf("%w: %w", mysql.ErrBadConn, err)
			}
			return fmt.Errorf("reading a row of %s: %w", r.table.definition.ID, err)
		}

		packet := buffer.Bytes()
		if len(packet) == 0 || packet[0] != mysql.OK_HEADER {
			return errors.Join(badRow, readEndOfRows(conn, packet))
		}

		if badRow != nil {
			continue
		}
		if err := r.splitRow(packet); err != nil {
			badRow = fmt.Errorf("reading a row of %s: %w", r.table.definition.ID, err)
			continue
		}

		if r.out != nil {
			if isTaken, err := r.out.EndRow(r.readVectors(packet)); err != nil {
				return err
			} else if isTaken {
				continue
			}
		}
		if badRow = r.encodeCells(packet); badRow != nil {
			continue
		}
		if err := each(&r.row); err != nil {
			return err
		}
	}
}

// readEndOfRows returns the error in the packet that follows the rows, if there is one.
func readEndOfRows(conn *client.Conn, packet []byte) error {
	const minErrorSize = 9 // header, number and SQL state

	switch {
	case len(packet) > 0 && packet[0] == mysql.EOF_HEADER:
		return nil
	case len(packet) >= minErrorSize && packet[0] == mysql.ERR_HEADER:
		return conn.HandleErrorPacket(packet)
	default:
		return fmt.Errorf("reading the end of a result: %w", errMalformed)
	}
}

// encodeCells makes the row from a packet that splitRow has read.
func (r *resultReader) encodeCells(packet []byte) (err error) {
	r.row.Reset()
	dst, ends := r.row.Data, r.row.Ends
	for i, c := range r.table.columns {
		switch source := r.sources[i]; {
		case source < 0:
			dst = append(dst, c.fallback...)
		case r.cells[source].state == cellNull:
			if dst, err = c.appendNull(dst); err != nil {
				return err
			}
		default:
			cell := r.cells[source]
			if dst, err = c.appendField(dst, r.decoders[i], packet[cell.start:cell.end]); err != nil {
				if err := addOriginal(&r.row, i, err); err != nil {
					return err
				}
			}
		}
		ends = append(ends, len(dst))
	}

	r.row.Data, r.row.Ends = dst, ends
	return nil
}

// splitRow reads a header byte, a bitmap of nulls, and the values.
func (r *resultReader) splitRow(packet []byte) error {
	const unusedBits = 2
	in := cursor{rest: packet}
	in.take(1)
	nulls := in.bitmap(unusedBits + len(r.sizes))

	for i, size := range r.sizes {
		if nulls.has(unusedBits + i) {
			r.cells[i] = cell{state: cellNull}
			continue
		}

		if size == 0 {
			size = in.packedNumber()
		}
		start := len(packet) - len(in.rest)
		r.cells[i] = cell{cellValue, start, start + len(in.take(size))}
	}

	if len(in.rest) > 0 {
		return errMalformed
	}
	return in.err
}
