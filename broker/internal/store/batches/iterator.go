package batches

import (
	"errors"
	"iter"

	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// Iterator walks the index entries of queues' batches in the order of offsets. One Iterator can serve several queues,
// one after the other. Close it soon: it keeps deleted files of the index on disk.
type Iterator struct {
	Entry index.Entry // where the iterator is, after Seek or Next returned true

	db       *index.DB
	it       *index.Iterator
	key      []byte
	from, to []byte // the bounds of the queue's keys
}

// Iterator returns an iterator that is not positioned. It costs nothing before its first Seek.
func (r *Reader) Iterator() Iterator { return Iterator{db: r.Index} }

// Seek goes to the batch that holds an offset, or to the queue's next one. It reports whether there is one.
func (i *Iterator) Seek(q queue.ID, offset int64) (bool, error) {
	if i.it == nil {
		it, err := i.db.Iter(index.PrefixRange(index.PrefixBatch))
		if err != nil {
			return false, err
		}
		i.it = it
	}

	// Without bounds, Pebble would go on through the deleted entries of all following queues.
	i.from = index.AppendBatchKey(i.from[:0], uint32(q), 0)
	i.to = index.AppendBatchKey(i.to[:0], uint32(q), -1) // as a key, that is above all offsets
	i.it.SetBounds(i.from, i.to)

	i.key = index.AppendBatchKey(i.key[:0], uint32(q), offset)
	return i.load(i.it.SeekGE(i.key))
}

// Next goes to the queue's next batch. It reports whether there is one.
func (i *Iterator) Next() (bool, error) { return i.load(i.it.Next()) }

// Fork returns an iterator over other keys of the index, as they were at the first Seek, which must have been called.
func (i *Iterator) Fork(from, to []byte) (*index.Iterator, error) { return i.it.Fork(from, to) }

func (i *Iterator) load(found bool) (bool, error) {
	if !found {
		return false, i.it.Error()
	}

	_, last := index.BatchLast(i.it.Key())
	value, err := i.it.ValueAndErr()
	if err != nil {
		return false, err
	}
	i.Entry, err = index.DecodeEntry(last, value)
	return err == nil, err
}

// CloseQuietly closes the iterator where its error does not matter: after another error, or because Seek and Next have
// returned it.
func (i *Iterator) CloseQuietly() { _ = i.Close() }

// Close closes the iterator. It can be used again after another Seek.
func (i *Iterator) Close() error {
	if i.it == nil {
		return nil
	}
	it := i.it
	i.it = nil
	return errors.Join(it.Error(), it.Close())
}

// entriesAtOnce is the number of entries that Entries reads ahead.
const entriesAtOnce = 256

// Entries returns the entries of the batches that hold offsets from first to last. An entry is valid until the next one
// is asked for. While the caller works on an entry, no iterator of the index is open, so this may take long.
func (r *Reader) Entries(q queue.ID, first, last int64) iter.Seq2[*index.Entry, error] {
	return func(yield func(*index.Entry, error) bool) {
		entries := make([]index.Entry, 0, entriesAtOnce)
		for next := first; ; {
			var err error
			if entries, err = r.readEntries(entries[:0], q, next, last); err != nil {
				yield(nil, err)
				return
			}

			for i := range entries {
				if !yield(&entries[i], nil) {
					return
				}
				next = entries[i].Last + 1
			}
			if len(entries) < cap(entries) {
				return
			}
		}
	}
}

// readEntries fills a slice up to its capacity.
func (r *Reader) readEntries(entries []index.Entry, q queue.ID, first, last int64) ([]index.Entry, error) {
	it := r.Iterator()
	ok, err := it.Seek(q, first)
	for ; ok && err == nil && it.Entry.Base <= last && len(entries) < cap(entries); ok, err = it.Next() {
		entries = append(entries, it.Entry)
	}
	return entries, errors.Join(err, it.Close())
}
