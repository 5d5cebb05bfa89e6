package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/bucketlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/batches"
	"github.com/penstockio/penstock/broker/internal/store/maintenance"
)

// LocalRetention says how much of a queue with remote storage stays on the disk.
type LocalRetention = maintenance.LocalRetention

// DownloadRetry is after how long a reader should ask again for a batch whose download has not ended.
const DownloadRetry = time.Second

// SetRemoteQueues sets a function that returns the queues whose batches may leave the disk for tiered storage. It is called
// in the background, and must return a new map each time. Call SetRemoteQueues before Start.
func (s *Store) SetRemoteQueues(all func() map[queue.ID]LocalRetention) { s.remoteQueues = all }

// TierHealth returns why tiered storage does not do its work, and nil if it does or if there is none.
func (s *Store) TierHealth() error {
	if s.tier == nil {
		return nil
	}
	return s.tier.Health()
}

// Upload returns when tiered storage has all that is durable now, or with the error of one attempt.
func (s *Store) Upload(ctx context.Context) error { return s.tier.Upload(ctx) }

// prepareTier is called when the logs are recovered. It refuses to go on without tiered storage if records are only there,
// and keeps earlier versions from opening a directory that may have evicted segments. The caller saves the meta file.
func (s *Store) prepareTier() error {
	meta := &s.dir.Meta
	switch {
	case s.options.Tier.IsReadOnly:
	case s.tier != nil:
		if !slices.Contains(meta.Incompatible, datadir.FeatureEviction) {
			meta.Incompatible = append(meta.Incompatible, datadir.FeatureEviction)
		}
	case bucketlog.HasEvicted(s.dir):
		return fmt.Errorf("records of %s are only in tiered storage: set broker.tier.url again. To do without it, set "+
			"remote.storage.enable=false on all topics, and wait until penstock_tier_evicted_bytes is 0", s.dir.Path)
	default:
		meta.Incompatible = slices.DeleteFunc(meta.Incompatible, func(f string) bool { return f == datadir.FeatureEviction })
	}
	return bucketlog.NoteRecovery(s.dir)
}

// evictedBatches implements batches.Evicted.
type evictedBatches struct{ tier *bucketlog.Tier }

func (e evictedBatches) Read(ctx context.Context, dst []byte, q queue.ID, entry *index.Entry) ([]byte, int64, error) {
	if e.tier == nil {
		return nil, 0, &StorageError{Failed, errors.New("the batch is only in tiered storage, which this command does not use")}
	}

	b, appendTime, err := e.tier.Read(ctx, dst, q, entry)
	if errors.Is(err, bucketlog.ErrUnavailable) {
		err = &StorageError{Failed, err}
	}
	return b, appendTime, err
}

// readEvicted returns the buffer with an evicted batch appended.
func (r *reading) readEvicted(c Cursor, e *index.Entry) ([]byte, error) {
	s := r.store
	if !c.SkipsDownloads || s.tier == nil {
		b, _, err := s.batches.Evicted.Read(r.ctx, r.buffer, c.Queue, e)
		return b, err
	}

	r.downloaded = s.tier.Changed()
	b, _, err := s.tier.TryRead(r.buffer, c.Queue, e)
	if isStillToCome(err) {
		return nil, bucketlog.ErrDownloading
	}
	return b, err
}

// isStillToCome reports whether the error of a read from tiered storage means that the reader should wait. An outage is
// like a slow download to it, so that it holds up no other queue.
func isStillToCome(err error) bool {
	return errors.Is(err, bucketlog.ErrDownloading) || errors.Is(err, bucketlog.ErrUnavailable)
}

// awaitsDownload reports whether a Read at a cursor would return nothing, because its first batch is being downloaded.
func (s *Store) awaitsDownload(it *batches.Iterator, c Cursor) (bool, error) {
	if !c.SkipsDownloads || s.tier == nil {
		return false, nil
	}

	// Read passes over a first batch that compaction has left without a record for the cursor.
	ok, err := it.Seek(c.Queue, c.Offset)
	for ; ok && err == nil; ok, err = it.Next() {
		e := &it.Entry
		if s.batches.LogOf(e.Store).IsEvicted(e.Position) {
			b, _, err := s.tier.TryRead(nil, c.Queue, e)
			if err != nil || hasRecordFrom(b, e, c.Offset) {
				return isStillToCome(err), nil
			}
		} else if e.Count > 0 && (isComplete(e) || c.Offset <= e.Base) {
			break
		}
	}
	return false, err
}

// LocalStart returns the offset from which all records of a queue are on the disk (KIP-405).
func (s *Store) LocalStart(q queue.ID) (int64, error) {
	state, _, ok := s.queues.Get(q)
	if !ok {
		return -1, ErrNoQueue
	}

	start := state.LogStart
	for _, store := range []uint8{index.StoreMain, index.StoreCold} {
		for _, segment := range slices.Backward(s.batches.LogOf(store).EvictedSegments()) {
			usage, err := s.usage.Of(batches.Segment{Store: store, First: segment.First}, q)
			if err != nil {
				return -1, err
			}
			if usage.Bytes == 0 {
				continue
			}
			if start = max(start, usage.Last+1); store == index.StoreMain {
				break // earlier segments of the main log have lower offsets
			}
		}
	}
	return start, nil
}

// LastUploaded returns the last offset of a queue that tiered storage has, -1 if there is none (KIP-1005).
func (s *Store) LastUploaded(q queue.ID) (int64, error) {
	state, _, ok := s.queues.Get(q)
	if !ok {
		return -1, ErrNoQueue
	}
	if s.tier == nil {
		return -1, nil
	}
	it := s.batches.Iterator()
	defer it.CloseQuietly()

	last := int64(-1)
	for low, high := state.LogStart, state.HighWatermark; low < high; {
		middle := low + (high-low)/2
		ok, err := it.Seek(q, middle)
		if err != nil {
			return -1, err
		}

		e := &it.Entry
		if ok && (e.Position < s.tier.UploadedEnd(e.Store) || s.batches.LogOf(e.Store).IsEvicted(e.Position)) {
			last, low = e.Last, e.Last+1
		} else {
			high = middle
		}
	}
	return last, nil
}
