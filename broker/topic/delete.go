package topic

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
)

// Delete deletes topics with their queues. If a topic can't be deleted, the others still are. The errors are in the
// order of ids, nil for topics that were deleted.
func (r *Registry) Delete(ctx context.Context, ids []ID) []error {
	errs := make([]error, len(ids))
	if err := r.lockChanges(ctx); err != nil {
		for i := range errs {
			errs[i] = err
		}
		return errs
	}
	defer r.changeLock.Unlock()

	topics := make([]*Topic, len(ids))
	requested := make(map[ID]bool, len(ids))
	appends := topicAppends{store: r.store}
	for i, id := range ids {
		t := r.GetByID(id)
		if t == nil || requested[id] {
			errs[i] = fmt.Errorf("deleting topic %s: %w", id, kerr.UnknownTopicID)
			continue
		}
		topics[i], requested[id] = t, true
		appends.add(i, t.deletion())
	}

	var remainingQueues []queue.ID // of topics that are too large to be deleted in one append
	appends.wait(func(i int, err error) {
		if err != nil {
			errs[i] = fmt.Errorf("deleting topic %q: %w", topics[i].Name, err)
			return
		}
		r.unpublish(topics[i])
		if !topics[i].isDeletedInOneAppend() {
			remainingQueues = append(remainingQueues, topics[i].queues()...)
		}
	})
	r.dropQueues(remainingQueues)

	if r.onDelete != nil {
		for i, t := range topics {
			if t != nil && errs[i] == nil {
				r.onDelete(t)
			}
		}
	}
	return errs
}

// deletion returns the entries that delete a topic. They also drop its queues, unless these are too many for one
// append. Then Delete drops them afterwards. If the broker crashes before that, Start does it.
func (t *Topic) deletion() []store.Entry {
	deleted := t.Record
	deleted.IsDeleted = true
	entry := recordEntry(&deleted)
	entry.FreesSpace = true

	entries := []store.Entry{entry}
	if t.isDeletedInOneAppend() {
		entries = store.AppendDropEntries(entries, t.queues()...)
	}
	return entries
}

// isDeletedInOneAppend reports whether the append that deletes the topic also drops all its queues.
func (r *Record) isDeletedInOneAppend() bool { return r.AllPartitions() < maxEntriesPerAppend }
