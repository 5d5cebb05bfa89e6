package export

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"os"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

const bufferBytes = 256 << 10

// rowEncoder writes encoded structs into a part.
type rowEncoder interface {
	Add(rows [][]byte) error
	Close() error
}

func (t *Target) newEncoder(out io.Writer, s *connectapi.Schema) (rowEncoder, error) {
	if t.Format == copies.Parquet {
		return encoding.NewTableParquet(out, s, t.Version)
	}
	return t.newTextEncoder(out, s)
}

// textEncoder writes lines without their header.
type textEncoder struct {
	encoding.TableText
	out        *bufio.Writer
	compressor io.WriteCloser // may be nil
	lines      []byte         // reused

	schema       *connectapi.Schema
	textFor      func(*connectapi.Schema) encoding.TableText
	forOriginals map[string]encoding.TableText // by the columns that have originals
}

func (t *Target) newTextEncoder(out io.Writer, s *connectapi.Schema) (e *textEncoder, err error) {
	e = &textEncoder{schema: s, textFor: encoding.NewTableJSON}
	if t.HasCells() {
		options := encoding.CSVOptions{HasTabs: t.Format == copies.TSV, NullText: t.NullText, EscapesFormulas: t.EscapesFormulas}
		options.OnEmptyRow = sync.OnceFunc(func() {
			_ = os.WriteFile(t.EmptyRowsMarker(), nil, 0o600) // if the folder takes no files, the part fails too
		})
		e.textFor = func(s *connectapi.Schema) encoding.TableText { return encoding.NewTableCSV(s, options) }
	}
	e.TableText = e.textFor(s)

	switch t.Compression {
	case copies.Gzip:
		e.compressor = gzip.NewWriter(out)
	case copies.Zstd:
		e.compressor, err = zstd.NewWriter(out, zstd.WithEncoderConcurrency(1), zstd.WithZeroFrames(true))
	}
	if e.compressor != nil {
		out = e.compressor
	}
	e.out = bufio.NewWriterSize(out, bufferBytes)
	return e, err
}

func (e *textEncoder) Add(rows [][]byte) error {
	for _, row := range rows {
		if err := e.write(e.TableText, row); err != nil {
			return err
		}
	}
	return nil
}

func (e *textEncoder) write(text encoding.TableText, row []byte) error {
	line, err := text.AppendRow(e.out.AvailableBuffer(), row)
	if err != nil {
		return table.Reject(err)
	}
	_, err = e.out.Write(line)
	return err
}

func (e *textEncoder) addColumns(b *columns.Batch) (err error) {
	if e.lines, err = e.AppendColumns(e.lines[:0], b); err != nil {
		return table.Reject(err)
	}
	_, err = e.out.Write(e.lines)
	return err
}

func (e *textEncoder) Close() error {
	if err := e.out.Flush(); err != nil || e.compressor == nil {
		return err
	}
	return e.compressor.Close()
}

// join writes the file that has the rows of some parts. Both gzip and zstd allow several streams in a file.
func (t *Target) join(ctx context.Context, out io.Writer, of *replica.Table, parts []string) error {
	schema, err := sourceSchema(of)
	if err != nil {
		return err
	}
	if t.Format == copies.Parquet {
		file, err := encoding.NewTableParquet(out, schema, t.Version)
		if err != nil {
			return err
		}
		appendPart := func(part *os.File, size int64) error { return file.AppendFile(part, size) }
		return cmp.Or(eachPart(ctx, parts, appendPart), file.Close())
	}

	text, err := t.newTextEncoder(out, schema)
	if err == nil && (len(text.Header) > 0 || len(parts) == 0) {
		_, _ = text.out.Write(text.Header) // Close returns its error
		err = text.Close()
	}
	if err != nil {
		return err
	}
	return eachPart(ctx, parts, func(part *os.File, size int64) error {
		_, err := io.Copy(out, io.LimitReader(part, size)) // between local files, the kernel does that
		return err
	})
}

func eachPart(ctx context.Context, paths []string, use func(part *os.File, size int64) error) error {
	for _, path := range paths {
		part, err := os.Open(path)
		if err != nil {
			return err
		}
		info, err := part.Stat()
		if err == nil {
			err = use(part, info.Size())
		}
		if err := cmp.Or(err, part.Close(), ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}
