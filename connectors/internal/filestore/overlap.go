package filestore

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
)

// MaxOverlap is the number of calls that [ForEach] makes at once. The transport of a bucket bounds the requests of all callers.
const MaxOverlap = 16

// ForEach calls request for all items, so that their round trips overlap. After an error it begins no further call, and returns
// that error when the calls in flight have ended.
func ForEach[T any](items []T, request func(T) error) error {
	if len(items) == 1 {
		return request(items[0])
	}

	var group errgroup.Group
	var hasFailed atomic.Bool
	group.SetLimit(MaxOverlap)
	for _, item := range items {
		group.Go(func() (err error) {
			if hasFailed.Load() {
				return nil
			}
			if err = request(item); err != nil {
				hasFailed.Store(true)
			}
			return err
		})
	}
	return group.Wait()
}

// RemoveEach removes some files in any order.
func RemoveEach(ctx context.Context, s Store, paths []string) error {
	return ForEach(paths, func(path string) error { return s.Remove(ctx, path) })
}
