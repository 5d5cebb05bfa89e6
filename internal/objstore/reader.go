package objstore

import (
	"context"
	"io"
	"sync"
)

// Reader reads one version of an object. Large reads that follow each other share a request. It is safe for concurrent use.
type Reader struct {
	Object

	ctx    context.Context
	bucket Bucket

	mu          sync.Mutex
	body        io.ReadCloser // may be nil
	offset, end int64         // of what is left of it
}

// NewReader returns a reader of an object as it was listed or described. Its reads end with ctx. It sends no request yet.
func NewReader(ctx context.Context, b Bucket, o Object) *Reader {
	return &Reader{Object: o, ctx: ctx, bucket: b, offset: -1}
}

// ReadAt implements [io.ReaderAt].
func (r *Reader) ReadAt(p []byte, offset int64) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	wanted := p[:max(min(int64(len(p)), r.Size-offset), 0)]
	if len(wanted) > 0 && !r.readOn(wanted, offset) {
		if err := r.request(wanted, offset); err != nil {
			r.closeBody()
			return 0, err
		}
	}

	if r.offset = offset + int64(len(wanted)); r.offset >= r.end {
		r.closeBody()
	}
	if len(wanted) < len(p) {
		return len(wanted), io.EOF
	}
	return len(p), nil
}

// readOn reports whether the last request has had the bytes. The server ends one that is not read for a while.
func (r *Reader) readOn(p []byte, offset int64) bool {
	if r.body == nil || offset != r.offset || offset+int64(len(p)) > r.end {
		return false
	}
	_, err := io.ReadFull(r.body, p)
	return err == nil
}

func (r *Reader) request(p []byte, offset int64) error {
	const largeRead = 512 << 10
	r.closeBody()
	if r.end = offset + int64(len(p)); offset == r.offset && len(p) >= largeRead {
		r.end = r.Size
	}

	body, _, err := r.bucket.Get(r.ctx, r.Name, Range{Offset: offset, Length: r.end - offset, Version: r.Version})
	if err != nil {
		return err
	}
	r.body = body
	_, err = io.ReadFull(body, p)
	return Interrupted(r.ctx, err)
}

func (r *Reader) closeBody() {
	if r.body != nil {
		_ = r.body.Close() // nothing was written
		r.body = nil
	}
}

// Close ends the open request, if there is one.
func (r *Reader) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closeBody()
	return nil
}
