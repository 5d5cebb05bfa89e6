package topic

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/penstockio/penstock/broker/store"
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
		note, err := r.restore(rec, t)
		if err != nil {
			return notes, fmt.Errorf("restoring topic %q: %w", name, err)
		}
		notes = append(notes, note)
	}

	for _, t := range r.All() {
		if known[t.Name] == nil {
			notes = append(notes, fmt.Sprintf("the deletion of topic %s is lost: delete it again", t.Name))
		}
	}
	return notes, nil
}

// restore writes the record of a topic again. current is the topic of that name, or nil.
func (r *Registry) restore(rec *Record, current *Topic) (note string, err error) {
	var entries []store.Entry
	if current != nil && current.ID != rec.ID { // its deletion is lost as well
		deleted := current.Record
		deleted.IsDeleted = true
		entries = append(entries, recordEntry(&deleted))
	}

	restored := &Topic{Record: *rec, Config: r.defaults.resolve(rec.Settings)}
	missing := slices.DeleteFunc(rec.queues(), r.hasQueue)
	entries = store.AppendOpenEntries(entries, restored.Config.policy(), missing...)
	for part := range slices.Chunk(append(entries, recordEntry(rec)), maxEntriesPerAppend) {
		if err := r.appendAndWait(part); err != nil {
			return "", err
		}
	}
	r.publish(restored)

	note = fmt.Sprintf("topic %s had lost a change, which was restored from the old index", rec.Name)
	if len(missing) > 0 {
		note += fmt.Sprintf(". The records of %d of its partitions are lost", len(missing))
	}
	return note, nil
}
