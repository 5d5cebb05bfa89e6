package filereader

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// profileJSON finds a column for each member of the objects.
func profileJSON(f *file) (*Profile, error) {
	from := f.From
	f.From = Position{}
	d, err := openJSONText(f)
	if f.From = from; err != nil {
		return nil, err
	}
	defer d.close()

	p := &jsonProfiler{decoder: d, indexes: map[string]int{}}
	pass := &pass[*jsonProfiler]{text: d.text, profiler: p, hasLines: d.form == jsonLines}
	pieces, err := pass.run()
	if err != nil {
		return nil, err
	}

	b, numbers := connectapi.NewStruct(""), map[string]jsonNumbers{}
	for _, c := range p.columns {
		if c.numbers.HasManyDigits || c.numbers.IsRoundedAsFloat {
			numbers[c.name] = c.numbers
		}
		if c.numbers.IsRoundedAsFloat && c.schema.Type() == connectapi.TypeFloat64 { // only a text holds both kinds of numbers
			c.schema = connectapi.OptionalStringSchema
		}
		b.Field(c.name, c.schema)
	}

	profile := &Profile{jsonNumbers: numbers, pieces: pieces, notes: slices.Clone(f.notes)}
	if pass.isGuess {
		profile.guess = &guess{SampleEnd: d.at.Offset, Members: p.guessedMembers()}
	}
	profile.schema, err = b.Build()
	return profile, err
}

// jsonProfiler is the [profiler] of JSON.
type jsonProfiler struct {
	decoder *jsonDecoder
	columns []jsonColumn
	places  memberIndex
	indexes map[string]int                               // of columns, by their names
	widened map[[2]*connectapi.Schema]*connectapi.Schema // the results of widen, which is slow
}

type jsonColumn struct {
	name    string
	schema  *connectapi.Schema
	numbers jsonNumbers
}

// jsonNumbers describes the numbers among the values of a column. A profile has it only for columns with long numbers.
type jsonNumbers struct {
	HasManyDigits    bool
	IsRoundedAsFloat bool
	HasOtherValues   bool // than numbers and null
}

func (n *jsonNumbers) add(value []byte) {
	switch first := value[0]; {
	case first != '-' && first-'0' > 9:
		n.HasOtherValues = n.HasOtherValues || first != 'n'
	case len(value) > table.DoubleDigits || hasFarExponent(value):
		if !n.HasManyDigits {
			parsed, _ := parseNumber(value, '.') // its digits are right even if its exponent is unusual
			n.HasManyDigits = parsed.hasManyDigits()
		}
		n.IsRoundedAsFloat = n.IsRoundedAsFloat || !isFloat(value)
	}
}

// hasFarExponent reports whether a number is like 1e-400, which may be too small for a float.
func hasFarExponent(number []byte) bool {
	const size = len("e-400")
	return len(number) > size && number[len(number)-size]|0x20 == 'e'
}

func (p *jsonProfiler) step() error {
	if err := p.decoder.nextObject(); err != nil {
		return err
	}

	if p.addObject(); len(p.columns) > maxColumns {
		return fmt.Errorf("the objects have more than %d different members", maxColumns)
	}
	return nil
}

// addObject adds the decoder's last record.
func (p *jsonProfiler) addObject() {
	for place, m := range p.decoder.object.members {
		i := p.places.find(place, m.name, p.columnFor)
		c := &p.columns[i]
		if m.value[0] == '"' && c.schema == connectapi.OptionalStringSchema && c.numbers.HasOtherValues {
			continue
		}

		if s := schemaOfJSON(m.value); s != c.schema && s != emptySchema {
			c.schema = p.widen(c.schema, s)
		}
		c.numbers.add(m.value)
	}
}

// columnFor returns the index of a column, which it adds if necessary.
func (p *jsonProfiler) columnFor(name []byte) int {
	i, exists := p.indexes[string(name)]
	if !exists {
		i = len(p.columns)
		p.columns, p.indexes[string(name)] = append(p.columns, jsonColumn{name: string(name), schema: emptySchema}), i
	}
	return i
}

func (p *jsonProfiler) widen(a, b *connectapi.Schema) *connectapi.Schema {
	pair := [2]*connectapi.Schema{a, b}
	if p.widened == nil {
		p.widened = map[[2]*connectapi.Schema]*connectapi.Schema{}
	}
	if p.widened[pair] == nil {
		p.widened[pair] = widen(a, b)
	}
	return p.widened[pair]
}

func (p *jsonProfiler) fork(t *text) *jsonProfiler {
	return &jsonProfiler{decoder: &jsonDecoder{text: t}, columns: slices.Clone(p.columns), indexes: maps.Clone(p.indexes)}
}

func (p *jsonProfiler) join(fork *jsonProfiler) (isChanged bool) {
	isChanged = !slices.Equal(p.columns, fork.columns)
	p.columns, p.indexes = fork.columns, fork.indexes
	return isChanged
}

// jsonNumberSchemas has the schemas of numbers with a fraction, by their scales.
var jsonNumberSchemas = func() (schemas [maxDecimalDigits - maxInt64Digits + 1]*connectapi.Schema) {
	for scale := range schemas {
		schemas[scale] = (&numberProfile{scale: scale}).schema()
	}
	return schemas
}()

func schemaOfJSON(value []byte) *connectapi.Schema {
	switch value[0] {
	case 'n':
		return emptySchema
	case 't', 'f':
		return connectapi.OptionalBooleanSchema
	case '"':
		return connectapi.OptionalStringSchema
	case '{', '[':
		return jsonSchema
	}

	if _, whole, fraction := parsePlain(value); whole > 0 {
		return jsonNumberSchemas[fraction]
	}

	n, isPlain := parseNumber(value, '.')
	if !isPlain || len(n.exponent) > 0 {
		if number, _ := strconv.ParseFloat(string(value), 64); !math.IsInf(number, 0) {
			return connectapi.OptionalFloat64Schema
		}
		return connectapi.OptionalStringSchema
	}
	if _, fits := n.int64(64); fits && len(n.fraction) == 0 {
		return connectapi.OptionalInt64Schema
	}
	if n.wholeDigits > maxInt64Digits || len(n.fraction) >= len(jsonNumberSchemas) {
		return connectapi.OptionalStringSchema
	}
	return jsonNumberSchemas[len(n.fraction)]
}
