package logsink

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/targetrows"
)

const (
	receiptFormat = 1

	// maxStatsBytes bounds the statistics in a receipt. Files beyond it go without, so readers can't skip them.
	maxStatsBytes = 128 << 10
)

// receipt names the files of a writer. docs/internals/formats/delta-hudi.md describes it.
type receipt struct {
	Format int                        `json:"format"`
	Files  map[string]*logtables.File `json:"files"`
}

// rangeWriter writes data files that span many ranges.
type rangeWriter struct {
	edit        *logtables.Edit // which is not committed itself
	contents    logtables.Contents
	files       *logtables.FileWriter
	converter   *rows.RowConverter
	isCommitted bool
}

// OpenRanges implements [replica.Loader]. Its writer needs no fence, since only the sink commits files.
func (r *Replicas) OpenRanges(ctx context.Context, l *replica.Load) (replica.RangeWriter, error) {
	edit, err := r.tableToWrite(l.Table).Begin(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := r.contentsOf(edit.Version, l.Table); err != nil {
		return nil, err
	}

	w := &rangeWriter{edit: edit, contents: r.newContents(l.Table)}
	w.files = edit.NewLoadWriter(&w.contents)
	w.converter, _ = targetrows.ConverterOf(l.Table.Columns, &replica.Batch{Columns: l.Table.Columns})
	return w, nil
}

func (w *rangeWriter) Add(ctx context.Context, _ int64, b *replica.Batch) error {
	return w.files.AddEncoded(ctx, w.converter, b.Rows)
}

// AddColumns implements [replica.ColumnWriter].
func (w *rangeWriter) AddColumns(ctx context.Context, _ int64, b *columns.Batch) error {
	return w.files.AddColumns(ctx, w.converter, b)
}

func (w *rangeWriter) EndRange(context.Context, int64) (wantsMore bool, err error) {
	return len(w.contents.Files) == 0 && w.files.IsSmall(), nil
}

func (w *rangeWriter) Commit(ctx context.Context) ([]byte, error) {
	if err := w.files.Flush(ctx); err != nil || len(w.contents.Files) == 0 {
		return nil, err
	}

	statsBytes := 0
	for _, f := range w.contents.Files {
		if statsBytes += len(f.Stats); statsBytes > maxStatsBytes {
			f.Stats = fmt.Sprintf(`{"numRecords":%d}`, f.Rows)
		}
	}

	text, err := json.Marshal(receipt{Format: receiptFormat, Files: w.contents.Files})
	w.isCommitted = err == nil
	return text, err
}

// Close leaves finished files to the cleaning of the table, if the store does not remove them soon.
func (w *rangeWriter) Close() {
	const patience = 5 * time.Second
	if w.files.Close(); !w.isCommitted {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		w.edit.Discard(ctx)
	}
}

// CommitRanges implements [replica.RangeCommitter].
func (r *Replicas) CommitRanges(ctx context.Context, s *replica.Step, receipts [][]byte, mayOverlap bool) error {
	files := map[string]*logtables.File{}
	for _, text := range receipts {
		one, err := replica.DecodeReceipt[receipt](text, receiptFormat)
		if err != nil {
			return err
		}
		maps.Copy(files, one.Files)
	}

	isCopied := false
	err := r.runOn(ctx, s, func(e *logtables.Edit, c *logtables.Contents) (err error) {
		isCopied, err = e.AddLoaded(ctx, c, files, mayOverlap)
		return err
	})
	if err == nil && isCopied {
		r.table(s.Table.Name).RemoveFiles(ctx, files)
	}
	return err
}
