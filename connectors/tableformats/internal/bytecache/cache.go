// Package bytecache keeps the values that were used last, within a bound in bytes.
package bytecache

import (
	"math"
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// Cache has values by their keys. A value that exceeds the bound alone is kept until another one is added, since a table that had to
// be read for each commit would take that memory anyway. It is safe for concurrent use.
type Cache[V any] struct {
	maxBytes int64

	mu     sync.Mutex
	values *simplelru.LRU[string, sized[V]]
	bytes  int64
}

type sized[V any] struct {
	value V
	bytes int64
}

// New returns an empty cache.
func New[V any](maxBytes int64) *Cache[V] {
	c := &Cache[V]{maxBytes: maxBytes}
	c.values, _ = simplelru.NewLRU(math.MaxInt, func(_ string, v sized[V]) { c.bytes -= v.bytes }) // fails only for a size below 1
	return c
}

// Add adds or replaces a value of some size.
func (c *Cache[V]) Add(key string, value V, bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.values.Remove(key)
	c.values.Add(key, sized[V]{value, bytes})
	for c.bytes += bytes; c.bytes > c.maxBytes && c.values.Len() > 1; {
		c.values.RemoveOldest()
	}
}

// Get returns a value, or the zero value.
func (c *Cache[V]) Get(key string) (_ V, isCached bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	v, isCached := c.values.Get(key)
	return v.value, isCached
}

// Peek is like Get, but does not count as a use.
func (c *Cache[V]) Peek(key string) (_ V, isCached bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	v, isCached := c.values.Peek(key)
	return v.value, isCached
}

// Remove removes a value, if the cache has it.
func (c *Cache[V]) Remove(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.values.Remove(key)
}
