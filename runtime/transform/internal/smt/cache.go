package smt

import (
	"strings"

	"github.com/penstockio/penstock/runtime/budget"
)

// maxCached limits the entries of a cache. There is mostly one for each table or topic of a task.
const maxCached = 4096

// Charged is embedded in the configuration of a class that has caches. [Define] fills it in.
type Charged struct{ Account *budget.Account }

func (c *Charged) setAccount(account *budget.Account) { c.Account = account }

// Cache remembers the results of a function. It answers fastest for the key that was used last. When it has too many
// entries, or they take too much memory, it is emptied. Keys and values that hold schemas or texts must implement [Sized].
type Cache[K comparable, V any] struct {
	compute func(K) (V, error)
	entries map[K]*entry[K, V]
	last    *entry[K, V]
	memory  *budget.Cache
}

type entry[K comparable, V any] struct {
	key   K
	value V
	err   error
}

// NewCache returns a cache for a function. Errors are remembered too, so that a match that runs into its time limit is
// not tried again for each record.
func NewCache[K comparable, V any](account *budget.Account, compute func(K) (V, error)) *Cache[K, V] {
	c := &Cache[K, V]{compute: compute, entries: map[K]*entry[K, V]{}}
	c.memory = account.NewCache(func() { c.entries, c.last = map[K]*entry[K, V]{}, nil })
	return c
}

// Get returns the result of the function for a key.
func (c *Cache[K, V]) Get(key K) (V, error) {
	if c.last == nil || c.last.key != key {
		c.last = c.find(key)
	}
	return c.last.value, c.last.err
}

func (c *Cache[K, V]) find(key K) *entry[K, V] {
	if e, ok := c.entries[key]; ok {
		return e
	}

	e := &entry[K, V]{key: key}
	if text, ok := any(&e.key).(*string); ok {
		*text = strings.Clone(*text) // the name of a topic may point into a fetch, whose memory must not be kept
	}
	e.value, e.err = c.compute(e.key)

	if len(c.entries) >= maxCached {
		c.memory.Empty()
	}
	c.memory.Grow(memorySize(e.key) + memorySize(e.value) + memorySize(e.err))
	c.entries[e.key] = e
	return e
}

// Sized is a key or a value of a cache whose size depends on records.
type Sized interface {
	// MemorySize returns about how many bytes of memory it keeps.
	MemorySize() int
}

func memorySize(v any) int {
	switch v := v.(type) {
	case Sized:
		return v.MemorySize()
	case string:
		return len(v)
	case []string:
		return len(strings.Join(v, ""))
	case error:
		return len(v.Error())
	}
	return 0
}

// maxKeptBuffer is the size up to which a buffer is used again. It is small, because each plan in a cache has buffers.
const maxKeptBuffer = 8 << 10

// Buffer is memory for a value that is only needed until the next record.
type Buffer struct{ kept []byte }

// Take returns the buffer, empty. It is not nil, which would stand for null.
func (b *Buffer) Take() []byte {
	if b.kept == nil {
		return []byte{}
	}
	return b.kept[:0]
}

// Keep returns data, and keeps its memory for the next Take.
func (b *Buffer) Keep(data []byte) []byte {
	if cap(data) > cap(b.kept) && cap(data) <= maxKeptBuffer {
		b.kept = data
	}
	return data
}
