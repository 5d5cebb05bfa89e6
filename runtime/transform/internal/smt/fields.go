package smt

import (
	"errors"
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// ErrNull is the error of transforms that need fields, and get null.
var ErrNull = errors.New("null has no fields; " +
	"to let tombstones pass, give the transform the predicate RecordIsTombstone with negate=true")

// FieldError returns an error with the name of the field that has caused it.
func FieldError(name string, err error) error {
	return fmt.Errorf("field %s: %w", name, err)
}

// RequireStruct returns an error if a schema is not that of a struct.
func RequireStruct(s *connectapi.Schema) error {
	if s.Type() != connectapi.TypeStruct {
		return fmt.Errorf("a value of type %s has no fields; "+
			"check the converter and the order of the transforms, or put it into a struct with HoistField", s.Type())
	}
	return nil
}

// FindField returns a field of a struct, or an error that lists its fields.
func FindField(s *connectapi.Schema, name string) (connectapi.Field, error) {
	if f, ok := s.Field(name); ok {
		return f, nil
	}
	if err := RequireStruct(s); err != nil {
		return connectapi.Field{}, FieldError(name, err)
	}

	var names []string
	for _, f := range s.Fields() {
		names = append(names, f.Name)
	}
	err := fmt.Errorf("there is no field %s in %s, which has %.500s", name, s, strings.Join(names, ", "))
	if strings.HasPrefix(s.Name(), "io.debezium.connector.") && !strings.HasSuffix(s.Name(), ".Source") {
		err = fmt.Errorf("%w. This record tells of a schema change, a heartbeat or a transaction, and is no row: limit the "+
			"transform to the topics of tables with the predicate TopicNameMatches", err)
	}
	return connectapi.Field{}, err
}

// Field returns a field of a struct or a member of a JSON object. A missing member is null, but a missing field is an
// error. The fields of null are null.
func (c NullConfig) Field(v connectapi.Value, name string) (connectapi.Value, error) {
	if v.Schema() == nil {
		return member(v, name)
	}

	index := v.Schema().FieldIndex(name)
	if index < 0 {
		_, err := FindField(v.Schema(), name)
		return v, err
	}

	field, err := v.FieldAt(index)
	if field.IsNull() && !v.IsNull() {
		field = c.Replace(field)
	}
	return field, err
}

// Field is [NullConfig.Field] with defaults in place of nulls, like Struct.get in Java. It reports none of them, so it is
// for fields that are only read, and not written into the record.
func Field(v connectapi.Value, name string) (connectapi.Value, error) {
	return NullConfig{ReplacesNulls: true}.Field(v, name)
}

func member(v connectapi.Value, name string) (connectapi.Value, error) {
	if v.IsNull() {
		return v, nil
	}
	if !IsObject(v) {
		return connectapi.Value{}, errNoObject
	}
	found, _ := LookupMember(v, name)
	return found, nil
}

// Basics gives a new schema the name, version, documentation and parameters of another one. As in Kafka Connect, it
// does not become optional and gets no default.
func Basics(from *connectapi.Schema, to *connectapi.Builder) *connectapi.Builder {
	for _, p := range from.Parameters() {
		to.Parameter(p.Key, p.Value)
	}
	return to.Name(from.Name()).Version(from.Version()).Doc(from.Doc())
}

// OptionalLike makes a new schema optional if another one is.
func OptionalLike(from *connectapi.Schema, to *connectapi.Builder) *connectapi.Builder {
	if from.Optional() {
		to.Optional()
	}
	return to
}
