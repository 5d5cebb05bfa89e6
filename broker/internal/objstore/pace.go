package objstore

import (
	"context"
	"io"
	"time"
)

type paceKey struct{}

// WithPace returns a context with which Create may spread an upload over some time. A burst would hold up the requests of
// clients, which need the same cores and the same network.
func WithPace(ctx context.Context, spread time.Duration) context.Context {
	return context.WithValue(ctx, paceKey{}, spread)
}

// pacedReader reads so many bytes no faster than within a time.
type pacedReader struct {
	io.Reader
	size   int
	spread time.Duration

	began time.Time
	read  int
}

func paced(ctx context.Context, r io.Reader, size int) io.Reader {
	spread, _ := ctx.Value(paceKey{}).(time.Duration)
	return &pacedReader{Reader: r, size: size, spread: spread, began: time.Now()}
}

func (r *pacedReader) Read(b []byte) (int, error) {
	const shortestPause = time.Millisecond

	due := time.Duration(float64(r.spread) * float64(r.read) / float64(r.size+1))
	if early := due - time.Since(r.began); early >= shortestPause {
		time.Sleep(early)
	}

	n, err := r.Reader.Read(b)
	r.read += n
	return n, err
}
