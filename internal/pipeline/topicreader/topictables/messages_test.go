package topictables

import (
	"bytes"
	"fmt"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/spec/topicspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func TestAJoinedColumnKeepsTheValuesOfBothTypes(t *testing.T) {
	named := func(typ connectapi.Type, name string) *connectapi.Schema {
		return connectapi.NewSchema(typ).Name("io.debezium." + name).MustBuild()
	}
	decimal := func(precision string, scale int) *connectapi.Schema {
		return connectapi.NewDecimal(scale).Parameter(precisionParameter, precision).MustBuild()
	}
	samples := map[*connectapi.Schema]any{
		connectapi.Int16Schema: -7, connectapi.Int64Schema: 1 << 40, connectapi.Float32Schema: float32(1.5),
		connectapi.Float64Schema: 0.1, connectapi.BooleanSchema: true, connectapi.StringSchema: "a",
		connectapi.BytesSchema: []byte{0},

		decimal("6", 2): connectapi.Decimal{Unscaled: big.NewInt(-125), Scale: 2},
		decimal("5", 4): connectapi.Decimal{Unscaled: big.NewInt(1), Scale: 4},

		named(connectapi.TypeInt32, "time.Date"):            19000,
		named(connectapi.TypeInt32, "time.Year"):            2024,
		named(connectapi.TypeInt32, "time.Time"):            1500,
		named(connectapi.TypeInt64, "time.MicroTime"):       1500,
		named(connectapi.TypeInt64, "time.Timestamp"):       -1500,
		named(connectapi.TypeInt64, "time.MicroTimestamp"):  1500,
		named(connectapi.TypeString, "time.ZonedTimestamp"): "2024-02-29T09:30:00Z",
		named(connectapi.TypeString, "data.Json"):           `{"a":1}`,

		connectapi.NewArray(connectapi.Int32Schema).MustBuild(): []any{1, 2},
	}
	textOf := func(v connectapi.Value) string {
		text, err := table.TypeOf(v.Schema()).AppendText(nil, v)
		if n, isNumber := new(big.Rat).SetString(string(text)); isNumber {
			return n.String()
		}
		return fmt.Sprint(string(text), err)
	}

	for schema, sample := range samples {
		v, err := connectapi.Encode(schema, sample)
		if err != nil {
			t.Fatal(err)
		}
		for other := range samples {
			own := columnSchemaOf(table.TypeOf(schema))
			joined := join(columnSchemaOf(table.TypeOf(other)), own)

			convert := conversionOf(table.TypeOf(schema), table.TypeOf(joined))
			if convert == nil {
				convert = connectapi.AppendNested
			}
			field, err := convert(nil, v)

			in := connectapi.NewReader(field)
			if got := textOf(in.Value(joined.AsRequired())); err != nil || got != textOf(v) || !join(joined, own).Equal(joined) {
				t.Errorf("%s beside %s is %s in %s, want %s: %v", schema, other, got, joined, textOf(v), err)
			}
		}
	}
}

func TestPositionsKeepTheOrderOfTheirNumbers(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	settings, _ := NewSettings(topicspec.Config{})
	for _, format := range []string{
		`"file":"db-1.bin.%06d","pos":%d`, `"sequence":"[\"%d\",\"%d\"]"`, `"commit_lsn":"%08x:%08x:0001","change_lsn":"NULL"`,
	} {
		parse := func(n uint64) *Stamp {
			var e Event
			e.Value = connectapi.NewValue(nil, fmt.Appendf(nil, `{"op":"c","after":{},"source":{`+format+`}}`, n>>32, uint32(n)))
			if err := settings.NewParser().Parse(&e); err != nil {
				t.Fatal(err)
			}
			return &e.Stamp
		}

		for range testenv.Rounds(500, 50_000) {
			a, b := random.Uint64()>>random.IntN(64), random.Uint64()>>random.IntN(64)
			if parse(a).compare(parse(b)) < 0 != (a < b) {
				t.Fatalf("%s orders %x and %x wrongly", format, a, b)
			}
		}
	}
}

func TestRandomJSONGivesWellFormedRowsWithoutHiddenValues(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	object := func() string {
		members := []string{`"pin":` + pick(`"SECRET"`, `["SECRET"]`, "null", "1")}
		for range random.IntN(4) {
			members = append(members, fmt.Sprintf("%q:%s", pick("id", "id", "a", "A", "a_string", "_offset", "pin_json", ""),
				pick("1", "2", "1.5", "1e999", "9007199254740993", "99999999999999999999",
					`"x"`, "null", "true", "[]", `{"b":1}`)))
		}
		return "{" + strings.Join(members, ",") + "}"
	}

	rows := 0
	for round := range testenv.Rounds(200, 20_000) {
		hiding := pick(`"mask":{"pin":"hash"}`, `"mask":{"pin":"hash"},"rename":{"pin":"code","id":"nr"}`,
			`"columns":["_key","id","a"],"extract":{"b":{"from":"A","path":"b","type":"int"}}`)
		rules := `[{"match":"*",` + hiding + pick("", `,"key":["id"]`) + "}]"
		settings, _ := NewSettings(topicspec.Config{Rules: rules, Secret: "s", MaxColumns: 8})
		own := &Table{HasEvents: round%2 == 0}
		own.Name = NameOfTopic("t")
		own.Open(settings, func(connectapi.Condition) {})
		s, parser := Stream{Name: own.Name, Tables: []*Table{own}}, settings.NewParser()

		for range 20 {
			var e Event
			value := pick(object(), object(), "7", "")
			if own.HasEvents {
				value = fmt.Sprintf(`{"op":%q,"source":{},"before":%s,"after":%s}`, pick("c", "u", "d", "r", "x"),
					pick("null", object()), object())
			}
			e.Key = connectapi.NewValue(nil, append([]byte(nil), pick("", `{"id":1,"pin":"SECRET"}`, `"7"`)...))
			e.Value = connectapi.NewValue(nil, append([]byte(nil), value...))

			for _, c := range changesOf(&s, parser, &e, random.IntN(2) == 0) {
				schema := s.Definition.RowSchema()
				if rows++; c.Op == streamformat.Delete && len(s.Definition.Key) > 0 {
					schema = s.Definition.KeySchema()
				}
				err := connectapi.NewValue(schema, c.Row).Check()
				if err != nil || bytes.Contains(c.Row, []byte("SECRET")) || len(own.Columns) > 8+placeColumns {
					t.Fatalf("%s has become %q of %s: %v", value, c.Row, schema, err)
				}
			}
		}
	}
	if rows < 200 {
		t.Errorf("only %d messages were read", rows)
	}
}

// changesOf returns the changes of an event, or nil if it is refused.
func changesOf(s *Stream, parser *Parser, e *Event, canRebuild bool) []streamformat.Change {
	t, err := s.Tables[0], parser.Parse(e)
	if err == nil {
		_, err = t.Learn(e, func() bool { return canRebuild })
	}
	if err == nil {
		_, err = s.Define(t.settings, "")
	}
	if err == nil {
		if changes, err := t.Convert(e); err == nil {
			return changes
		}
	}
	return nil
}

func TestUnlistedFieldsOnlyMatterWhenAnEventLosesOne(t *testing.T) {
	const event = `{"op":"c","source":{},"before":null,"after":%s}`
	for format, rows := range map[string][]string{
		"%s":  {`{"id":1,"a":1,"b":2,"c":3,"d":null}`, `{"id":1,"a":1,"e":2}`},
		event: {`{"id":1,"a":1,"secret":2}`, `{"id":1,"a":2}`},
	} {
		settings, _ := NewSettings(topicspec.Config{Rules: `[{"match":"*","columns":["id","a"],"key":["id"]}]`, MaxColumns: 3})
		own := &Table{HasEvents: format == event}
		own.Name = NameOfTopic("t")
		own.Open(settings, func(connectapi.Condition) {})
		s, parser := Stream{Name: own.Name, Tables: []*Table{own}}, settings.NewParser()

		for i, row := range rows {
			var e Event
			e.Value = connectapi.NewValue(nil, fmt.Appendf(nil, format, row))
			if isRefused := changesOf(&s, parser, &e, true) == nil; isRefused != (own.HasEvents && i == 1) {
				t.Errorf("%s is refused: %t", row, isRefused)
			}
		}
	}
}
