package datagen

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// properties are the "arg.properties" of a type.
type properties struct {
	Options   []json.RawMessage
	Range     *struct{ Min, Max json.Number }
	Iteration *struct{ Start, Step, Restart json.Number }
	Length    *length
	Odds      *float64
	Regex     string
	Prefix    string
	Suffix    string
}

// UnmarshalJSON refuses unknown properties.
func (p *properties) UnmarshalJSON(text []byte) error {
	type object properties
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode((*object)(p)); err != nil {
		return fmt.Errorf("arg.properties may have options, range, iteration, length, odds, regex, prefix and "+
			"suffix: %w", err)
	}
	return nil
}

// names returns the names of the properties that are set.
func (p *properties) names() (names []string) {
	for name, isSet := range map[string]bool{
		"options":   p.Options != nil,
		"range":     p.Range != nil,
		"iteration": p.Iteration != nil,
		"length":    p.Length != nil,
		"odds":      p.Odds != nil,
		"regex":     p.Regex != "",
		"prefix":    p.Prefix != "",
		"suffix":    p.Suffix != "",
	} {
		if isSet {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// numbers returns the numbers that are given for the range and the iteration.
func (p *properties) numbers() (numbers []json.Number) {
	if p.Range != nil {
		numbers = append(numbers, p.Range.Min, p.Range.Max)
	}
	if p.Iteration != nil {
		numbers = append(numbers, p.Iteration.Start, p.Iteration.Step, p.Iteration.Restart)
	}
	return slices.DeleteFunc(numbers, func(n json.Number) bool { return n == "" })
}

// propertiesOf returns the properties that a type can have.
func propertiesOf(t *avroType) []string {
	switch {
	case t.Type == "boolean":
		return []string{"options", "odds"}
	case slices.Contains([]string{"int", "long", "float", "double"}, t.Type) || t.isDecimal():
		return []string{"options", "range", "iteration"}
	case t.Type == "string" || t.Type == "bytes":
		return []string{"options", "range", "iteration", "regex", "length", "prefix", "suffix"}
	case t.Type == "array" || t.Type == "map":
		return []string{"options", "length"}
	}
	return []string{"options"}
}

// checkProperties refuses properties that would have no effect.
func checkProperties(t *avroType) error {
	p, allowed := t.Properties, propertiesOf(t)
	for _, name := range p.names() {
		if !slices.Contains(allowed, name) {
			return fmt.Errorf("the property %s is not for the type %s, which takes %s",
				name, t.Type, strings.Join(allowed, ", "))
		}
	}

	// Only a prefix and a suffix go together with another property.
	rivals := slices.DeleteFunc(p.names(), func(name string) bool {
		return p.Options == nil && (name == "prefix" || name == "suffix")
	})
	if len(rivals) > 1 {
		return fmt.Errorf("the properties %s and %s do not go together; remove one", rivals[0], rivals[1])
	}

	if p.Odds != nil && (*p.Odds < 0 || *p.Odds > 1) {
		return fmt.Errorf("the odds must lie between 0 and 1, and not at %v", *p.Odds)
	}
	return nil
}

// length is the range of the length of a string, an array or a map. Max is not included.
type length struct{ Min, Max int }

// UnmarshalJSON reads a range or a single number.
func (l *length) UnmarshalJSON(text []byte) error {
	type object length
	if json.Unmarshal(text, &l.Min) != nil {
		if err := json.Unmarshal(text, (*object)(l)); err != nil {
			return err
		}
	}

	l.Max = cmp.Or(l.Max, l.Min+1)
	if l.Min < 0 || l.Max <= l.Min || l.Max > maxSize {
		return fmt.Errorf("the length %s must lie between 0 and %d, with min below max", text, maxSize)
	}
	return nil
}

func (l *length) orDefault() length { return *cmp.Or(l, &length{8, 16}) }

func (l length) choose(r *random) int { return l.Min + r.IntN(l.Max-l.Min) }

// newChoice returns a generator of values from a list.
func newChoice(schema *connectapi.Schema, options []json.RawMessage) (generator, error) {
	if len(options) == 0 {
		return generator{}, errors.New("the list of options or symbols is empty")
	}

	parser := jsonvalue.Parser{Format: jsonvalue.Format{NumericDecimals: true}}
	encoded, size := make([][]byte, len(options)), 0
	for i, option := range options {
		value, err := parser.Parse([]byte{}, schema, option)
		if err == nil {
			encoded[i], err = connectapi.AppendNested(nil, connectapi.NewValue(schema, value))
		}
		if err != nil {
			return generator{}, fmt.Errorf("option %s: %w", option, err)
		}
		size = max(size, len(encoded[i]))
	}
	return generator{schema, size, func(dst []byte, r *random) []byte {
		return append(dst, encoded[r.IntN(len(encoded))]...)
	}}, nil
}

func newBoolean(t *avroType) generator {
	odds := 0.5
	if t.Properties.Odds != nil {
		odds = *t.Properties.Odds
	}
	return generator{connectapi.BooleanSchema, 1, func(dst []byte, r *random) []byte {
		return connectapi.AppendBool(dst, r.Float64() < odds)
	}}
}

func newInteger(t *avroType) (generator, error) {
	const lastMillisecond = 4102444800000 // of the year 2099
	schema, bits, end := connectapi.Int64Schema, 64, int64(math.MaxInt64)
	switch {
	case t.Type == "long" && t.LogicalType == "timestamp-millis":
		schema, end = connectapi.NewTimestamp().MustBuild(), lastMillisecond
	case t.Type == "int" && t.LogicalType == "date":
		schema, bits, end = connectapi.NewDate().MustBuild(), 32, lastMillisecond/86400000
	case t.Type == "int" && t.LogicalType == "time-millis":
		schema, bits, end = connectapi.NewTime().MustBuild(), 32, 86400000
	case t.Type == "int":
		schema, bits, end = connectapi.Int32Schema, 32, math.MaxInt32
	}

	next, err := integers(t.Properties, bits, end)
	return generator{schema, 1, func(dst []byte, r *random) []byte { return connectapi.AppendInt(dst, next(r)) }}, err
}

// integers returns a function that gives the numbers of an iteration or a range. Without either they are from 0 to end.
func integers(p properties, bits int, end int64) (next func(*random) int64, err error) {
	for _, number := range p.numbers() {
		if _, err := strconv.ParseInt(number.String(), 10, bits); err != nil {
			return nil, fmt.Errorf("%s is not an integer of %d bits", number, bits)
		}
	}
	parse := func(number json.Number, otherwise int64) int64 {
		if number == "" {
			return otherwise
		}
		value, _ := number.Int64() // it was checked above
		return value
	}

	if p.Iteration != nil {
		start, step := parse(p.Iteration.Start, 0), parse(p.Iteration.Step, 1)
		restart := parse(p.Iteration.Restart, math.MaxInt64>>(64-bits))
		if step == 0 || restart == start || (restart > start) != (step > 0) {
			return nil, errors.New("the step of an iteration must lead from start towards restart")
		}
		count := (distance(start, restart)-1)/distance(0, step) + 1
		return func(r *random) int64 { return start + int64(uint64(r.record)%count)*step }, nil
	}

	var low int64
	if p.Range != nil {
		low, end = parse(p.Range.Min, 0), parse(p.Range.Max, end)
	}
	if low >= end {
		return nil, errors.New("the min of a range must be below its max")
	}
	return func(r *random) int64 { return low + int64(r.Uint64N(distance(low, end))) }, nil
}

func distance(a, b int64) uint64 { return uint64(max(a, b) - min(a, b)) }

func newFloat(t *avroType) (generator, error) {
	next, err := floats(t.Properties, 1)
	if t.Type == "float" {
		return generator{connectapi.Float32Schema, 1, func(dst []byte, r *random) []byte {
			return connectapi.AppendFloat32(dst, float32(next(r)))
		}}, err
	}
	return generator{connectapi.Float64Schema, 1, func(dst []byte, r *random) []byte {
		return connectapi.AppendFloat64(dst, next(r))
	}}, err
}

// floats is like integers, for numbers with fractions.
func floats(p properties, end float64) (next func(*random) float64, err error) {
	for _, number := range p.numbers() {
		if _, err := number.Float64(); err != nil {
			return nil, fmt.Errorf("%s is too large for a double", number)
		}
	}
	parse := func(number json.Number, otherwise float64) float64 {
		if number == "" {
			return otherwise
		}
		value, _ := number.Float64() // it was checked above
		return value
	}

	if p.Iteration != nil {
		start, step := parse(p.Iteration.Start, 0), parse(p.Iteration.Step, 1)
		span := parse(p.Iteration.Restart, math.MaxFloat32) - start
		if span*step <= 0 {
			return nil, errors.New("the step of an iteration must lead from start towards restart")
		}
		return func(r *random) float64 { return start + math.Mod(float64(r.record)*step, span) }, nil
	}

	var low float64
	if p.Range != nil {
		low = parse(p.Range.Min, 0)
		end = parse(p.Range.Max, low+end)
	}
	if low >= end {
		return nil, errors.New("the min of a range must be below its max")
	}
	return func(r *random) float64 { return low + r.Float64()*(end-low) }, nil
}

func newDecimal(t *avroType) (generator, error) {
	if t.Scale < 0 || t.Scale > t.Precision || t.Scale > 18 {
		return generator{}, errors.New("the scale of a decimal must lie between 0 and its precision, and below 19")
	}

	next, err := floats(t.Properties, math.Pow10(min(t.Precision, 18)-t.Scale))
	schema := connectapi.NewDecimal(t.Scale).Parameter("connect.decimal.precision", strconv.Itoa(t.Precision))
	return generator{schema.MustBuild(), 1, func(dst []byte, r *random) []byte {
		r.text = connectapi.AppendUnscaled(r.text[:0], big.NewInt(int64(next(r)*math.Pow10(t.Scale))))
		return connectapi.AppendBytes(dst, r.text)
	}}, err
}

// newText returns the generator for a string or for bytes.
func newText(t *avroType) (generator, error) {
	if t.isDecimal() {
		return newDecimal(t)
	}
	schema := connectapi.StringSchema
	if t.Type == "bytes" {
		schema = connectapi.BytesSchema
	}

	p := t.Properties
	middle, err := textOfProperties(p)
	return generator{schema, len(p.Prefix) + middle.size + len(p.Suffix), func(dst []byte, r *random) []byte {
		r.text = append(r.text[:0], p.Prefix...)
		r.text = middle.append(r.text, r)
		r.text = append(r.text, p.Suffix...)
		return connectapi.AppendBytes(dst, r.text)
	}}, err
}

// textOfProperties returns a generator that appends plain text.
func textOfProperties(p properties) (generator, error) {
	if p.Regex != "" {
		return newMatches(p.Regex)
	}
	if p.Iteration != nil || p.Range != nil {
		next, err := integers(p, 64, math.MaxInt64)
		digits := func(dst []byte, r *random) []byte { return strconv.AppendInt(dst, next(r), 10) }
		return generator{size: 20, append: digits}, err
	}

	length := p.Length.orDefault()
	return generator{size: length.Max, append: func(dst []byte, r *random) []byte {
		var bits uint64 // one random number has 12 letters
		for i := range length.choose(r) {
			if i%12 == 0 {
				bits = r.Uint64()
			}
			dst, bits = append(dst, 'a'+byte(bits%26)), bits/26
		}
		return dst
	}}, nil
}
