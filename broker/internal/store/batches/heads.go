package batches

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// EachHead calls f with the head of each queue. The head in the index may not count the queue's newest entries, so they
// are added to it. f also gets those entries. It must keep neither them nor the head.
func (r *Reader) EachHead(f func(q queue.ID, head *index.Head, added []index.Entry) error) (err error) {
	heads, err := r.Index.Iter(index.PrefixRange(index.PrefixHead))
	if err != nil {
		return err
	}
	entries, err := heads.Fork(index.PrefixRange(index.PrefixBatch))
	if err != nil {
		return errors.Join(err, heads.Close())
	}
	defer func() { err = errors.Join(err, heads.Close(), entries.Close()) }()

	completer := headCompleter{entries: entries}
	entries.First()
	var head index.Head
	for ok := heads.First(); ok; ok = heads.Next() {
		q := queue.ID(index.KeyQueue(heads.Key()))
		if head, err = index.DecodeHead(heads.Value()); err == nil {
			err = completer.complete(q, &head)
		}
		if err == nil {
			err = f(q, &head, completer.added)
		}
		if err != nil {
			return fmt.Errorf("reading the head of queue %d: %w", q, err)
		}
	}
	return nil
}

// headCompleter adds entries to the heads of queues, in the order of their ids. Its iterator only moves forward, which is
// faster than a search for each queue.
type headCompleter struct {
	entries *index.Iterator
	added   []index.Entry // to the last head
	key     []byte
}

// complete adds the entries after a head's end to it.
func (c *headCompleter) complete(q queue.ID, head *index.Head) error {
	it := c.entries
	c.added = c.added[:0]
	c.key = index.AppendBatchKey(c.key[:0], uint32(q), head.Next)
	c.skipToKey()

	for ; it.Valid(); it.Next() {
		id, last := index.BatchLast(it.Key())
		if queue.ID(id) != q {
			break
		}
		e, err := index.DecodeEntry(last, it.Value())
		if err != nil {
			return err
		}
		if e.Store != index.StoreMain {
			continue // it is counted: a copy lies after the end only if the main log has lost the original
		}

		head.Next = e.Last + 1
		head.Bytes += int64(e.Size)
		if e.MaxTime > head.MaxTime {
			head.MaxTime, head.MaxTimeOffset = e.MaxTime, e.Last
		}
		c.added = append(c.added, e)
	}
	return it.Error()
}

// skipToKey moves the iterator to the first entry that is not before c.key.
func (c *headCompleter) skipToKey() {
	const maxSteps = 4 // a few steps cost less than a seek

	it := c.entries
	for steps := 0; it.Valid() && bytes.Compare(it.Key(), c.key) < 0; steps++ {
		if steps < maxSteps {
			it.Next()
		} else {
			it.SeekGE(c.key)
		}
	}
}
