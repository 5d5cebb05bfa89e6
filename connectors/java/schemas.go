package java

import (
	"cmp"
	"errors"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// announcements has the schemas and routes that are new in a batch of rows.
type announcements struct {
	Schemas []announcedSchema `json:"schemas,omitempty"`
	Routes  []announcedRoute  `json:"routes,omitempty"`
}

type announcedSchema struct {
	ID     uint32  `json:"id"`
	Schema *schema `json:"schema"`
}

type announcedRoute struct {
	ID        uint32 `json:"id"`
	Topic     string `json:"topic"`
	ReadFrom  string `json:"readFrom"`
	Partition int32  `json:"partition"`
	Key       uint32 `json:"key"`
	Value     uint32 `json:"value"`
}

// schema is the form of a schema in JSON.
type schema struct {
	Type       string      `json:"type"`
	Optional   bool        `json:"optional,omitempty"`
	Name       string      `json:"name,omitempty"`
	Version    int32       `json:"version,omitempty"`
	Doc        string      `json:"doc,omitempty"`
	Parameters []parameter `json:"parameters,omitempty"`
	Default    []byte      `json:"default"` // encoded; nil: none
	Fields     []field     `json:"fields,omitempty"`
	Keys       *schema     `json:"keys,omitempty"`
	Values     *schema     `json:"values,omitempty"`
}

type parameter struct {
	Key   string `json:"key"`
	Value string `json:"value"`
}

type field struct {
	Name   string  `json:"name"`
	Schema *schema `json:"schema"`
}

// announce returns what is new in a catalog.
func announce(catalog *connectapi.Catalog) (a announcements) {
	schemas, routes := catalog.Announce()
	for _, s := range schemas {
		a.Schemas = append(a.Schemas, announcedSchema{s.ID, encodeSchema(s.Schema)})
	}
	for _, r := range routes {
		a.Routes = append(a.Routes, announcedRoute{
			ID:        r.ID,
			Topic:     r.Route.Topic,
			ReadFrom:  cmp.Or(r.Route.ReadFrom, r.Route.Topic),
			Partition: r.Route.Partition,
			Key:       r.Key,
			Value:     r.Value,
		})
	}
	return a
}

// addTo adds the schemas and routes to a directory.
func (a announcements) addTo(directory *connectapi.Directory) error {
	for _, announced := range a.Schemas {
		s, err := announced.Schema.decode()
		if err != nil {
			return connectapi.DataError(fmt.Errorf("reading a schema of the connector: %w", err))
		}
		if err := directory.AddSchema(announced.ID, s); err != nil {
			return err
		}
	}

	for _, r := range a.Routes {
		key, _ := directory.Schema(r.Key)
		value, _ := directory.Schema(r.Value)
		route := &connectapi.Route{Topic: r.Topic, Partition: r.Partition, Key: key, Value: value}
		if err := directory.AddRoute(r.ID, route); err != nil {
			return err
		}
	}
	return nil
}

func encodeSchema(s *connectapi.Schema) *schema {
	if s == nil {
		return nil
	}

	encoded := &schema{
		Type:     s.Type().String(),
		Optional: s.Optional(),
		Name:     s.Name(),
		Version:  s.Version(),
		Doc:      s.Doc(),
		Default:  s.EncodedDefault(),
		Keys:     encodeSchema(s.Keys()),
		Values:   encodeSchema(s.Elem()),
	}
	for _, p := range s.Parameters() {
		encoded.Parameters = append(encoded.Parameters, parameter(p))
	}
	for _, f := range s.Fields() {
		encoded.Fields = append(encoded.Fields, field{f.Name, encodeSchema(f.Schema)})
	}
	return encoded
}

// decode returns the schema, or nil for nil.
func (s *schema) decode() (*connectapi.Schema, error) {
	if s == nil {
		return nil, nil
	}

	builder, err := s.builder()
	if err != nil {
		return nil, err
	}
	builder.Name(s.Name).Version(s.Version).Doc(s.Doc)
	if s.Optional {
		builder.Optional()
	}
	for _, p := range s.Parameters {
		builder.Parameter(p.Key, p.Value)
	}

	for _, f := range s.Fields {
		inner, err := f.Schema.decode()
		if err != nil {
			return nil, fmt.Errorf("field %s: %w", f.Name, err)
		}
		builder.Field(f.Name, inner)
	}
	return builder.BuildWithDefault(s.Default)
}

func (s *schema) builder() (*connectapi.Builder, error) {
	keys, keysErr := s.Keys.decode()
	values, valuesErr := s.Values.decode()
	if err := errors.Join(keysErr, valuesErr); err != nil {
		return nil, err
	}

	switch t, isKnown := connectapi.ParseType(s.Type); {
	case !isKnown:
		return nil, fmt.Errorf("there is no type %q", s.Type)
	case t == connectapi.TypeArray:
		return connectapi.NewArray(values), nil
	case t == connectapi.TypeMap:
		return connectapi.NewMap(keys, values), nil
	case t == connectapi.TypeStruct:
		return connectapi.NewStruct(s.Name), nil
	default:
		return connectapi.NewSchema(t), nil
	}
}
