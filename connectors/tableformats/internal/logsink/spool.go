package logsink

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/targetrows"
)

// spool writes data files ahead of their commit. Another goroutine writes one batch while the next is converted.
type spool struct {
	replicas *Replicas
	edit     *logtables.Edit // which is not committed itself
	contents logtables.Contents
	writer   *logtables.FileWriter
	ctx      context.Context // of the files; it ends with Close
	cancel   context.CancelFunc

	spare, busy *rows.Pack
	writing     sync.WaitGroup
	err         error // of the writer

	mayBeCommitted bool
}

// OpenSpool implements [replica.Spooler].
func (r *Replicas) OpenSpool(ctx context.Context, t *replica.Table) (replica.Spool, error) {
	edit, err := r.tableToWrite(t).Begin(ctx)
	if err != nil {
		return nil, err
	}

	s := &spool{replicas: r, edit: edit, contents: r.newContents(t), spare: &rows.Pack{}, busy: &rows.Pack{}}
	s.writer = edit.NewWriter(&s.contents)
	s.ctx, s.cancel = context.WithCancel(context.WithoutCancel(ctx))
	return s, nil
}

// await waits for the writer, and returns its error. The end of ctx ends its uploads.
func (s *spool) await(ctx context.Context) error {
	defer context.AfterFunc(ctx, s.cancel)()
	if s.writing.Wait(); s.err != nil {
		return errors.New(s.err.Error()) // another call could not help, whatever the cause is
	}
	return nil
}

func (s *spool) Add(ctx context.Context, b *replica.Batch) error {
	s.spare.Reset()
	converter, _ := targetrows.ConverterOf(b.Columns, b)
	for _, encoded := range b.Rows {
		if err := s.spare.Add(converter, encoded); err != nil {
			return table.Reject(err)
		}
	}
	if err := s.await(ctx); err != nil {
		return err
	}

	s.spare, s.busy = s.busy, s.spare
	s.writing.Go(func() {
		for row := range s.busy.All() {
			if s.err = s.writer.Add(s.ctx, row); s.err != nil {
				return
			}
		}
	})
	return nil
}

func (s *spool) Commit(ctx context.Context, step *replica.Step) error {
	if err := s.await(ctx); err != nil {
		return err
	}
	s.writing.Go(func() { s.err = s.writer.Flush(s.ctx) })
	if err := s.await(ctx); err != nil {
		return err
	}

	return s.replicas.runOn(ctx, step, func(e *logtables.Edit, c *logtables.Contents) error {
		e.Continue(s.edit)
		maps.Copy(c.Files, s.contents.Files)
		s.mayBeCommitted = true
		return nil
	})
}

// Close leaves finished files to the cleaning of the table, if the store does not remove them soon.
func (s *spool) Close() {
	const patience = 5 * time.Second
	s.cancel()
	s.writing.Wait()
	s.writer.Close()

	if !s.mayBeCommitted {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(s.ctx), patience)
		defer cancel()
		s.edit.Discard(ctx)
	}
}
