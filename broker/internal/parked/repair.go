package parked

import (
	"bytes"
	"cmp"

	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// removeStaleKeys removes what a repair of the log has left incomplete. Later records replace an entry of which the index has
// never heard, so some keys of the one before it stay. Or an entry names an offset that the hidden queue would give again.
//
// An entry that is complete stays, even if the record that ended it was lost: its message may be published twice.
func (c *Coordinator) removeStaleKeys() error {
	bounds, _ := c.store.Bounds(queue.Parked) // without the queue, all offsets are beyond its end
	from, to := index.PrefixRange(index.PrefixParked)
	for {
		var r record
		var lookupErr error
		err := c.scan(from, to, func(key []byte, e entry) bool {
			isWhole := e.state.isDecision() || e.offset < bounds.End
			if !isWhole && key[1] == keyByOffset {
				c.noteLost(e)
			}
			if isWhole {
				isWhole, lookupErr = c.hasAllKeys(e)
			}
			if !isWhole {
				r.staleKeys = append(r.staleKeys, bytes.Clone(key))
			}
			return lookupErr == nil && int64(len(r.staleKeys)) < min(maxPageEntries, c.cfg.MaxAppendBytes/maxEntrySize)
		})
		if err := cmp.Or(err, lookupErr); err != nil || r.isEmpty() {
			return err
		}

		if err := c.drop(&r); err != nil {
			return err
		}
		from = r.staleKeys[len(r.staleKeys)-1]
	}
}

func (c *Coordinator) hasAllKeys(e entry) (bool, error) {
	for _, key := range e.keys() {
		if other, _, err := c.get(key); err != nil || other != e {
			return false, err
		}
	}
	return true, nil
}
