package erasure

import (
	"bufio"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/contract"
)

// ClearColumn is a column that a rule hides, and that may have clear values from before.
type ClearColumn struct {
	Index     int
	HasHashes bool // it may also have hashes, which are no clear values
}

var hashText = regexp.MustCompile(`^[0-9a-f]{64}$`)

func (c ClearColumn) isClear(text []byte) bool {
	return text != nil && (!c.HasHashes || !hashText.Match(text))
}

var errFound = errors.New("the scan has found a row")

// HasClearValue reports whether any row has a clear value in a column. The scan ends at the first one.
func (t *Table) HasClearValue(ctx context.Context, c ClearColumn) (isFound bool, _ error) {
	at := t.use(c.Index)
	err := t.Target.Scanner.Scan(ctx, t.Table, t.scanned, nil, func(row *tablescan.Row) error {
		if isFound = c.isClear(row.Text(at)); isFound {
			return errFound
		}
		return nil
	})
	if isFound {
		return true, nil
	}
	return false, err
}

// Hashes holds the patches that give each row of a table the hash of one of its columns. They wait in a temporary file, since not
// every target can be written during a scan.
type Hashes struct {
	file  *os.File
	in    *bufio.Reader
	batch contract.Batch
}

// ReadHashes returns the patches that put the hashes of a column into a later one. The caller must close them.
func (t *Table) ReadHashes(ctx context.Context, from ClearColumn, into int, secret []byte) (_ *Hashes, err error) {
	at, h := t.use(from.Index), &Hashes{}
	if h.batch, err = t.patchOf(into); err != nil {
		return nil, err
	}
	if h.file, err = os.CreateTemp("", "penstock-hashes-"); err != nil {
		return nil, err
	}
	_ = os.Remove(h.file.Name()) // the open file stays readable, and a crash leaves nothing behind

	d, out, hashOf := t.definition(), bufio.NewWriter(h.file), t.newHasher(from, secret)
	err = t.Target.Scanner.Scan(ctx, t.Table, t.scanned, nil, func(row *tablescan.Row) error {
		hash := hashOf(row.Text(at))
		if hash == nil {
			return nil
		}

		patch, isValid := tablescan.EncodeKey(d, tablescan.Tuple(row.AppendKey(nil, d.Key)))
		if !isValid {
			return errors.New("a key of its type can't be written as it was read")
		}
		patch = connectapi.AppendBytes(connectapi.AppendNotNull(patch), hash)
		_, err := out.Write(append(binary.AppendUvarint(nil, uint64(len(patch))), patch...))
		return err
	})
	if err = errors.Join(err, out.Flush()); err != nil {
		h.Close()
		return nil, err
	}

	h.in = bufio.NewReader(io.NewSectionReader(h.file, 0, 1<<62))
	return h, nil
}

// patchOf returns an empty batch that sets a column which follows the key.
func (t *Table) patchOf(column int) (b contract.Batch, err error) {
	b = contract.Batch{Op: contract.Patch, Columns: append(t.scanned[:len(t.Key):len(t.Key)], t.Columns[column])}
	schema := connectapi.NewStruct("")
	for _, c := range b.Columns {
		schema.Field(c.Name, c.Type.Schema)
	}
	b.Schema, err = schema.Build()
	return b, err
}

// newHasher returns a function that gives the canonical text of a value the hash that the source gives that value. It returns nil
// for null, and if the source's value can't be told from the text, as after a conversion.
func (t *Table) newHasher(c ClearColumn, secret []byte) func(text []byte) []byte {
	stored, mac := t.Shape.Columns[c.Index], hmac.New(sha256.New, secret)
	from := table.TypeOf(stored.Schema.Schema)
	alone := &tablestream.Definition{Columns: []tablestream.Column{{Schema: stored.Schema}}, Key: []int{0}}

	return func(text []byte) []byte {
		switch {
		case !c.isClear(text):
			return text
		case stored.Conversion.To != "":
			return nil
		}

		field, isValid := tablescan.EncodeKey(alone, tablescan.TupleOf(text))
		if !isValid {
			return nil
		}
		in := connectapi.NewReader(field)
		sourceText, err := from.AppendText(nil, in.Value(from.Schema))
		if err != nil {
			return nil
		}
		return tablestream.AppendHash(nil, mac, sourceText)
	}
}

// Next returns the next patches, with about some bytes, or nil after the last ones.
func (h *Hashes) Next(maxBytes int) (*contract.Batch, error) {
	b := h.batch
	for size := 0; size < maxBytes; {
		length, err := binary.ReadUvarint(h.in)
		if errors.Is(err, io.EOF) {
			break
		}

		row := make([]byte, length)
		if err == nil {
			_, err = io.ReadFull(h.in, row)
		}
		if err != nil {
			return nil, fmt.Errorf("reading the hashes from their temporary file: %w", err)
		}
		b.Rows, size = append(b.Rows, row), size+len(row)
	}

	if b.Rows == nil {
		return nil, nil
	}
	return &b, nil
}

// Close frees the temporary file.
func (h *Hashes) Close() { h.file.Close() }

// PurgeVersions removes all earlier versions of a lake's table, with their files.
func (t *Table) PurgeVersions(ctx context.Context) error {
	t.use(t.Key[0])
	all := func(*tablescan.Row) bool { return true }
	return t.Target.Rewriter.Purge(ctx, t.selection(all, all))
}
