package bucketlog

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/tierstore"
)

// A request may take requestTimeout, and the time for its bytes at slowestRate.
const (
	requestTimeout = 20 * time.Second
	slowestRate    = 256 << 10 // bytes a second
	listTimeout    = 10 * time.Minute
)

// bucket is an object store with timeouts and metrics. Its errors name the object.
type bucket struct {
	store   tierstore.Store
	metrics *metrics
}

func newBucket(store tierstore.Store) bucket { return bucket{store, newMetrics()} }

func (b bucket) url(name string) string { return b.store.URL() + "/" + name }

func (b bucket) request(ctx context.Context, op tierstore.Op, name string, size int, send func(context.Context) error) error {
	timeout := requestTimeout + time.Duration(size/slowestRate)*time.Second
	if op == tierstore.OpList {
		timeout = listTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	began := time.Now()
	err := send(ctx)
	b.metrics.countRequest(op, size, time.Since(began), err)

	switch {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrNotExist) && op == tierstore.OpRead, errors.Is(err, tierstore.ErrTooShort):
		return fmt.Errorf("%s: %w (%w)", b.url(name), errDamaged, err)
	}
	return fmt.Errorf("%s %s: %w", op, b.url(name), err)
}

func (b bucket) create(ctx context.Context, name string, content [][]byte) error {
	return b.request(ctx, tierstore.OpCreate, name, sizeOf(content), func(ctx context.Context) error {
		return b.store.Create(ctx, name, content)
	})
}

func sizeOf(content [][]byte) (size int) {
	for _, piece := range content {
		size += len(piece)
	}
	return size
}

// readAt fills to with bytes of an object. The error wraps errDamaged if they are not there.
func (b bucket) readAt(ctx context.Context, name string, to []byte, offset int64) error {
	return b.request(ctx, tierstore.OpRead, name, len(to), func(ctx context.Context) error {
		return b.store.ReadAt(ctx, name, to, offset)
	})
}

func (b bucket) delete(ctx context.Context, name string) error {
	return b.request(ctx, tierstore.OpDelete, name, 0, func(ctx context.Context) error { return b.store.Delete(ctx, name) })
}

// deleteAll deletes several objects at once.
func (b bucket) deleteAll(ctx context.Context, names []string) error {
	deletions, ctx := errgroup.WithContext(ctx)
	deletions.SetLimit(2 * maxDownloads)
	for _, name := range names {
		deletions.Go(func() error { return b.delete(ctx, name) })
	}
	return deletions.Wait()
}

// listing is the content of a bucket. Objects with other names are left alone.
type listing struct {
	sizes       map[objectID]int64
	ids         []objectID // in order
	newestClaim uint32     // its epoch, 0 without one
	claimSize   int64
	claims      []uint32 // the epochs of all, in order
	renewals    []string // the names of the objects of leases
	isErased    bool     // see erasedName
}

func (b bucket) list(ctx context.Context) (listing, error) {
	var sizes map[string]int64
	err := b.request(ctx, tierstore.OpList, "", 0, func(ctx context.Context) (err error) {
		sizes, err = b.store.List(ctx)
		return err
	})

	l := listing{sizes: map[objectID]int64{}}
	for name, size := range sizes {
		if id, ok := parseObjectName(name); ok {
			l.sizes[id], l.ids = size, append(l.ids, id)
		} else if epoch, ok := parseClaimName(name); ok {
			if l.claims = append(l.claims, epoch); epoch > l.newestClaim {
				l.newestClaim, l.claimSize = epoch, size
			}
		} else if strings.HasPrefix(name, renewalPrefix) {
			l.renewals = append(l.renewals, name)
		}
		l.isErased = l.isErased || name == erasedName
	}
	slices.Sort(l.claims)
	slices.SortFunc(l.ids, objectID.compare)
	return l, err
}

// newest returns the id of the newest object.
func (l *listing) newest() objectID {
	if len(l.ids) == 0 {
		return objectID{}
	}
	return l.ids[len(l.ids)-1]
}

// before returns the id of the newest object that is older than an id, the zero value if there is none.
func (l *listing) before(id objectID) objectID {
	if i, _ := slices.BinarySearchFunc(l.ids, id, objectID.compare); i > 0 {
		return l.ids[i-1]
	}
	return objectID{}
}

// has reports whether the object of a pack is there, and not too short.
func (l *listing) has(p *pack) bool { return l.sizes[p.object] >= p.storedSize()+footerSize }

// readCommit returns the commit of an object of a size, which is 0 if it is missing.
func (b bucket) readCommit(ctx context.Context, id objectID, size int64) (*commit, error) {
	const usualSize = 256

	var tail []byte
	for wanted := min(size, usualSize); wanted > int64(len(tail)); wanted = min(encodedSize(tail), size, maxPartSize) {
		tail = make([]byte, wanted)
		if err := b.readAt(ctx, id.name(), tail, size-wanted); err != nil {
			return nil, err
		}
	}

	c, err := decodeCommit(tail)
	if err == nil && (c.id != id || c.parent.compare(id) >= 0) {
		err = errDamaged
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", b.url(id.name()), err)
	}
	return c, nil
}

func (b bucket) wrongChecksum(p *pack) error {
	return fmt.Errorf("%s: %w (its checksum does not hold)", b.url(p.object.name()), errDamaged)
}

// readOutline downloads and checks the outline of a pack, with its locator.
func (b bucket) readOutline(ctx context.Context, p *pack) (commitlog.Outline, error) {
	index := make([]byte, p.indexSize())
	if err := b.readAt(ctx, p.object.name(), index, 0); err != nil {
		return commitlog.Outline{}, err
	}
	if crc32.Checksum(index, castagnoli) != p.indexCRC {
		return commitlog.Outline{}, b.wrongChecksum(p)
	}

	locator := append(p.appendTo(nil), index[:p.directorySize]...)
	return commitlog.Outline{From: p.from, To: p.to, Frames: index[p.directorySize:], Locator: locator}, nil
}

// readData downloads and checks the blocks of a pack, in pieces of the size of buffer. If that is large enough, it holds
// all of them afterwards.
func (b bucket) readData(ctx context.Context, p *pack, buffer []byte) error {
	var checksum uint32
	for offset := p.indexSize(); offset < p.size(); offset += int64(len(buffer)) {
		piece := buffer[:min(int64(len(buffer)), p.size()-offset)]
		if err := b.readAt(ctx, p.object.name(), piece, offset); err != nil {
			return err
		}
		checksum = crc32.Update(checksum, castagnoli, piece)
	}

	if checksum != p.dataCRC {
		return b.wrongChecksum(p)
	}
	return nil
}

// checkBufferBytes is the size of the buffer for checking packs. It holds one of the usual size.
const checkBufferBytes = 12 << 20

// check downloads and checks all of a pack, and returns its outline.
func (b bucket) check(ctx context.Context, p *pack, buffer []byte) (commitlog.Outline, error) {
	if p.compressedSize > 0 { // it needs no locator, since a store with a lease evicts nothing
		stretch, err := b.readStretch(ctx, p)
		return stretch.Outline, err
	}

	if err := b.readData(ctx, p, buffer); err != nil {
		return commitlog.Outline{}, err
	}
	return b.readOutline(ctx, p)
}
