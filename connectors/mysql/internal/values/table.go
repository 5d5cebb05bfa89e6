package values

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational/types"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// Options say how columns are mapped. An empty mode means Debezium's default.
//
// The callbacks get the column as database.table.column. They are called by all goroutines that read rows.
type Options struct {
	IsMariaDB    bool
	HasEarlyJSON bool // see [schema.Dialect]

	NullsZeroDates bool // also in a column that is NOT NULL, unless it is in the key
	MarksLongTimes bool // the schema of a TIME says that it is not only a time of day

	// ChecksTexts reports each text with characters that Unicode lacks. The server would send those as question marks.
	ChecksTexts bool

	Originals           OriginalsMode
	LeavesLossesToSinks bool // no callback is called for a value that has an original

	Decimal        string // decimal.handling.mode
	BigintUnsigned string // bigint.unsigned.handling.mode
	TimePrecision  string // time.precision.mode
	Binary         string // binary.handling.mode

	TinyintAsInt8   bool   // a signed TINYINT is INT8 instead of INT16
	AdjustYears     bool   // enable.time.adjuster: the years 0 to 99 become 1970 to 2069
	IncludeComments bool   // a column's comment is the doc of its schema
	Placeholder     string // unavailable.value.placeholder

	// Converters change the mapping of some columns. The first one that applies to a column is used.
	Converters []Converter

	// OnFailure is called for a value that the mode can't hold. If it returns nil, the value becomes null, the default
	// or zero. Without OnFailure, such a value is an error.
	OnFailure func(column string, err error) error

	// OnNotice is called for a value that is written in another way than the user may expect. what is one of a few
	// constant sentences. An error ends the row. OnNotice may be nil.
	OnNotice func(column, what string) error
}

// These are the sentences for OnNotice.
const (
	NoticeInvalidDate = "a zero or impossible date was replaced by the default or the epoch"
	NoticeNullDate    = "a zero or impossible date was replaced by null"
	NoticeWantedNull  = "a zero or impossible date was replaced by null, as ZeroDateFallbackConverter asks"
	NoticeNegative    = "a BIGINT UNSIGNED became negative; bigint.unsigned.handling.mode=precise keeps such values"
	NoticeInvalidText = "bytes that are not valid in the character set were replaced by U+FFFD"
	noticeNull        = "a null in a NOT NULL column was replaced by the default or zero"
)

// Losses has the sentences for OnNotice that fail a task, unless the user accepts them. The others follow from a setting.
var Losses = map[string]cdc.Loss{
	NoticeInvalidDate: zeroDateLoss,
	NoticeNullDate:    zeroDateLoss,
	NoticeNegative: cdc.LossOfValue("make the column a decimal of 20 digits in the sinks, and set bigint.unsigned.handling.mode=precise",
		"send it as a negative number",
		cdc.Choice{Key: "bigint.unsigned.handling.mode", Value: "long"}),
	NoticeInvalidText: cdc.LossOfValue("", "replace those characters"),
	noticeNull:        cdc.LossOfValue("", "send the column's default or zero"),
}

var zeroDateLoss = cdc.LossOfValue("set time.precision.mode=structured. For null or a date of your choice, use "+
	"ZeroDateFallbackConverter in the setting converters", "send null, or the default or 1970-01-01 if the column is NOT NULL")

// LostValues names the value for each of the Losses.
var LostValues = map[string]string{
	NoticeInvalidDate: "a zero or impossible date",
	NoticeNullDate:    "a zero or impossible date",
	NoticeNegative:    "a BIGINT UNSIGNED of 2^63 or more",
	NoticeInvalidText: "text that is not valid in its character set or in Unicode",
	noticeNull:        "a null in a NOT NULL column",
}

// AddRisks notes the columns whose types have values that their fields can't hold.
func (t *Table) AddRisks(risks *cdc.Risks) {
	for _, c := range t.columns {
		var notice string
		switch {
		case c.family == dateFamily && !c.replacesZeroDates && c.modes.time != types.TimeStructured:
			notice = NoticeInvalidDate
		case c.Type == "bigint" && c.IsUnsigned && !c.IsAutoIncrement && !c.isFlag && !c.modes.isUnsignedPrecise:
			notice = NoticeNegative
		default:
			continue
		}
		risks.Add(LostValues[notice], Losses[notice], c.fullName)
	}
}

// modes are the handling modes of Options, parsed.
type modes struct {
	decimal           types.DecimalMode
	time              types.TimeMode
	binary            types.BinaryMode
	isUnsignedPrecise bool
}

func parseModes(o *Options) (modes, error) {
	var m modes
	var decimalErr, timeErr, binaryErr, unsignedErr error
	m.decimal, decimalErr = types.ParseDecimalMode(o.Decimal)
	m.time, timeErr = types.ParseTimeMode(o.TimePrecision)
	m.binary, binaryErr = types.ParseBinaryMode(o.Binary)

	switch strings.ToLower(o.BigintUnsigned) {
	case "", "long":
	case "precise":
		m.isUnsignedPrecise = true
	default:
		unsignedErr = fmt.Errorf("bigint.unsigned.handling.mode is %q: use long or precise", o.BigintUnsigned)
	}
	return m, errors.Join(decimalErr, timeErr, binaryErr, unsignedErr)
}

// Table encodes the selected columns of a table. It never changes and is safe for concurrent use.
type Table struct {
	definition *schema.Table
	columns    []*column // the selected ones
}

// NewTable returns a Table for the columns with the selected indexes, which must be in ascending order. The other
// columns may have unknown types.
func NewTable(t *schema.Table, selected []int, o *Options) (*Table, error) {
	modes, err := parseModes(o)
	if err != nil {
		return nil, err
	}

	table := &Table{definition: t}
	options := *o
	previous := -1
	for _, index := range selected {
		if index <= previous || index >= len(t.Columns) {
			return nil, fmt.Errorf("selecting columns of %s: index %d is out of order or out of range", t.ID, index)
		}
		previous = index

		c := &column{
			Column:   t.Columns[index],
			index:    index,
			fullName: t.ID.String() + "." + t.Columns[index].Name,
			options:  &options,
			modes:    modes,
			isInKey:  slices.Contains(t.Key, t.Columns[index].Name),
		}
		if o.NullsZeroDates && !c.isInKey && slices.Contains([]string{"date", "datetime", "timestamp"}, c.Type) {
			c.IsNullable = true
		}
		if err := c.prepare(); err != nil {
			return nil, fmt.Errorf("mapping column %s: %w", c.fullName, err)
		}
		table.columns = append(table.columns, c)
	}
	return table, nil
}

// Schemas returns the schemas of the selected columns.
func (t *Table) Schemas() []*connectapi.Schema {
	schemas := make([]*connectapi.Schema, len(t.columns))
	for i, c := range t.columns {
		schemas[i] = c.schema
	}
	return schemas
}
