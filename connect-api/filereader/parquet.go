package filereader

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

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
	left    int64        // the rows that the open row group has after at
	leaves  []leafReader // of the row group; empty before it is opened
	columns parquetColumns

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
	if err != nil || f.Declared == nil {
		return d, err
	}

	if strings.HasPrefix(d.parquet.CreatedBy, "penstock ") {
		d.root.schema = f.declaredParquetSchema(d.root.schema)
	} else {
		d.loosenTypes()
	}
	return d, nil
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

// openGroup opens the row group that has the next row, or returns io.EOF.
func (d *parquetDecoder) openGroup() error {
	d.closeGroup()
	groups := d.parquet.RowGroups()
	for d.at.Offset < int64(len(groups)) && d.at.Row >= groups[d.at.Offset].NumRows() {
		d.at = Position{Offset: d.at.Offset + 1}
	}
	if d.at.Offset >= int64(len(groups)) {
		return io.EOF
	}

	group := groups[d.at.Offset]
	for _, chunk := range group.ColumnChunks() {
		d.leaves = append(d.leaves, leafReader{pages: chunk.Pages()})
	}
	if len(d.leaves) == 0 {
		return d.explainDamage(errors.New("it has rows, but no columns"))
	}

	for range d.at.Row { // seeking needs the page index, which many files lack
		if err := d.advanceLeaves(); err != nil {
			return err
		}
	}
	d.left = group.NumRows() - d.at.Row
	return nil
}

func (d *parquetDecoder) advanceLeaves() error {
	for i := range d.leaves {
		if err := d.leaves[i].advance(); err != nil {
			return d.explainDamage(err)
		}
	}
	return nil
}

// explainDamage closes the row group, whose columns may be at different rows now, and returns the error for its reader.
func (d *parquetDecoder) explainDamage(err error) error {
	d.closeGroup()
	if refusal, isRefused := errors.AsType[*parquetfile.RefusalError](err); isRefused {
		return &Error{Err: refusal}
	}
	return &Error{Err: fmt.Errorf("row group %d is damaged: %w", d.at.Offset+1, err)}
}

func (d *parquetDecoder) next(r *Record) error {
	if err := d.advance(); err != nil {
		return err
	}
	return d.encode(r)
}

// advance moves d.leaves to the next row.
func (d *parquetDecoder) advance() (err error) {
	defer recoverDamage(&err)
	if d.left == 0 {
		if err := d.openGroup(); err != nil {
			return err
		}
	}
	if err := d.advanceLeaves(); err != nil {
		return err
	}

	d.at.Row++
	d.left--
	return nil
}

// splitLast puts the values of the last row into d.columns.
func (d *parquetDecoder) splitLast() {
	for i := range d.leaves {
		d.columns[i] = d.leaves[i].row
	}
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
	d.closeGroup()
	d.parquet.Close()
}

func (d *parquetDecoder) closeGroup() {
	for i := range d.leaves {
		d.leaves[i].close()
	}
	d.leaves, d.left = d.leaves[:0], 0
}
