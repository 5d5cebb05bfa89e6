package topic

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/penstockio/penstock/broker/internal/store"
)

// Restore undoes what topics have lost by a repair of the log. payloads are the metadata records that were known before the
// repair, the newest of each topic last. It returns a sentence for each topic that was not as they say.
func (r *Registry) Restore(ctx context.Context, payloads [][]byte) (notes []string, err error) {
	known := map[string]*Record{}
	for _, payload := range payloads {
		rec, err := decodeRecord(payload)
		if err != nil {
			return nil, err
		}
		if known[rec.Name] = rec; rec.IsDeleted {
			delete(known, rec.Name)
		}
	}

	if err := r.lockChanges(ctx); err != nil {
		return nil, err
	}
	defer r.changeLock.Unlock()

	for _, name := range slices.Sorted(maps.Keys(known)) {
		rec, t := known[name], r.Get(name)
		if t != nil && bytes.Equal(t.encode(), rec.encode()) {
			continue
		}
		if err := r.restore(rec, t); err != nil {
			return notes, fmt.Errorf("restoring topic %q: %w", name, err)
		}
		notes = append(notes, fmt.Sprintf("topic %s had lost a change, which was restored from the old index", name))
	}

	for _, t := range r.All() {
		if known[t.Name] == nil {
			notes = append(notes, fmt.Sprintf("the deletion of topic %s is lost: delete it again", t.Name))
		}
	}
	return notes, nil
}

// restore writes the record of a topic again. current is the topic of that name, or nil.
func (r *Registry) restore(rec *Record, current *Topic) error {
	var entries []store.Entry
	if current != nil && current.ID != rec.ID { // its deletion is lost as well
		deleted := current.Record
		deleted.IsDeleted = true
		entries = append(entries, recordEntry(&deleted))
	}

	if err := r.appendAndWait(append(entries, recordEntry(rec))); err != nil {
		return err
	}
	r.publish(&Topic{Record: *rec, Config: r.defaults.resolve(rec.Settings)})
	return nil
}

// OpenMissingQueues opens the empty queues whose first records a repair has taken out. The store opens the others itself.
func (r *Registry) OpenMissingQueues() error {
	for _, t := range r.All() {
		missing := slices.DeleteFunc(t.queues(), r.hasQueue)
		for part := range slices.Chunk(store.AppendOpenEntries(nil, t.Config.policy(), missing...), maxEntriesPerAppend) {
			if err := r.appendAndWait(part); err != nil {
				return fmt.Errorf("opening the queues of topic %q: %w", t.Name, err)
			}
		}
	}
	return nil
}
