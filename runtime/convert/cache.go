package convert

import connectapi "github.com/penstockio/penstock/connect-api"

// lastUsed is a cache of a limited size that answers fastest for the key that was used last: mostly that is the right
// one. When it has too many entries, or they take too much memory, it is emptied.
type lastUsed[K comparable, V any] struct {
	limit   int
	entries map[K]V
	size    int // of the entries, in bytes

	hasLast   bool
	lastKey   K
	lastValue V
}

func newLastUsed[K comparable, V any](limit int) lastUsed[K, V] {
	return lastUsed[K, V]{limit: max(limit, 1), entries: map[K]V{}}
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
	if len(c.entries) >= c.limit || c.size > connectapi.MaxCacheMemory {
		c.empty()
	}
	c.size += size
	c.entries[key] = value
	c.hasLast, c.lastKey, c.lastValue = true, key, value
}

// grow counts memory that an entry has taken after it was added.
func (c *lastUsed[K, V]) grow(size int) {
	if c.size > connectapi.MaxCacheMemory {
		c.empty()
		return
	}
	c.size += size
}

func (c *lastUsed[K, V]) empty() { *c = newLastUsed[K, V](c.limit) }
