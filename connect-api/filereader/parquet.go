package filereader

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/parquetfile"
	"github.com/penstockio/penstock/internal/settingname"
)

// parquetDecoder reads a Parquet file, with one page of each column in memory.
type parquetDecoder struct {
	file    *file
	parquet *parquetfile.File
	root    *parquetType

	at      Position
	rows    parquet.Rows // of the row group; nil before it is opened
	buffer  [128]parquet.Row
	pending []parquet.Row
	columns parquetColumns

	last      parquet.Row
	shortcuts []leafShortcut // for each field; nil before the first call of nextInto
	scratch   []byte
}

// recoverDamage turns a panic of the library, which trusts some numbers in a file, into an error.
func recoverDamage(err *error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("the Parquet file is damaged: %v", cause)
	}
}

func openParquet(f *file) (_ decoder, err error) {
	defer recoverDamage(&err)
	d := &parquetDecoder{file: f, at: f.From}
	if d.parquet, err = parquetfile.Open(f, f.Size, f.checkExpansion); errors.Is(err, parquetfile.ErrNotParquet) {
		return nil, fmt.Errorf("%w; check %s", err, settingname.Of("input.format"))
	} else if err != nil {
		return nil, err
	}

	f.correction, d.columns = correctionOf(d.parquet), make(parquetColumns, len(d.parquet.Leaves))
	f.pieces = d.findPieces()
	d.root, err = parquetLeaves(d.parquet.Leaves).structOf(d.parquet.Root())
	return d, err
}

// findPieces joins small row groups. A file in an archive is one piece, since each reader would have to unpack it.
func (d *parquetDecoder) findPieces() []Piece {
	pieces := []Piece{{}}
	for i, group := range d.parquet.RowGroups() {
		if pieces[len(pieces)-1].Records >= d.file.sizes.pieceRows && len(d.file.spools) == 0 {
			pieces = append(pieces, Piece{From: Position{Offset: int64(i)}})
		}
		pieces[len(pieces)-1].Records += max(group.NumRows(), 0)
	}
	return pieces
}

// correctionOf returns the text for [Reader.Correction].
func correctionOf(f *parquetfile.File) string {
	switch {
	case f.Uses(format.Lz4Raw):
		return "Parquet that is compressed with LZ4"
	case slices.ContainsFunc(f.Leaves, isFloat16):
		return "Parquet with 16-bit floats"
	case slices.ContainsFunc(f.Leaves, isInterval):
		return "Parquet with intervals"
	}
	return ""
}

// readRows fills pending, or returns io.EOF.
func (d *parquetDecoder) readRows() (err error) {
	defer recoverDamage(&err)
	groups := d.parquet.RowGroups()
	for d.at.Offset < int64(len(groups)) && d.at.Row >= groups[d.at.Offset].NumRows() {
		d.closeRows()
		d.at = Position{Offset: d.at.Offset + 1}
	}
	if d.at.Offset >= int64(len(groups)) {
		return io.EOF
	}

	if d.rows == nil {
		d.rows = groups[d.at.Offset].Rows()
		for left := d.at.Row; left > 0; left -= int64(len(d.pending)) { // seeking needs the page index, which many files lack
			if err := d.readAtMost(left); err != nil {
				return err
			}
		}
	}
	return d.readAtMost(int64(len(d.buffer)))
}

func (d *parquetDecoder) readAtMost(rows int64) error {
	n, err := d.rows.ReadRows(d.buffer[:min(rows, int64(len(d.buffer)))])
	if n == 0 || err != nil && !errors.Is(err, io.EOF) {
		d.pending = nil
		if refusal, isRefused := errors.AsType[*parquetfile.RefusalError](err); isRefused {
			return &Error{Err: refusal}
		}
		return &Error{Err: fmt.Errorf("row group %d is damaged: %w", d.at.Offset+1, errors.Join(err, d.rows.Close()))}
	}
	d.pending = d.buffer[:n]
	return nil
}

func (d *parquetDecoder) next(r *Record) error {
	if err := d.advance(); err != nil {
		return err
	}
	return d.encode(r)
}

// advance reads the next row into d.last.
func (d *parquetDecoder) advance() error {
	if len(d.pending) == 0 {
		if err := d.readRows(); err != nil {
			return err
		}
	}

	d.last, d.pending = d.pending[0], d.pending[1:]
	d.at.Row++
	return nil
}

// splitLast divides the values of the last row among d.columns.
func (d *parquetDecoder) splitLast() {
	d.last.Range(func(column int, values []parquet.Value) bool {
		d.columns[column] = values
		return true
	})
}

func (d *parquetDecoder) encode(r *Record) (err error) {
	defer recoverDamage(&err)
	d.splitLast()
	for _, field := range d.root.children {
		r.endField(field.append(r.Value, d.columns, d.file.maxRecordBytes()))
	}

	if len(r.Value) > d.file.maxRecordBytes() {
		return brokenRow(0, nil, fmt.Errorf("row %d of row group %d: %w", d.at.Row, d.at.Offset+1, d.file.errTooLong()))
	}
	return nil
}

func (d *parquetDecoder) schema() *connectapi.Schema { return d.root.schema }
func (d *parquetDecoder) position() Position         { return d.at }

func (d *parquetDecoder) close() {
	d.closeRows()
	d.parquet.Close()
}

func (d *parquetDecoder) closeRows() {
	if d.rows != nil {
		_ = d.rows.Close() // nothing was written
		d.rows = nil
	}
}
