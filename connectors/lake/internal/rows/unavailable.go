package rows

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/tidwall/gjson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/changeevent"
)

// A source may leave out a large value that an update has not changed. Such a field is written as null, so that no query takes
// its placeholder for data. The value gets a list of those fields, which tells them from real nulls.

// unavailableField lists the fields of a row whose values the source has left out. Only such values have it.
const unavailableField = "__unavailable"

var unavailableSchema = connectapi.NewArray(connectapi.StringSchema).Optional().MustBuild()

// unavailableMarker marks the values that the source has left out.
type unavailableMarker struct {
	placeholders changeevent.Placeholders
	scanner      *changeevent.Scanner
	schemas      map[*connectapi.Schema]*connectapi.Schema // of marked values, by their own

	listed []string // in the header of the current record
}

func newUnavailableMarker(placeholder string) unavailableMarker {
	placeholders := changeevent.PlaceholdersOf(placeholder)
	return unavailableMarker{placeholders: placeholders, scanner: changeevent.NewScanner(placeholders)}
}

// begin makes a record the current one, and reports whether the source may have left values out of it.
func (u *unavailableMarker) begin(r *connectapi.Record) bool {
	u.listed = changeevent.Unavailable(r.Headers, r.Value.Schema())
	return !r.Value.IsNull() && (u.listed != nil || u.scanner.Finds(r.Value.Encoded()))
}

// mark returns a value with nulls for what was left out, and with their list. If nothing was, it returns the value itself.
func (u *unavailableMarker) mark(v connectapi.Value) (connectapi.Value, error) {
	s := v.Schema()
	if s == nil {
		return u.markJSON(v), nil
	}
	if s.Type() != connectapi.TypeStruct || s.FieldIndex(unavailableField) >= 0 {
		return v, nil
	}

	encoded, names, err := u.appendStruct(nil, v, rowIndexOf(s))
	if err != nil || names == nil {
		return v, err
	}
	encoded = connectapi.AppendBlock(connectapi.AppendNotNull(encoded), len(names))
	for _, name := range names {
		encoded = connectapi.AppendString(encoded, name)
	}

	marked, err := u.schemaOf(s)
	return connectapi.NewValue(marked, connectapi.AppendEnd(encoded)), err
}

// rowIndexOf returns the index of the field after in an envelope, or -1 if the struct is itself the row.
func rowIndexOf(s *connectapi.Schema) int {
	after, exists := s.Field("after")
	if !exists || after.Schema.Type() != connectapi.TypeStruct || changeevent.EnvelopeOf(s) == nil {
		return -1
	}
	return after.Index
}

// appendStruct appends the fields of a struct, all as optional ones, and returns the names of those that were left out. See
// rowIndexOf for rowIndex.
func (u *unavailableMarker) appendStruct(dst []byte, v connectapi.Value, rowIndex int) (_ []byte, names []string, err error) {
	in := v.Reader()
	for i, f := range v.Schema().Fields() {
		switch field := in.Value(f.Schema); {
		case i == rowIndex && !field.IsNull():
			if dst, names, err = u.appendStruct(connectapi.AppendNotNull(dst), field, -1); err != nil {
				return nil, nil, err
			}
		case rowIndex < 0 && (slices.Contains(u.listed, f.Name) || u.placeholders.Match(field)):
			dst, names = connectapi.AppendNull(dst), append(names, f.Name)
		default:
			dst = appendOptional(dst, field)
		}
	}
	return dst, names, in.Err()
}

// schemaOf returns the schema of marked values. All its fields are optional, so that one schema serves whichever are left out.
func (u *unavailableMarker) schemaOf(s *connectapi.Schema) (*connectapi.Schema, error) {
	if marked, isKnown := u.schemas[s]; isKnown {
		return marked, nil
	}

	builder, err := withOptionalFields(s, rowIndexOf(s))
	if err != nil {
		return nil, err
	}
	marked, err := builder.Field(unavailableField, unavailableSchema).Build()
	if err != nil {
		return nil, fmt.Errorf("adding the field %s: %w", unavailableField, err)
	}

	remember(&u.schemas, s, marked)
	return marked, nil
}

// withOptionalFields returns a struct whose fields are optional, and those of its row too.
func withOptionalFields(s *connectapi.Schema, rowIndex int) (*connectapi.Builder, error) {
	builder := connectapi.NewStruct(s.Name())
	for i, f := range s.Fields() {
		if i == rowIndex {
			row, err := withOptionalFields(f.Schema, -1)
			if err != nil {
				return nil, err
			}
			if f.Schema, err = row.Build(); err != nil {
				return nil, fmt.Errorf("making the fields of %s optional: %w", f.Name, err)
			}
		}
		builder.Field(f.Name, f.Schema.AsOptional())
	}
	return builder, nil
}

// markJSON is mark for a value without a schema.
func (u *unavailableMarker) markJSON(v connectapi.Value) connectapi.Value {
	object := gjson.ParseBytes(v.Encoded())
	has := func(name string) bool { return object.Get(name).Exists() }
	if !object.IsObject() || !json.Valid(v.Encoded()) || has(unavailableField) {
		return v
	}

	text, names := u.appendMembers([]byte{'{'}, object, changeevent.IsJSONEnvelope(has))
	if names == nil {
		return v
	}
	list, _ := json.Marshal(names) // strings always can be
	return connectapi.NewValue(nil, fmt.Appendf(text, ",%q:%s}", unavailableField, list))
}

// appendMembers is appendStruct for a JSON object. It appends no braces.
func (u *unavailableMarker) appendMembers(dst []byte, object gjson.Result, isEnvelope bool) (_ []byte, names []string) {
	separator := ""
	for name, member := range object.ForEach {
		dst, separator = append(dst, separator+name.Raw+":"...), ","

		switch {
		case isEnvelope && name.Str == "after" && member.IsObject():
			dst, names = u.appendMembers(append(dst, '{'), member, false)
			dst = append(dst, '}')
		case !isEnvelope && (slices.Contains(u.listed, name.Str) || u.placeholders.MatchJSON(member.Raw)):
			dst, names = append(dst, "null"...), append(names, name.Str)
		default:
			dst = append(dst, member.Raw...)
		}
	}
	return dst, names
}
