package encoding

import (
	"io"
	"slices"

	"golang.org/x/sync/errgroup"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// BulkParquet writes a Parquet file from many rows at a time. It stages some while another goroutine drains those before.
type BulkParquet struct {
	encoder *parquetEncoder
	spare   *parquetRows
}

// NewBulkParquet returns a writer for structs of a schema. The file has only their fields, and the connector's version. Times of day
// are microseconds, which all readers take.
func NewBulkParquet(out io.Writer, s *connectapi.Schema, version string) (*BulkParquet, error) {
	l, err := newLayout(s, true)
	if err != nil {
		return nil, err
	}
	l.lacksOrigin = true
	return &BulkParquet{encoder: newParquetEncoder(out, l, "snappy", version), spare: newParquetRows(l)}, nil
}

// Add adds encoded structs. After an error, such as the rejection of a row, the file is of no use.
func (p *BulkParquet) Add(rows [][]byte) error {
	const valuesPerDrain, rowGroupBytes = 24_000, 32 << 20
	e, origin := p.encoder, &connectapi.Origin{}
	var draining errgroup.Group
	defer func() { _ = draining.Wait() }()

	for some := range slices.Chunk(rows, valuesPerDrain/len(e.staged.columns)+1) {
		for _, row := range some {
			if err := e.staged.add(connectapi.NewValue(e.staged.layout.schema, row), origin); err != nil {
				return table.Reject(err)
			}
		}
		if err := draining.Wait(); err != nil {
			return err
		}

		full := e.staged
		e.staged, p.spare = p.spare, full
		draining.Go(func() error { return e.drain(full) })
	}

	if err := draining.Wait(); err != nil || e.buffered < rowGroupBytes {
		return err
	}
	return e.Spill()
}

// Size returns about how many bytes the file would have if it ended now.
func (p *BulkParquet) Size() int64 { return p.encoder.out.count + p.encoder.buffered }

// Close completes the file.
func (p *BulkParquet) Close() error { return p.encoder.Close(nil) }
