package convert

import "github.com/penstockio/penstock/runtime/budget"

// lastUsed is a cache of a limited size that answers fastest for the key that was used last: mostly that is the right
// one. When it has too many entries, or they take too much memory, it is emptied.
type lastUsed[K comparable, V any] struct {
	limit   int
	entries map[K]V
	memory  *budget.Cache
	onEmpty func() // drops what else refers to the entries; may be nil

	hasLast   bool
	lastKey   K
	lastValue V
}

func newLastUsed[K comparable, V any](limit int, account *budget.Account) *lastUsed[K, V] {
	c := &lastUsed[K, V]{limit: max(limit, 1), entries: map[K]V{}}
	c.memory = account.NewCache(c.empty)
	return c
}

func (c *lastUsed[K, V]) get(key K) (V, bool) {
	if c.hasLast && c.lastKey == key {
		return c.lastValue, true
	}
	value, ok := c.entries[key]
	if ok {
		c.hasLast, c.lastKey, c.lastValue = true, key, value
	}
	return value, ok
}

// put adds an entry that keeps about size bytes of memory.
func (c *lastUsed[K, V]) put(key K, value V, size int) {
	if len(c.entries) >= c.limit {
		c.memory.Empty()
	}
	c.memory.Grow(size)
	c.entries[key] = value
	c.hasLast, c.lastKey, c.lastValue = true, key, value
}

// grow counts memory that an entry has taken after it was added.
func (c *lastUsed[K, V]) grow(size int) { c.memory.Grow(size) }

func (c *lastUsed[K, V]) empty() {
	*c = lastUsed[K, V]{limit: c.limit, entries: map[K]V{}, memory: c.memory, onEmpty: c.onEmpty}
	if c.onEmpty != nil {
		c.onEmpty()
	}
}
