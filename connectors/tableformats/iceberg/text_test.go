package iceberg

import (
	"fmt"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// parsedTypes have a schema for each type of column for which strings are parsed.
var parsedTypes = []struct {
	schema     *connectapi.Schema
	text       string
	otherForms []string // of the same value
}{
	{decimalSchema("9", 2), "501.50", []string{"00501.50", "+501.50", "501.5", "501.500"}},
	{connectapi.NewDate().Optional().MustBuild(), "2020-01-01", nil},
	{connectapi.NewTime().Optional().MustBuild(), "05:00:00", []string{"5:00:00"}},
	{named(connectapi.TypeInt64, "io.debezium.time.Timestamp"), "2020-01-01T05:00:00", []string{"2020-01-01T5:00:00"}},
	{
		named(connectapi.TypeString, "io.debezium.time.ZonedTimestamp"),
		"2020-01-01T05:00:00.000Z",
		[]string{"2020-01-01T10:00:00+05:00"},
	},
	{
		named(connectapi.TypeString, "io.debezium.data.Uuid"),
		"f47ac10b-58cc-4372-a567-0e02b2c3d400",
		[]string{"F47AC10B-58CC-4372-A567-0E02B2C3D400", "f47ac10b58cc4372a5670e02b2c3d400"},
	},
}

func TestChangeToStringIsAChangeOfType(t *testing.T) {
	for _, c := range parsedTypes {
		l := newLake(t, nil)
		l.start().commit(newSource(1, "id", integer, "v", c.schema).insert(1, nil))
		changed := newSource(1, "id", integer, "v", text).insert(2, c.text).at(0, 1, 0)

		l.start().refuse(changed, "column v", "has the type string", "on-type-change=replace")
		l.start(config{"iceberg.tables.evolve-schema-enabled": "false"}).refuse(changed, "has the type string")
		l.start(config{"iceberg.tables.on-type-change": "replace"}).commit(changed)

		l.wantColumns("id int!, v string")
	}
}

func TestChangeToStringIsNoticedInKeysAndNestedFields(t *testing.T) {
	for name, recordOf := range map[string]func(s *connectapi.Schema, v any) record{
		"key": func(s *connectapi.Schema, v any) record { return newSource(1, "v", s).insert(v) },
		"struct": func(s *connectapi.Schema, v any) record {
			return newSource(1, "id", integer, "box", structOf("", "v", s)).insert(1, map[string]any{"v": v})
		},
		"appended list": func(s *connectapi.Schema, v any) record {
			return record{value: valueOf(structOf("", "v", connectapi.NewArray(s).MustBuild()), []any{v})}
		},
		"appended map": func(s *connectapi.Schema, v any) record {
			schema := structOf("", "v", connectapi.NewMap(integer, s).MustBuild())
			return record{value: valueOf(schema, map[any]any{1: v})}
		},
	} {
		t.Run(name, func(t *testing.T) {
			task := newLake(t, nil).start()
			task.write(recordOf(decimalSchema("9", 0), decimal("501")))

			task.refuse(recordOf(text, "501").at(0, 1, 0), "decimal(9, 0)", "has the type string")
		})
	}
}

// newLakeWithColumn returns a lake whose table was made by another program, with the columns id and v.
func newLakeWithColumn(t *testing.T, v *connectapi.Schema) *lake {
	l := newLake(t, nil)
	l.start(config{"name": "other"}).write(record{value: valueOf(structOf("", "id", long, "v", v), 1, nil)})
	return l
}

func TestStringsAreParsedForColumnsThatTheUserHasMade(t *testing.T) {
	l, s := newLakeWithColumn(t, decimalSchema("9", 2)), newSource(1, "id", long, "v", text)

	l.start().commit(s.insert(1, "1.5"))
	l.start().commit(s.insert(2, "007").at(0, 1, 0))

	l.wantRows("1|1.50", "2|7.00")
}

func TestTextsOfAKeyAreNotMerged(t *testing.T) {
	for _, c := range parsedTypes {
		l, s := newLakeWithColumn(t, c.schema), newSource(1, "v", text, "id", long)
		task := l.start()
		task.write(s.insert(c.text, 1))

		for i, form := range c.otherForms {
			withoutSchema := jsonRecord(fmt.Sprintf(`{"v":%q,"id":2,"__op":"u"}`, form))
			withoutSchema.key = jsonRecord(fmt.Sprintf(`{"v":%q}`, form)).value
			records := []record{s.insert(form, 2), s.delete(form, 2), s.tombstone(form), withoutSchema}
			for _, r := range numbered(int64(1+4*i), records...) {
				task.refuse(r, "column v", form, "two keys")
			}
		}
		task.commit()

		if count := l.contents().Rows(); count != 1 {
			t.Errorf("the table for %s has %d rows, want 1", c.text, count)
		}
	}
}
