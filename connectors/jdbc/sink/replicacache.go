package sink

import (
	"sync"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// replicaCache has what a target knows about its tables. It is safe for concurrent use. Each of its values belongs to one
// table, and so to one call at a time.
type replicaCache struct {
	mu      sync.Mutex
	layouts map[sqldb.TableName]*replicaLayouts
	keyed   map[sqldb.TableName]bool // see ensureKey

	// spellings has the names under which states are stored, where they differ in case from those that were inspected.
	spellings map[replica.Name]string
}

func newReplicaCache() *replicaCache {
	return &replicaCache{
		layouts:   map[sqldb.TableName]*replicaLayouts{},
		keyed:     map[sqldb.TableName]bool{},
		spellings: map[replica.Name]string{},
	}
}

func (c *replicaCache) layoutsOf(name sqldb.TableName) *replicaLayouts {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.layouts[name]
}

func (c *replicaCache) setLayouts(name sqldb.TableName, l *replicaLayouts) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.layouts[name] = l
}

func (c *replicaCache) forgetLayouts() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.layouts)
}

func (c *replicaCache) hasKey(name sqldb.TableName) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.keyed[name]
}

func (c *replicaCache) noteKey(name sqldb.TableName) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.keyed[name] = true
}

func (c *replicaCache) forgetKey(name sqldb.TableName) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.keyed, name)
}

func (c *replicaCache) forgetKeys() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.keyed)
}

// spelling returns the name under which the state of a table is stored, or "" if that is the table's own.
func (c *replicaCache) spelling(name replica.Name) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.spellings[name]
}

func (c *replicaCache) setSpelling(name replica.Name, spelling string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.spellings[name] = spelling; spelling == "" {
		delete(c.spellings, name)
	}
}
