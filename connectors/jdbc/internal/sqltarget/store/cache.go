package store

import (
	"sync"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/catalog"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// Cache holds what a target knows about its tables. It is safe for concurrent use. Each of its values belongs to one
// table, and so to one call at a time.
type Cache struct {
	Layouts lockedMap[sqldb.TableName, *Layouts]
	Loaders lockedMap[sqldb.TableName, *batches.DataLoader]
	HasKey  lockedMap[sqldb.TableName, bool] // true if the table is known to have its primary key

	// spellings has the names under which states are stored, where they differ in case from those that were inspected.
	spellings lockedMap[replica.Name, string]
}

// Layouts are the layouts of the batches of one table.
type Layouts struct {
	Of       *replica.Table
	Table    *catalog.Table
	BySchema map[*connectapi.Schema]*batches.Layout

	HasUniqueIndex bool
}

// lockedMap is a map that is safe for concurrent use. A missing key has the zero value, which takes no memory.
type lockedMap[K, V comparable] struct {
	mu     sync.Mutex
	values map[K]V
}

func (m *lockedMap[K, V]) Get(key K) V {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.values[key]
}

func (m *lockedMap[K, V]) Set(key K, value V) {
	m.mu.Lock()
	defer m.mu.Unlock()

	var zero V
	switch {
	case value == zero:
		delete(m.values, key)
	case m.values == nil:
		m.values = map[K]V{key: value}
	default:
		m.values[key] = value
	}
}

func (m *lockedMap[K, V]) Clear() {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.values)
}
