package wire

import (
	"fmt"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// EncodeSchema returns the message of a schema. The id is 0 for schemas within others.
func EncodeSchema(id uint32, s *connectapi.Schema) *connectpb.Schema {
	if s == nil {
		return nil
	}

	m := &connectpb.Schema{
		Id:       id,
		Type:     connectpb.Schema_Type(s.Type()),
		Optional: s.Optional(),
		Name:     s.Name(),
		Version:  s.Version(),
		Doc:      s.Doc(),
		Default:  s.EncodedDefault(),
		Keys:     EncodeSchema(0, s.Keys()),
		Values:   EncodeSchema(0, s.Elem()),
	}
	for _, p := range s.Parameters() {
		m.Parameters = append(m.Parameters, &connectpb.Parameter{Key: p.Key, Value: p.Value})
	}
	for _, f := range s.Fields() {
		m.Fields = append(m.Fields, &connectpb.Field{Name: f.Name, Schema: EncodeSchema(0, f.Schema)})
	}
	return m
}

// schemaDecoder builds schemas from messages.
type schemaDecoder struct {
	maxDefaultBytes int // longest default value; 0: no limit

	// intern is called with each schema when it is complete, first with the innermost ones. It returns the
	// schema to be used in its place. Nil: schemas are used as they are.
	intern func(*connectapi.Schema) (*connectapi.Schema, error)
}

// decode returns the schema of a message. depth is the number of messages that contain it.
func (d *schemaDecoder) decode(m *connectpb.Schema, depth int) (*connectapi.Schema, error) {
	switch {
	case m == nil:
		return nil, fmt.Errorf("a schema is missing")
	case depth > connectapi.MaxSchemaDepth:
		return nil, fmt.Errorf("a schema is nested deeper than %d", connectapi.MaxSchemaDepth)
	case m.Type < 0 || m.Type > connectpb.Schema_STRUCT:
		return nil, fmt.Errorf("a schema is of no known type: %d", m.Type)
	case d.maxDefaultBytes > 0 && len(m.Default) > d.maxDefaultBytes:
		return nil, fmt.Errorf("a default of %d bytes, where at most %d are allowed", len(m.Default), d.maxDefaultBytes)
	}

	builder, err := d.builder(m, depth)
	if err != nil {
		return nil, err
	}
	builder.Name(m.Name).Version(m.Version).Doc(m.Doc)
	if m.Optional {
		builder.Optional()
	}
	for _, p := range m.Parameters {
		builder.Parameter(p.Key, p.Value)
	}

	s, err := builder.BuildWithDefault(m.Default)
	if err != nil || d.intern == nil {
		return s, err
	}
	return d.intern(s)
}

// builder returns a builder for a schema with the type of the message, and with the schemas within it.
func (d *schemaDecoder) builder(m *connectpb.Schema, depth int) (*connectapi.Builder, error) {
	switch m.Type {
	case connectpb.Schema_ARRAY:
		elem, err := d.decode(m.Values, depth+1)
		if err != nil {
			return nil, err
		}
		return connectapi.NewArray(elem), nil

	case connectpb.Schema_MAP:
		values, err := d.decode(m.Values, depth+1)
		if err != nil {
			return nil, err
		}
		keys, err := d.decode(m.Keys, depth+1)
		if err != nil {
			return nil, err
		}
		return connectapi.NewMap(keys, values), nil

	case connectpb.Schema_STRUCT:
		builder := connectapi.NewStruct(m.Name)
		for _, f := range m.Fields {
			s, err := d.decode(f.Schema, depth+1)
			if err != nil {
				return nil, fmt.Errorf("field %s: %w", f.Name, err)
			}
			builder.Field(f.Name, s)
		}
		return builder, nil
	}
	return connectapi.NewSchema(connectapi.Type(m.Type)), nil
}

// EncodeRoute returns the message that announces a route.
func EncodeRoute(a connectapi.AnnouncedRoute) *connectpb.Route {
	m := &connectpb.Route{
		Id:          a.ID,
		Topic:       a.Route.Topic,
		KeySchema:   a.Key,
		ValueSchema: a.Value,
		ReadFrom:    a.Route.ReadFrom,
		History:     a.Route.History,
		Raw:         a.Route.Raw,
		TopicConfig: a.Route.TopicConfig,
	}
	if a.Route.Partition != connectapi.NoPartition {
		m.Partition = &a.Route.Partition
	}
	return m
}

// decodeRoute returns the route of a message. The directory must have its schemas.
func decodeRoute(d *connectapi.Directory, m *connectpb.Route) (*connectapi.Route, error) {
	key, ok := d.Schema(m.KeySchema)
	if !ok {
		return nil, fmt.Errorf("route %d (topic %s): key schema %d was never announced", m.Id, m.Topic, m.KeySchema)
	}
	value, ok := d.Schema(m.ValueSchema)
	if !ok {
		return nil, fmt.Errorf("route %d (topic %s): value schema %d was never announced", m.Id, m.Topic, m.ValueSchema)
	}

	r := &connectapi.Route{
		Topic:       m.Topic,
		Partition:   connectapi.NoPartition,
		Key:         key,
		Value:       value,
		Raw:         m.Raw,
		TopicConfig: m.TopicConfig,
		ReadFrom:    m.ReadFrom,
		History:     m.History,
	}
	if m.Partition != nil {
		r.Partition = *m.Partition
	}
	return r, nil
}

// AddSchema adds an announced schema to a plugin's directory. The worker is trusted, so there are no limits.
func AddSchema(d *connectapi.Directory, m *connectpb.Schema) error {
	s, err := new(schemaDecoder).decode(m, 0)
	if err != nil {
		return fmt.Errorf("schema %d: %w", m.GetId(), err)
	}
	return d.AddSchema(m.Id, s)
}

// AddRoute adds an announced route to a plugin's directory, like AddSchema.
func AddRoute(d *connectapi.Directory, m *connectpb.Route) error {
	r, err := decodeRoute(d, m)
	if err != nil {
		return err
	}
	return d.AddRoute(m.Id, r)
}

// DecodeSchema returns the schema of a message that is not part of a directory.
func DecodeSchema(m *connectpb.Schema) (*connectapi.Schema, error) {
	return new(schemaDecoder).decode(m, 0)
}
