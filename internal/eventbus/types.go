package eventbus

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/penstockio/penstock/internal/eventbus/cloudevent"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/schemas/registry"
)

// typeCacheTime is how long a new version of a schema may take to apply.
const typeCacheTime = time.Second

// typeCache has the schemas of a bus's event types.
type typeCache struct {
	mu     sync.Mutex
	byType map[string]*eventType // never changed
	readAt time.Time
}

type eventType struct {
	id     int
	schema *boundedSchema
	err    error // why the schema can't be used
}

// latestSchemas returns the latest JSON Schema of each type of events.
func (s *Service) latestSchemas(ctx context.Context, bus string) (map[string]schemas.Version, error) {
	prefix := api.EventTypeSubject(bus, "")
	versions, err := s.cfg.Schemas.Versions(ctx, registry.Filter{Prefix: prefix},
		func(v schemas.Version) bool { return v.Type == schemas.JSON })

	latest := map[string]schemas.Version{}
	for _, v := range versions {
		if name := strings.TrimPrefix(v.Subject, prefix); v.Version > latest[name].Version {
			latest[name] = v
		}
	}
	return latest, err
}

// Types returns the types of events that have a schema, sorted.
func (s *Service) Types(ctx context.Context, bus string) ([]api.EventType, error) {
	if _, _, err := s.find(ctx, bus); err != nil {
		return nil, err
	}
	latest, err := s.latestSchemas(ctx, bus)

	types := []api.EventType{}
	for _, name := range slices.Sorted(maps.Keys(latest)) {
		v := latest[name]
		types = append(types, api.EventType{Type: name, Subject: v.Subject, Version: v.Version, Schema: v.Text})
	}
	return types, err
}

func (s *Service) typesOf(ctx context.Context, b *bus) (map[string]*eventType, error) {
	c := &b.types
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.readAt) < typeCacheTime {
		return c.byType, nil
	}

	latest, err := s.latestSchemas(ctx, b.name)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}

	byType := map[string]*eventType{}
	for name, v := range latest {
		t := c.byType[name]
		if t == nil || t.id != v.ID || t.err != nil {
			t = &eventType{id: v.ID}
			t.schema, t.err = s.parseSchema(ctx, v.Schema)
		}
		byType[name] = t
	}
	c.byType, c.readAt = byType, time.Now()
	return byType, nil
}

func (s *Service) parseSchema(ctx context.Context, schema schemas.Schema) (*boundedSchema, error) {
	dependencies, err := schemas.Dependencies(schema, func(ref schemas.Reference) (schemas.Schema, error) {
		v, err := s.cfg.Schemas.ByVersion(ctx, ref.Subject, ref.Version)
		return v.Schema, err
	})
	if err != nil {
		return nil, err
	}
	return newBoundedSchema(schema.Text, dependencies)
}

// checkTypes sets the error of each event whose data does not fit the schema of its type.
func (s *Service) checkTypes(ctx context.Context, b *bus, mode string, events []cloudevent.Parsed) error {
	if mode == "" || mode == "off" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()

	types, err := s.typesOf(ctx, b)
	if err != nil {
		return err
	}

	for i, e := range events {
		switch name := e.Get("type"); {
		case ctx.Err() != nil:
			return fmt.Errorf("%w: validating the batch takes too long", ErrUnavailable)
		case e.Err != nil:
		case types[name] != nil:
			events[i].Err = types[name].check(e.Event)
		case mode == "require":
			events[i].Err = fmt.Errorf("%w: the registry has no JSON Schema under the subject %.300s",
				ErrSchema, api.EventTypeSubject(b.name, name))
		}
	}
	return nil
}

func (t *eventType) check(e cloudevent.Event) error {
	if t.err != nil {
		return fmt.Errorf("%w: the schema of its type can't be used: %w", ErrUnavailable, t.err)
	}
	if !e.HasJSON() {
		return fmt.Errorf("%w: its data must be JSON", ErrSchema)
	}

	if err := t.schema.validate(e.Data); err != nil {
		return fmt.Errorf("%w: data %w", ErrSchema, err)
	}
	return nil
}
