package history

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"path"
	"time"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
	"github.com/penstockio/penstock/internal/objstore"
)

// pendingFile is a data file that waits for its upload into the loadFolder of its table.
type pendingFile struct {
	table   replica.Name
	name    string
	content objstore.Spool
	out     *bufio.Writer
	encoder *encoding.BulkParquet
}

func (t *BucketTarget) beginUpload(of *replica.Table) (_ *pendingFile, err error) {
	f := &pendingFile{table: of.Name, name: rand.Text()}
	f.out = bufio.NewWriter(&f.content)
	f.encoder, err = encoding.NewBulkParquet(f.out, of.Schema, t.Version)
	return f, err
}

func (t *BucketTarget) upload(ctx context.Context, f *pendingFile) error {
	if err := errors.Join(f.encoder.Close(), f.out.Flush()); err != nil {
		return err
	}
	options := objstore.PutOptions{ContentType: "application/vnd.apache.parquet"}
	return t.bucket.Put(ctx, t.loadFolder(f.table)+f.name, f.content.Content(), options)
}

func (f *pendingFile) close() { _ = f.content.Close() }

// uploader is the writer of ranges for a bucket.
type uploader struct {
	target *BucketTarget
	table  *replica.Table

	open        *pendingFile // nil between files
	files       []string     // the names of those that are uploaded
	isCommitted bool
}

// OpenRanges implements [replica.Loader]. Its writer needs no fence, since only the sink commits files.
func (t *BucketTarget) OpenRanges(_ context.Context, l *replica.Load) (replica.RangeWriter, error) {
	return &uploader{target: t, table: l.Table}, nil
}

func (u *uploader) Add(ctx context.Context, _ int64, b *replica.Batch) error {
	return u.addToFile(ctx, func(file *encoding.BulkParquet) error { return file.Add(b.Rows) })
}

// AddColumns implements [replica.ColumnWriter].
func (u *uploader) AddColumns(ctx context.Context, _ int64, b *columns.Batch) error {
	return u.addToFile(ctx, func(file *encoding.BulkParquet) error { return file.AddColumns(b) })
}

func (u *uploader) addToFile(ctx context.Context, add func(*encoding.BulkParquet) error) (err error) {
	if u.open == nil {
		if u.open, err = u.target.beginUpload(u.table); err != nil {
			return err
		}
	}
	if err := add(u.open.encoder); err != nil || u.open.encoder.Size() < fileBytes {
		return err
	}
	return u.endFile(ctx)
}

func (u *uploader) endFile(ctx context.Context) error {
	open := u.open
	if open == nil {
		return nil
	}
	defer open.close()

	u.open, u.files = nil, append(u.files, open.name)
	return u.target.bucket.Classify(u.target.upload(ctx, open))
}

func (u *uploader) EndRange(context.Context, int64) (wantsMore bool, err error) {
	return len(u.files) == 0 && (u.open == nil || u.open.encoder.Size() < fileBytes*3/4), nil
}

func (u *uploader) Commit(ctx context.Context) ([]byte, error) {
	if err := u.endFile(ctx); err != nil || len(u.files) == 0 {
		return nil, err
	}
	u.isCommitted = true
	return json.Marshal(receipt{Format: receiptFormat, Files: u.files})
}

func (u *uploader) Close() {
	const patience = 5 * time.Second
	if u.open != nil {
		u.open.close()
	}
	if u.isCommitted {
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for _, name := range u.files {
		_ = u.target.bucket.Delete(ctx, u.target.loadFolder(u.table.Name)+name) // or else it goes when the load ends
	}
}

// CommitRanges implements [replica.RangeCommitter]. The ranges of a history never replace rows.
func (t *BucketTarget) CommitRanges(ctx context.Context, s *replica.Step, receipts [][]byte, _ bool) error {
	files, err := filesIn(receipts)
	if err != nil {
		return err
	}

	return t.commit(ctx, s, func() ([]string, error) {
		return files, filestore.ForEach(files, func(name string) error {
			_, err := t.bucket.Stat(ctx, t.loadFolder(s.Table.Name)+path.Base(name))
			if errors.Is(err, objstore.ErrNotExist) {
				return errLostFile
			}
			return err
		})
	})
}
