package postgres

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// Table implements [sourcedb.ColumnScan] and [sourcedb.NativeScan].
func (s *rangeScan) Table() *sourcedb.Table { return s.capture.Events }

// ReadColumns implements [sourcedb.ColumnScan].
func (s *rangeScan) ReadColumns(ctx context.Context, c sourcedb.Chunk, out *sourcedb.ColumnOutput, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	readVectors := s.capture.VectorReader(out.Vectors)
	s.intercept = func(cells [][]byte) (bool, error) { return out.EndRow(readVectors(cells)) }
	defer func() { s.intercept = nil }()

	return s.Read(ctx, c, emit)
}

// CheckNative implements [sourcedb.NativeScan].
func (s *rangeScan) CheckNative(f tablestream.NativeFormat, sources []int) error {
	if !s.conn.HasOnlyUTF8() {
		return errors.New("its database has an encoding whose texts have to be checked")
	}

	_, err := s.capture.CopiedNames(f, sources)
	return err
}

// ReadNative implements [sourcedb.NativeScan]. Its query names the columns, so that excluded ones are never read.
func (s *rangeScan) ReadNative(
	ctx context.Context, c sourcedb.Chunk, f tablestream.NativeFormat, sources []int, emit func(row []byte) error,
) error {
	names, err := s.capture.CopiedNames(f, sources)
	if err != nil {
		return err
	}

	defer context.AfterFunc(ctx, s.conn.Disconnect)()
	return s.readChunk(c, func(c sourcedb.Chunk) error {
		return s.conn.CopyOut(s.chunker.Query(names, server.Range{After: c.After, Last: c.Last, Kind: c.Kind}), emit)
	})
}
