package values

import (
	"encoding/hex"
	"errors"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational/types"
)

// Config has the keys that decide how values are sent. The connector's configuration embeds it.
type Config struct {
	Decimal         string `connect:"decimal.handling.mode,default=precise,suggest=precise|double|string,affects=values" doc:"How numeric and money are sent. With precise, NaN and infinity can't be sent."`
	TimePrecision   string `connect:"time.precision.mode,default=adaptive,suggest=adaptive|adaptive_time_microseconds|connect|isostring|microseconds|nanoseconds,affects=values" doc:"How dates and times are sent."`
	Binary          string `connect:"binary.handling.mode,default=bytes,suggest=bytes|base64|base64-url-safe|hex,importance=low,affects=values" doc:"How bytes are sent."`
	Hstore          string `connect:"hstore.handling.mode,default=json,suggest=json|map,importance=low,affects=values" doc:"How hstore is sent."`
	Interval        string `connect:"interval.handling.mode,default=numeric,suggest=numeric|string,importance=low,affects=values" doc:"Whether an interval is sent as microseconds or as an exact string. One with months fails the task, unless you set this: numeric counts 30.4375 days for a month."`
	MoneyDigits     int    `connect:"money.fraction.digits,default=2,importance=low,affects=values" doc:"Digits after the point in values of the type money. An amount with more fails the task. If you set this, it is rounded."`
	IncludesUnknown bool   `connect:"include.unknown.datatypes,default=false,importance=low,affects=values" doc:"Whether columns of types that have no mapping are sent as the bytes of their text. Such a column fails the task, unless you set this: false leaves it out."`
	FallsBackToText bool   `connect:"text.fallback,default=false,importance=low,affects=values" doc:"Whether some types that Debezium leaves out are sent as strings: multiranges, pg_lsn, xid8, tsquery, jsonpath, and the elements of arrays of bit, interval, money, name, point and xml."`
	DateInfinity    string `connect:"date.infinity.mode,default=debezium,suggest=debezium|null|fail,importance=low,affects=values" doc:"Whether an infinite date or timestamp is sent as Debezium sends it, becomes null, or fails the task. If it is not set, the task fails, except for a timestamptz."`
	Placeholder     string `connect:"unavailable.value.placeholder,default=__debezium_unavailable_value,importance=low,affects=values" doc:"What stands for an unchanged TOAST value, which is not in the WAL. After the prefix hex: it is read as hexadecimal bytes."`
	JSONArrays      string `connect:"array.json.columns,default=,importance=low,affects=values" doc:"Regular expressions of the array columns that are sent as JSON text, which can have several dimensions. A column is named schema.table.column."`
	TextColumns     string `connect:"text.columns,default=,importance=low,affects=values" doc:"Regular expressions of the columns that are sent as strings, exactly as PostgreSQL prints them. A column is named schema.table.column."`
}

// infinityMode is a value of date.infinity.mode.
type infinityMode int

const (
	infinityAsDebezium infinityMode = iota
	infinityAsNull
	infinityFails
)

// maxMoneyDigits is the highest number of digits after the point that PostgreSQL accepts from a locale.
const maxMoneyDigits = 10

// Options are the handling modes of a connector. They don't change, so they are safe for concurrent use.
type Options struct {
	decimal          types.DecimalMode
	time             types.TimeMode
	binary           types.BinaryMode
	infinity         infinityMode
	isHstoreMap      bool
	isIntervalString bool
	moneyDigits      int
	includesUnknown  bool
	fallsBackToText  bool
	hasExactText     bool // see WithExactText
	placeholder      []byte

	accepts func(cdc.Loss) bool // see WithChecks; nil: all
}

// NewOptions checks a configuration and returns its options. An empty mode means the default.
func NewOptions(cfg Config) (*Options, error) {
	var problems []error
	choose := func(key, word string, words ...string) int {
		index := slices.Index(words, word)
		if index < 0 && word != "" {
			problems = append(problems, cdc.InvalidValue(key, word, "use one of "+strings.Join(words, ", ")))
		}
		return max(index, 0)
	}

	o := &Options{
		infinity:         infinityMode(choose("date.infinity.mode", cfg.DateInfinity, "debezium", "null", "fail")),
		isHstoreMap:      choose("hstore.handling.mode", cfg.Hstore, "json", "map") == 1,
		isIntervalString: choose("interval.handling.mode", cfg.Interval, "numeric", "string") == 1,
		moneyDigits:      cfg.MoneyDigits,
		includesUnknown:  cfg.IncludesUnknown,
		fallsBackToText:  cfg.FallsBackToText,
	}

	var err error
	if o.decimal, err = types.ParseDecimalMode(cfg.Decimal); err != nil {
		problems = append(problems, connectapi.ConfigError("decimal.handling.mode", err))
	}
	if o.binary, err = types.ParseBinaryMode(cfg.Binary); err != nil {
		problems = append(problems, connectapi.ConfigError("binary.handling.mode", err))
	}
	if o.time, err = parseTimeMode(cfg.TimePrecision); err != nil {
		problems = append(problems, err)
	}
	if o.placeholder, err = parsePlaceholder(cfg.Placeholder); err != nil {
		problems = append(problems, err)
	}
	if cfg.MoneyDigits < 0 || cfg.MoneyDigits > maxMoneyDigits {
		problems = append(problems, cdc.InvalidValue("money.fraction.digits", strconv.Itoa(cfg.MoneyDigits),
			"use a number from 0 to "+strconv.Itoa(maxMoneyDigits)))
	}

	if len(problems) > 0 {
		return nil, errors.Join(problems...)
	}
	return o, nil
}

// WithExactText returns options with which a type is sent as its text if it has no mapping, or one that loses something.
// A numeric without a scale keeps its trailing zeros.
func (o *Options) WithExactText() *Options {
	exact := *o
	exact.hasExactText = true
	return &exact
}

func parseTimeMode(word string) (types.TimeMode, error) {
	if word == "" || word == "adaptive" {
		return types.TimeAdaptive, nil
	}

	mode, err := types.ParseTimeMode(word)
	if err != nil || mode == types.TimeStructured {
		return 0, cdc.InvalidValue("time.precision.mode", word,
			"use one of adaptive, adaptive_time_microseconds, connect, isostring, microseconds, nanoseconds")
	}
	return mode, nil
}

func parsePlaceholder(text string) ([]byte, error) {
	digits, isHex := strings.CutPrefix(text, "hex:")
	if !isHex {
		return []byte(text), nil
	}

	placeholder, err := hex.DecodeString(digits)
	if err != nil {
		return nil, cdc.InvalidValue("unavailable.value.placeholder", text,
			"write two hexadecimal digits for each byte after hex:")
	}
	return placeholder, nil
}
