package erasure

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// Patches holds the new values that some rows of a table get in one column. They wait in a temporary file, since not every target
// can be written during a scan.
type Patches struct {
	file  *os.File
	in    *bufio.Reader
	batch replica.Batch
}

// patchFunc returns the text that a scanned row gets, or nil for null, and reports whether the row needs it.
type patchFunc func(*tablescan.Row) (text []byte, isNeeded bool)

// readPatches returns the patches for a column of texts that follows the key.
func (t *Table) readPatches(ctx context.Context, into int, patchOf patchFunc) (_ *Patches, err error) {
	p := &Patches{}
	if p.batch, err = t.emptyPatch(into); err != nil {
		return nil, err
	}
	if p.file, err = os.CreateTemp("", "penstock-patches-"); err != nil {
		return nil, err
	}
	_ = os.Remove(p.file.Name()) // the open file stays readable, and a crash leaves nothing behind

	d, out := t.definition(), bufio.NewWriter(p.file)
	err = t.Target.Scanner.Scan(ctx, t.Table, t.scanned, nil, func(row *tablescan.Row) error {
		text, isNeeded := patchOf(row)
		if !isNeeded {
			return nil
		}

		patch, isValid := tablescan.EncodeKey(d, tablescan.Tuple(row.AppendKey(nil, d.Key)))
		if !isValid {
			return errors.New("a key of its type can't be written as it was read")
		}
		switch {
		case text == nil:
			patch = connectapi.AppendNull(patch)
		case t.Columns[into].Type.Schema.Optional():
			patch = connectapi.AppendBytes(connectapi.AppendNotNull(patch), text)
		default:
			patch = connectapi.AppendBytes(patch, text)
		}

		_, err := out.Write(append(binary.AppendUvarint(nil, uint64(len(patch))), patch...))
		return err
	})
	if err = errors.Join(err, out.Flush()); err != nil {
		p.Close()
		return nil, err
	}

	p.in = bufio.NewReader(io.NewSectionReader(p.file, 0, 1<<62))
	return p, nil
}

// emptyPatch returns an empty batch that sets a column which follows the key.
func (t *Table) emptyPatch(column int) (b replica.Batch, err error) {
	b = replica.Batch{Op: replica.Patch, Columns: append(t.scanned[:len(t.Key):len(t.Key)], t.Columns[column])}
	schema := connectapi.NewStruct("")
	for _, c := range b.Columns {
		schema.Field(c.Name, c.Type.Schema)
	}
	b.Schema, err = schema.Build()
	return b, err
}

// Next returns the next patches, with about some bytes, or nil after the last ones.
func (p *Patches) Next(maxBytes int) (*replica.Batch, error) {
	b := p.batch
	for size := 0; size < maxBytes; {
		length, err := binary.ReadUvarint(p.in)
		if errors.Is(err, io.EOF) {
			break
		}

		row := make([]byte, length)
		if err == nil {
			_, err = io.ReadFull(p.in, row)
		}
		if err != nil {
			return nil, fmt.Errorf("reading the patches from their temporary file: %w", err)
		}
		b.Rows, size = append(b.Rows, row), size+len(row)
	}

	if b.Rows == nil {
		return nil, nil
	}
	return &b, nil
}

// Close frees the temporary file.
func (p *Patches) Close() { p.file.Close() }
