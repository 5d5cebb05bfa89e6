package connectapi

import (
	"fmt"
	"slices"
	"sync/atomic"
)

// Catalog assigns ids to the routes and schemas that rows use, so that a row refers to them by number. The side that
// sends batches has a catalog, and announces what is new before it sends a batch. The side that receives them has
// a [Directory]. Connectors need neither.
//
// A catalog is not safe for concurrent use.
type Catalog struct {
	routes      map[routeKey][]catalogRoute // usually one for each key; others differ in Raw or TopicConfig
	schemas     map[uint64][]catalogSchema  // by fingerprint
	lastRouteID uint32                      // ids count from 1
	schemasByID []*Schema                   // begins with nil, for the id 0
	memorySize  int                         // see MemorySize

	newRoutes  []AnnouncedRoute // not announced yet
	newSchemas []AnnouncedSchema

	// Caches by pointer, which are faster than comparing contents:
	routeCache  map[*Route]uint32
	schemaCache map[*Schema]uint32
	recentRoute *Route // often the next row has the same route
	recentID    uint32
	cachedSize  int // of the schemas that only the caches keep
}

// routeKey contains the parts of a route that can be compared quickly.
type routeKey struct {
	topic, readFrom, history string
	partition                int32
	keySchema, valueSchema   uint64 // fingerprints
}

type catalogRoute struct {
	route *Route
	id    uint32
}

type catalogSchema struct {
	schema *Schema
	id     uint32
}

// maxCachedPointers bounds the caches, for sources that make a new route or schema for every record.
const maxCachedPointers = 1 << 14

// AnnouncedSchema is a schema with its id in a stream.
type AnnouncedSchema struct {
	ID     uint32
	Schema *Schema
}

// AnnouncedRoute is a route with its id in a stream, and the ids of its schemas.
type AnnouncedRoute struct {
	ID    uint32
	Route *Route
	Key   uint32 // 0: no schema
	Value uint32 // 0: no schema
}

// NewCatalog returns an empty catalog.
func NewCatalog() *Catalog {
	return &Catalog{
		routes:      map[routeKey][]catalogRoute{},
		schemas:     map[uint64][]catalogSchema{},
		schemasByID: []*Schema{nil},
		routeCache:  map[*Route]uint32{},
		schemaCache: map[*Schema]uint32{},
	}
}

// Route returns the id of a route. If the route is new, it will be announced, together with its schemas.
func (c *Catalog) Route(r *Route) uint32 {
	if r == c.recentRoute {
		return c.recentID
	}
	id, isCached := c.routeCache[r]
	if !isCached {
		id = c.findOrAddRoute(r)
		if len(c.routeCache) >= maxCachedPointers {
			clear(c.routeCache)
		}
		c.routeCache[r] = id
	}
	c.recentRoute, c.recentID = r, id
	return id
}

// findOrAddRoute returns the id of an equal route, or adds a new one.
func (c *Catalog) findOrAddRoute(r *Route) uint32 {
	keyID, valueID := c.Schema(r.Key), c.Schema(r.Value)
	key := routeKey{
		topic:       r.Topic,
		readFrom:    r.ReadFrom,
		history:     r.History,
		partition:   r.Partition,
		keySchema:   r.Key.Fingerprint(),
		valueSchema: r.Value.Fingerprint(),
	}
	for _, known := range c.routes[key] {
		if known.route.Equal(r) {
			return known.id
		}
	}

	c.lastRouteID++
	own := *r
	own.Key, own.Value = c.schemasByID[keyID], c.schemasByID[valueID] // so that equal schemas are kept once
	c.memorySize += 300 + len(r.Topic) + len(r.ReadFrom)
	c.routes[key] = append(c.routes[key], catalogRoute{&own, c.lastRouteID})
	c.newRoutes = append(c.newRoutes, AnnouncedRoute{ID: c.lastRouteID, Route: &own, Key: keyID, Value: valueID})
	return c.lastRouteID
}

// Schema returns the id of a schema, or 0 for nil. If the schema is new, it will be announced.
func (c *Catalog) Schema(s *Schema) uint32 {
	if s == nil {
		return 0
	}

	id, isCached := c.schemaCache[s]
	if !isCached {
		id = c.findOrAddSchema(s)
		if len(c.schemaCache) >= maxCachedPointers || c.cachedSize > MaxCacheMemory {
			clear(c.schemaCache)
			clear(c.routeCache)
			c.cachedSize = 0
		}
		if s != c.schemasByID[id] { // otherwise it is kept anyway
			c.cachedSize += s.memorySize
		}
		c.schemaCache[s] = id
	}
	return id
}

// findOrAddSchema returns the id of an equal schema, or adds a new one.
func (c *Catalog) findOrAddSchema(s *Schema) uint32 {
	for _, known := range c.schemas[s.fingerprint] {
		if known.schema.Equal(s) {
			return known.id
		}
	}

	id := uint32(len(c.schemasByID))
	c.schemasByID = append(c.schemasByID, s)
	c.memorySize += s.memorySize
	c.schemas[s.fingerprint] = append(c.schemas[s.fingerprint], catalogSchema{s, id})
	c.newSchemas = append(c.newSchemas, AnnouncedSchema{ID: id, Schema: s})
	return id
}

// MemorySize returns about how many bytes all routes and schemas take that have an id. Both sides of a stream keep them until
// it ends.
func (c *Catalog) MemorySize() int { return c.memorySize }

// CachedSize returns about how many bytes the schemas take that the catalog keeps besides those, as equal copies.
func (c *Catalog) CachedSize() int { return c.cachedSize }

// Announce returns the schemas and routes that are new since the last call. The schemas have to be sent first.
func (c *Catalog) Announce() ([]AnnouncedSchema, []AnnouncedRoute) {
	schemas, routes := c.newSchemas, c.newRoutes
	c.newSchemas, c.newRoutes = nil, nil
	return schemas, routes
}

// Directory contains the routes and schemas that the other side of a stream has announced. One goroutine may
// add while others look something up.
type Directory struct {
	routes  idTable[*Route]
	schemas idTable[*Schema]
}

// NewDirectory returns an empty directory.
func NewDirectory() *Directory {
	return &Directory{}
}

// AddSchema adds an announced schema.
func (d *Directory) AddSchema(id uint32, s *Schema) error {
	return d.schemas.set(id, s)
}

// AddRoute adds an announced route.
func (d *Directory) AddRoute(id uint32, r *Route) error {
	return d.routes.set(id, r)
}

// Route returns the route with the id, or nil if it was not announced.
func (d *Directory) Route(id uint32) *Route {
	return d.routes.get(id)
}

// Schema returns the schema with the id. ok is false if it was not announced. The id 0 stands for no schema,
// and always exists.
func (d *Directory) Schema(id uint32) (s *Schema, ok bool) {
	if id == 0 {
		return nil, true
	}
	s = d.schemas.get(id)
	return s, s != nil
}

// maxID is the highest id of a route or schema. It bounds the memory of an idTable.
const maxID = 1 << 22

// idTable is a slice that can grow while other goroutines read it.
type idTable[T comparable] struct {
	values atomic.Pointer[[]T] // the index is the id
}

func (t *idTable[T]) get(id uint32) (value T) {
	if values := t.values.Load(); values != nil && int(id) < len(*values) {
		value = (*values)[id]
	}
	return value
}

func (t *idTable[T]) set(id uint32, value T) error {
	if id == 0 || id > maxID {
		return fmt.Errorf("%d is not a valid id: ids go from 1 to %d", id, maxID)
	}
	var values []T
	if current := t.values.Load(); current != nil {
		values = *current
	}

	if int(id) < len(values) {
		values = slices.Clone(values) // others may be reading this element
		values[id] = value
	} else {
		var missing T
		for len(values) < int(id) {
			values = append(values, missing)
		}
		values = append(values, value) // after the end of the slice that others have loaded
	}
	t.values.Store(&values)
	return nil
}
