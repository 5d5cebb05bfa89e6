package logtables

import (
	"math"
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// cache keeps the values that were used last, within a bound in bytes. A value that exceeds the bound alone is kept until
// another one is added. It is safe for concurrent use.
type cache[V any] struct {
	maxBytes int64

	mu     sync.Mutex
	values *simplelru.LRU[string, sized[V]]
	bytes  int64
}

type sized[V any] struct {
	value V
	bytes int64
}

func newCache[V any](maxBytes int64) *cache[V] {
	c := &cache[V]{maxBytes: maxBytes}
	c.values, _ = simplelru.NewLRU(math.MaxInt, func(_ string, v sized[V]) { c.bytes -= v.bytes }) // fails only for a size below 1
	return c
}

func (c *cache[V]) add(key string, value V, bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.values.Remove(key)
	c.values.Add(key, sized[V]{value, bytes})
	for c.bytes += bytes; c.bytes > c.maxBytes && c.values.Len() > 1; {
		c.values.RemoveOldest()
	}
}

func (c *cache[V]) get(key string) (_ V, isCached bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	v, isCached := c.values.Get(key)
	return v.value, isCached
}

// peek is like get, but does not count as a use.
func (c *cache[V]) peek(key string) (_ V, isCached bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	v, isCached := c.values.Peek(key)
	return v.value, isCached
}

func (c *cache[V]) remove(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.values.Remove(key)
}
