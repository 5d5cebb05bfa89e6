package budget

import connectapi "github.com/penstockio/penstock/connect-api"

// Cache counts the memory of one cache, and empties it when that is too much. All caches of a task are used by one
// goroutine. They are emptied together when they take more than the task's share of the budget.
type Cache struct {
	account  *Account
	empty    func()
	size     int
	isListed bool // in account.caches
}

// NewCache returns the counter for a cache that empty empties. That may happen whenever a cache of the task grows.
func (a *Account) NewCache(empty func()) *Cache { return &Cache{account: a, empty: empty} }

// Grow must be called before an entry is added that keeps about so many bytes.
func (c *Cache) Grow(bytes int) {
	const entryOverhead = 100

	a := c.account
	if a == nil {
		if c.size > connectapi.MaxCacheMemory {
			c.Empty()
		}
		c.size += bytes
		return
	}

	if a.isAboveShare(Caches, cachesPart) {
		a.emptyCaches()
	}
	if !c.isListed {
		a.caches, c.isListed = append(a.caches, c), true
	}
	c.size += bytes + entryOverhead
	a.Add(Caches, bytes+entryOverhead)
}

// Empty empties the cache.
func (c *Cache) Empty() {
	c.empty()
	c.account.Add(Caches, -c.size)
	c.size = 0
}

// emptyCaches also releases the caches that were parts of entries, and that nothing else refers to any more.
func (a *Account) emptyCaches() {
	for _, c := range a.caches {
		c.Empty()
		c.isListed = false
	}
	a.caches = nil
	a.budget.count(actionEmptied)
}
