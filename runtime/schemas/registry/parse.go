package registry

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/schemas/trial"
	"github.com/penstockio/penstock/runtime/waiting"
)

// parsing limits how many schemas are parsed at a time. A short one can take much memory, through the schemas that it uses.
// A user takes one of the places at most, see [trial.TakePlace].
var parsing = make(chan struct{}, 3)

// Types returns the types of schemas that can be registered.
func Types() []schemas.Type { return []schemas.Type{schemas.JSON, schemas.Protobuf, schemas.Avro} }

// parse parses a schema that is used within a context. One that is not stored yet has to pass a trial first.
func (r *Registry) parse(ctx context.Context, contextName string, s schemas.Schema) (schemas.Parsed, error) {
	if !slices.Contains(Types(), s.Type) {
		return nil, schemas.Errorf(schemas.InvalidSchema,
			"Invalid schema type %s: it must be one of %v", s.Type, Types())
	}

	if len(s.Text) > schemas.MaxTextSize {
		return nil, schemas.Errorf(schemas.SchemaTooLarge, "The schema is longer than %d MB", schemas.MaxTextSize>>20)
	}

	hash := hashOf(s)
	if parsed := r.parsed.get(contextName, hash); parsed != nil {
		return parsed, nil
	}

	defer waiting.Begin(ctx, "the schema registry to parse a schema")()
	release, err := trial.TakePlace(ctx)
	if err != nil {
		return nil, err
	}
	defer release()

	select {
	case parsing <- struct{}{}:
		defer func() { <-parsing }()
	case <-ctx.Done():
		return nil, schemas.Errorf(schemas.StoreTimedOut,
			"The schema registry is busy parsing other schemas; try again later: %v", ctx.Err())
	}
	if parsed := r.parsed.get(contextName, hash); parsed != nil { // another call has parsed it meanwhile
		return parsed, nil
	}

	dependencies, err := r.view.dependencies(contextName, s)
	if err != nil {
		return nil, err
	}
	if !r.view.isStored(contextName, hash) {
		if err := trial.Run(ctx, s, dependencies); err != nil {
			return nil, err
		}
	}
	parsed, err := trial.Parse(s.Type, s.Text, dependencies)
	if err != nil {
		return nil, schemas.Errorf(schemas.InvalidSchema, "Invalid schema of type %s: %.5000v", s.Type, err)
	}

	size := len(s.Text)
	for _, d := range dependencies { // each parsed schema has its own copy of them
		size += len(d.Text)
	}
	r.parsed.put(contextName, hash, parsed, size)
	return parsed, nil
}

// isStored reports whether a context has a schema.
func (v *view) isStored(context string, hash schemaHash) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.contexts[context] != nil && len(v.contexts[context].byHash[hash]) > 0
}

// dependencies returns the schemas that a schema uses, see [schemas.Dependencies].
func (v *view) dependencies(context string, s schemas.Schema) ([]schemas.Dependency, error) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return schemas.Dependencies(s, func(reference schemas.Reference) (schemas.Schema, error) {
		used := v.referenced(context, reference)
		if used == nil {
			return schemas.Schema{}, noReferenceError(reference)
		}
		return used.schema.Schema, nil
	})
}

func noReferenceError(r schemas.Reference) error {
	return schemas.Errorf(schemas.InvalidSchema,
		"No schema reference found for subject \"%s\" and version %d", r.Subject, r.Version)
}

// referenced returns the version to which a reference leads, or nil if there is none. The version may be deleted: a
// schema that uses it still needs it. The caller holds the lock.
func (v *view) referenced(context string, r schemas.Reference) *version {
	versions := v.versionsLocked(referencedKey(context, r).subject)
	if r.Version == schemas.Latest {
		return latestLive(versions)
	}

	i, ok := slices.BinarySearchFunc(versions, r.Version, compareNumber)
	if !ok {
		return nil
	}
	return versions[i]
}

// parsedCache keeps parsed schemas. When their texts are too long altogether, it is emptied.
type parsedCache struct {
	mu      sync.Mutex
	entries map[string]schemas.Parsed
	size    int // of the texts and the keys
}

func (c *parsedCache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries = nil
}

// maxParsedSize bounds the texts of schemas that are kept parsed. A parsed schema takes many times as much.
const maxParsedSize = 4 << 20

// cacheKey includes the context, because references lead to other schemas in each.
func cacheKey(context string, hash schemaHash) string { return fmt.Sprintf("%s %x", context, hash) }

func (c *parsedCache) get(context string, hash schemaHash) schemas.Parsed {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.entries[cacheKey(context, hash)]
}

func (c *parsedCache) put(context string, hash schemaHash, parsed schemas.Parsed, size int) {
	c.mu.Lock()
	defer c.mu.Unlock()

	const entrySize = 200 // so that many tiny schemas count too
	size += len(context) + entrySize
	if c.size+size > maxParsedSize || c.entries == nil {
		c.entries = map[string]schemas.Parsed{}
		c.size = 0
	}
	c.entries[cacheKey(context, hash)] = parsed
	c.size += size
}
