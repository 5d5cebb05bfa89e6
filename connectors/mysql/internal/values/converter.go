package values

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/relational/types"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// Converter is one of Debezium's custom converters. It changes how some columns are mapped.
type Converter interface {
	// apply adjusts a column and begins its schema. It returns nil if the converter is not meant for the column.
	apply(c *column) (*connectapi.Builder, error)
}

// NewConverter returns the equivalent of one of Debezium's classes. The keys of settings don't include the converter's
// name. compile turns a list of patterns into a function that matches database.table.column.
func NewConverter(
	class string, settings map[string]string, compile func(patterns string) (func(string) bool, error),
) (Converter, error) {
	name := class
	if strings.HasPrefix(class, "io.debezium.") { // the package differs between versions
		name = class[strings.LastIndexByte(class, '.')+1:]
	}

	var converter Converter
	s := &converterSettings{values: settings, compile: compile}
	switch name {
	case "TinyIntOneToBooleanConverter":
		converter = &booleanConverter{
			selects:      s.selector("selector", selectAll),
			checksLength: s.isEnabled("length.checker"),
		}
	case "JdbcSinkDataTypesConverter":
		converter = &jdbcSinkConverter{
			selectsBoolean: s.selector("selector.boolean", selectNone),
			selectsReal:    s.selector("selector.real", selectNone),
			selectsString:  s.selector("selector.string", selectNone),
			isRealDouble:   s.isEnabled("treat.real.as.double"),
		}
	case "ZeroDateFallbackConverter":
		converter = newZeroDateConverter(s)
	default:
		return nil, fmt.Errorf("converter class %q is not supported: use Debezium's TinyIntOneToBooleanConverter, "+
			"JdbcSinkDataTypesConverter or ZeroDateFallbackConverter, or a transform", class)
	}

	if s.err != nil {
		return nil, fmt.Errorf("configuring %s: %w", name, s.err)
	}
	return converter, nil
}

func selectAll(string) bool  { return true }
func selectNone(string) bool { return false }

// converterSettings reads the settings of a converter, and collects their errors.
type converterSettings struct {
	values  map[string]string
	compile func(patterns string) (func(string) bool, error)
	err     error
}

func (s *converterSettings) check(key string, err error) {
	if err != nil {
		s.err = errors.Join(s.err, fmt.Errorf("%s: %w", key, err))
	}
}

func (s *converterSettings) selector(key string, ifEmpty func(string) bool) func(string) bool {
	patterns := strings.TrimSpace(s.values[key])
	if patterns == "" {
		return ifEmpty
	}

	selects, err := s.compile(patterns)
	s.check(key, err)
	return selects
}

// isEnabled reads a boolean whose default is true.
func (s *converterSettings) isEnabled(key string) bool {
	value, err := strconv.ParseBool(cmp.Or(strings.TrimSpace(s.values[key]), "true"))
	s.check(key, err)
	return value
}

// booleanConverter maps TINYINT(1) to BOOLEAN.
type booleanConverter struct {
	selects      func(string) bool
	checksLength bool
}

func (b *booleanConverter) apply(c *column) (*connectapi.Builder, error) {
	hasWrongLength := b.checksLength && c.Length != 1
	if c.Type != "tinyint" || hasWrongLength || !b.selects(c.fullName) {
		return nil, nil
	}

	c.isFlag = true
	return connectapi.NewSchema(connectapi.TypeBoolean), nil
}

// jdbcSinkConverter maps columns as Debezium's JDBC sink expects them.
type jdbcSinkConverter struct {
	selectsBoolean, selectsReal, selectsString func(string) bool

	isRealDouble bool
}

func (j *jdbcSinkConverter) apply(c *column) (*connectapi.Builder, error) {
	switch {
	case c.family == integerFamily && j.selectsBoolean(c.fullName):
		c.isFlag = true
		return connectapi.NewSchema(connectapi.TypeInt16), nil

	case c.family == floatFamily && j.selectsReal(c.fullName):
		if j.isRealDouble {
			return connectapi.NewSchema(connectapi.TypeFloat64), nil
		}
		return connectapi.NewSchema(connectapi.TypeFloat32), nil

	case c.family == textFamily && j.selectsString(c.fullName):
		const parameter = "__debezium.source.column.character_set"
		return connectapi.NewSchema(connectapi.TypeString).Parameter(parameter, c.Charset), nil

	default:
		return nil, nil
	}
}

// zeroDateConverter replaces zero dates by null, or by a date of the user's choice.
type zeroDateConverter struct {
	selects  func(string) bool
	targets  []string // column types
	settings map[string]string
}

var fallbackLayouts = map[string]string{"date": time.DateOnly, "datetime": time.DateTime, "timestamp": time.RFC3339}

func newZeroDateConverter(s *converterSettings) *zeroDateConverter {
	targets := strings.ToLower(cmp.Or(s.values["target.types"], "date,datetime,timestamp"))
	z := &zeroDateConverter{
		selects:  s.selector("selector", selectAll),
		targets:  strings.Fields(strings.ReplaceAll(targets, ",", " ")),
		settings: maps.Clone(s.values),
	}

	for _, target := range z.targets {
		if fallbackLayouts[target] == "" {
			s.check("target.types", fmt.Errorf("%q is not DATE, DATETIME or TIMESTAMP", target))
			continue
		}

		_, err := parseFallbackDate(target, s.values["fallback."+target])
		s.check("fallback."+target, err)
	}
	return z
}

// parseFallbackDate returns nil if the fallback is null.
func parseFallbackDate(columnType, text string) (*types.DateTime, error) {
	text = strings.TrimSpace(text)
	if text == "" || strings.EqualFold(text, "null") {
		return nil, nil
	}

	parsed, err := time.Parse(fallbackLayouts[columnType], text)
	if err != nil {
		return nil, err
	}
	date := types.DateTimeOf(parsed)
	return &date, nil
}

func (z *zeroDateConverter) apply(c *column) (_ *connectapi.Builder, err error) {
	if !slices.Contains(z.targets, c.Type) || !z.selects(c.fullName) {
		return nil, nil
	}

	key := "column." + c.fullName + ".fallback"
	if _, ok := z.settings[key]; !ok {
		key = "fallback." + c.Type
	}
	if c.fallbackDate, err = parseFallbackDate(c.Type, z.settings[key]); err != nil {
		return nil, fmt.Errorf("reading %s of ZeroDateFallbackConverter: %w", key, err)
	}

	c.replacesZeroDates = true

	// The fallback replaces the column's default too.
	c.IsNullable = c.IsNullable || c.fallbackDate == nil
	if c.Default.Kind != schema.NoDefault {
		c.Default = schema.Default{Kind: schema.StringDefault, Text: "0000-00-00"}
	}

	// As in Debezium, the mode does not count, and a TIMESTAMP has no zeros at the end of its fraction.
	c.modes.time = types.TimeAdaptiveMicroseconds
	if c.Type == "timestamp" {
		c.digits = types.ShortestFraction
	}
	return c.dateSchema(), nil
}
