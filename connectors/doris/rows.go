package doris

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

const maxCachedSchemas = 1000

// limits are those of JSON and of DATETIME.
var limits = table.Limits{OnlyFiniteNumbers: true, MinYear: 1, MaxYear: 9999}

// rowEncoder writes rows as JSON objects.
type rowEncoder struct {
	*settings
	reader  *table.Reader
	members map[*connectapi.Schema][]member
}

// member is a field of a struct.
type member struct {
	connectapi.Field
	prefix  []byte // "name":
	encoder *table.JSONEncoder
}

// rowOf returns the row of a change. For a delete without one, that is its key.
func rowOf(c *table.Change) connectapi.Value {
	if c.Row.IsNull() {
		return c.Key
	}
	return c.Row
}

// append appends the row of a change.
func (e *rowEncoder) append(dst []byte, c *table.Change) ([]byte, error) {
	row := rowOf(c)
	switch s := row.Schema(); {
	case row.IsNull():
		return dst, table.Reject(errors.New("the record has neither a row nor a key"))
	case table.HasColumns(s):
		return e.appendStruct(dst, c, row)
	case e.readsEvents:
		return dst, table.Reject(errors.New("the record is no change event with fields. Check the connector's converters"))
	case s == nil, s.Type() == connectapi.TypeString, s.Type() == connectapi.TypeBytes:
		text := bytes.NewBuffer(dst)
		if err := json.Compact(text, row.Encoded()); err == nil && text.Bytes()[len(dst)] == '{' {
			return text.Bytes(), nil
		}
	}
	return dst, table.Reject(errors.New("the value is neither a struct nor a JSON object, so it has no columns"))
}

func (e *rowEncoder) appendStruct(dst []byte, c *table.Change, row connectapi.Value) (_ []byte, err error) {
	dst = append(dst, '{')
	in := row.Reader()
	for _, m := range e.membersOf(row.Schema()) {
		v := in.Value(m.Schema)
		switch {
		case e.readsEvents && m.Name == e.deleteMark:
			continue
		case e.readsEvents && c.Op != table.Delete && e.reader.IsUnavailable(c, m.Name, v):
			return dst, table.Reject(fmt.Errorf("the source has left out the value of %s, and a load replaces whole rows. Have the "+
				"database log those (MySQL: binlog_row_image=FULL; PostgreSQL: REPLICA IDENTITY FULL)", m.Name))
		case v.IsNull():
			dst = append(append(dst, m.prefix...), "null"...)
		default:
			if dst, err = m.encoder.Append(append(dst, m.prefix...), v); err != nil {
				return dst, &table.UnfitError{Column: m.Name, Limits: limits, Err: fmt.Errorf("field %s: %w", m.Name, err)}
			}
		}
		dst = append(dst, ',')
	}

	if e.appliesDeletes {
		mark := `":0`
		if c.Op == table.Delete {
			mark = `":1`
		}
		dst = append(append(append(dst, '"'), e.deleteMark...), mark...)
	}
	return append(bytes.TrimSuffix(dst, []byte(",")), '}'), table.Reject(in.Err())
}

func (e *rowEncoder) membersOf(s *connectapi.Schema) []member {
	if members, isKnown := e.members[s]; isKnown {
		return members
	}

	var members []member
	for _, f := range s.Fields() {
		name, _ := json.Marshal(f.Name) // a string always can be
		encoder := table.NewJSONEncoder(table.TypeOf(f.Schema), table.JSONOptions{EmbedsJSON: true, Override: e.timeEncoder})
		members = append(members, member{f, append(name, ':'), encoder})
	}

	if len(e.members) >= maxCachedSchemas {
		clear(e.members)
	}
	e.members[s] = members
	return members
}

// timeEncoder returns the function that writes dates and timestamps in the form of SQL, or nil for other types.
func (e *rowEncoder) timeEncoder(_ string, t *table.Type) table.AppendFunc {
	if !t.Kind.HasDate() {
		return nil
	}
	layout, zone := `"2006-01-02 15:04:05.999999"`, time.UTC
	switch t.Kind {
	case table.Date:
		layout = `"2006-01-02"`
	case table.Instant:
		zone = e.zone
	}

	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		at, err := t.Time(v)
		if year := at.UTC().Year(); err == nil && (year < limits.MinYear || year > limits.MaxYear) {
			err = fmt.Errorf("the year %d is out of range", year)
		}
		if local := at.In(zone); local.Year() <= limits.MaxYear { // the end of time stays in its year
			at = local
		}
		return at.AppendFormat(dst, layout), err
	}
}
