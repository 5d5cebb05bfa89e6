package postgres

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// Table implements [cdc.ColumnScan] and [cdc.NativeScan].
func (s *rangeScan) Table() *cdc.Table { return s.capture.Events }

// ReadColumns implements [cdc.ColumnScan].
func (s *rangeScan) ReadColumns(ctx context.Context, c cdc.Chunk, out *cdc.ColumnOutput, emit func(*cdc.Table, *cdc.Row) error) error {
	readVectors := s.capture.VectorReader(out.Vectors)
	s.intercept = func(cells [][]byte) (bool, error) { return out.EndRow(readVectors(cells)) }
	defer func() { s.intercept = nil }()

	return s.Read(ctx, c, emit)
}

// CheckNative implements [cdc.NativeScan].
func (s *rangeScan) CheckNative(f tablestream.NativeFormat, sources []int) error {
	if !s.conn.HasOnlyUTF8() {
		return errors.New("its database has an encoding whose texts have to be checked")
	}

	_, err := s.capture.CopiedNames(f, sources)
	return err
}

// ReadNative implements [cdc.NativeScan]. Its query names the columns, so that excluded ones are never read.
func (s *rangeScan) ReadNative(
	ctx context.Context, c cdc.Chunk, f tablestream.NativeFormat, sources []int, emit func(row []byte) error,
) error {
	names, err := s.capture.CopiedNames(f, sources)
	if err != nil {
		return err
	}

	defer context.AfterFunc(ctx, s.conn.Disconnect)()
	return s.readChunk(c, func(c cdc.Chunk) error {
		return s.conn.CopyOut(s.chunker.Query(names, server.Range{After: c.After, Last: c.Last, Kind: c.Kind}), emit)
	})
}
