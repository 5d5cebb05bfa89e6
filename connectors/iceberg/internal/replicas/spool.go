package replicas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/iceberg/internal/replicarows"
	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
	"github.com/penstockio/penstock/internal/wait"
)

// spool is a data file that another goroutine writes while rows are added.
type spool struct {
	target *Target
	table  *tables.Table
	layout *rows.Layout
	ctx    context.Context // of the file; it ends with Close
	cancel context.CancelFunc

	full, free chan *rows.Pack
	endRows    func() // closes full

	written chan struct{} // closed when file and err are set
	file    iceberg.DataFile
	err     error

	mayBeCommitted bool
}

// OpenSpool begins a data file, unless the table has partitions.
func (t *Target) OpenSpool(ctx context.Context, of *replica.Table) (replica.Spool, error) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s := &spool{
		target:  t,
		ctx:     ctx,
		cancel:  cancel,
		full:    make(chan *rows.Pack),
		free:    make(chan *rows.Pack, 2),
		written: make(chan struct{}),
	}
	s.endRows = sync.OnceFunc(func() { close(s.full) })

	var err error
	if s.table, err = t.load(ctx, of); err == nil {
		s.layout, err = layoutOf(s.table, of)
	}
	if err != nil || !s.table.Spec().IsUnpartitioned() {
		cancel()
		return nil, err
	}

	for range cap(s.free) {
		s.free <- &rows.Pack{}
	}
	go func() {
		defer close(s.written)
		partition := tables.Partition{Spec: s.table.Metadata().DefaultPartitionSpec()}
		s.file, s.err = s.table.Write(tables.NewFile{Content: iceberg.EntryContentData, Partition: partition, Layout: s.layout, Rows: s.rows})
	}()
	return s, nil
}

// rows yields what is added, until there is no more.
func (s *spool) rows(yield func(rows.Row, error) bool) {
	for pack := range s.full {
		for row := range pack.All() {
			if !yield(row, nil) {
				return
			}
		}
		s.free <- pack
	}
	if err := s.ctx.Err(); err != nil {
		yield(nil, err)
	}
}

func (s *spool) Add(ctx context.Context, b *replica.Batch) error {
	var pack *rows.Pack
	select {
	case pack = <-s.free:
	case <-s.written:
		return cmp.Or(s.err, errSpoolEnded)
	case <-ctx.Done():
		return ctx.Err()
	}

	pack.Reset()
	converter, _ := replicarows.ConverterOf(b.Columns, b)
	for _, encoded := range b.Rows {
		if err := pack.Add(converter, encoded); err != nil {
			return table.Reject(err)
		}
	}

	select {
	case s.full <- pack:
		return nil
	case <-s.written:
		return cmp.Or(s.err, errSpoolEnded)
	case <-ctx.Done():
		return ctx.Err()
	}
}

var errSpoolEnded = errors.New("the data file takes no more rows")

func (s *spool) Commit(ctx context.Context, step *replica.Step) error {
	s.endRows()
	select {
	case <-s.written:
	case <-ctx.Done():
		return ctx.Err()
	}
	if s.err != nil {
		return errors.New(s.err.Error()) // another call could not help, whatever the cause is
	}

	return s.target.run(ctx, step.Table, step.State, func(c *commit) error {
		if step.Table.IsStaged && c.table.Head() == nil {
			return errNoStaging
		}
		layout, err := layoutOf(c.table, step.Table)
		if err != nil {
			return err
		}
		if c.table.FilePrefix() != s.table.FilePrefix() || !slices.Equal(layout.IDs(), s.layout.IDs()) {
			return fmt.Errorf("%w: somebody has replaced it or a column of it", replica.ErrNeedsLoad)
		}

		c.Added, s.mayBeCommitted = append(c.Added, s.file), true
		return nil
	})
}

func (s *spool) Close() {
	defer s.cancel()
	if !wait.IsClosed(s.written) { // the upload is abandoned
		s.cancel()
	}
	s.endRows()
	if <-s.written; s.err == nil && !s.mayBeCommitted {
		s.table.Remove(s.file.FilePath())
	}
}
