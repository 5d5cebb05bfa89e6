package values

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strconv"

	"github.com/penstockio/penstock/connect-api/cdc"
)

// Some of Debezium's mappings take any value of their type, but drop a part of some. Unless the user has accepted that, the codec
// of such a column looks at each text first, and returns a [Risk] as its error.

// Risk is a kind of value of which its field would drop a part.
type Risk struct {
	Value string // such as "an interval with months"
	Loss  cdc.Loss

	isIn func(text []byte) bool // it also gets the texts of arrays
}

func (r *Risk) Error() string { return "it has " + r.Value + ", which its field can't hold" }

// AsText is the advice that keeps any value.
const AsText = "list the column in text.columns"

var (
	monthsRisk = &Risk{
		Value: "an interval with months or years",
		Loss: cdc.LossOfValue("set interval.handling.mode=string", "count 30.4375 days for a month",
			cdc.Choice{Key: "interval.handling.mode", Value: "numeric"}),
		isIn: monthsPattern.Match,
	}
	infinityRisk = &Risk{
		Value: "an infinite date or timestamp",
		Loss: cdc.LossOfValue(AsText, "send a very distant date, which Penstock's sinks take for infinity",
			cdc.Choice{Key: "date.infinity.mode", Value: "debezium"}, cdc.Choice{Key: "date.infinity.mode"}),
		isIn: func(text []byte) bool { return bytes.Contains(text, []byte("infinity")) },
	}
	offsetRisk = &Risk{
		Value: "a time with an offset from UTC",
		Loss:  cdc.LossOfValue(AsText, "send the time in UTC"),
		isIn:  regexp.MustCompile(`-\d|\+(0[1-9]|[1-9]|00:)`).Match,
	}
	leadingZerosRisk = &Risk{
		Value: "a bit string with leading zeros",
		Loss:  cdc.LossOfValue(AsText, "send it without them"),
		isIn:  func(text []byte) bool { return len(text) > 0 && text[0] == '0' },
	}
	boundsRisk = &Risk{
		Value: "an array that does not begin at the index 1",
		Loss:  cdc.LossOfValue(AsText, "send it without its bounds"),
		isIn:  func(text []byte) bool { return len(text) > 0 && text[0] == '[' },
	}
	farYearRisk = &Risk{Value: "a timestamp after the year 294246", Loss: cdc.LossOfValue(AsText, "send an earlier one")}
)

func (o *Options) moneyRisk(currencyDigits int) *Risk {
	return &Risk{
		Value: "an amount with more digits than money.fraction.digits",
		Loss: cdc.LossOfValue(fmt.Sprintf("set money.fraction.digits=%d", currencyDigits), "round it",
			cdc.Choice{Key: "money.fraction.digits", Value: strconv.Itoa(o.moneyDigits)}),
		isIn: o.roundedMoneyPattern(currencyDigits).Match,
	}
}

// roundedMoneyPattern matches an amount in which one of the digits that are rounded away is not zero.
func (o *Options) roundedMoneyPattern(currencyDigits int) *regexp.Regexp {
	return regexp.MustCompile(fmt.Sprintf(`[1-9]\d{0,%d}\D*$`, currencyDigits-o.moneyDigits-1))
}

// WithChecks returns options whose codecs refuse the values of each risk that is not accepted.
func (o *Options) WithChecks(accepts func(cdc.Loss) bool) *Options {
	checked := *o
	checked.accepts = accepts
	return &checked
}

func (o *Options) refuses(r *Risk) bool {
	return r != nil && o.accepts != nil && !o.accepts(r.Loss)
}

// riskOf returns the risk of a column's type, or of its elements. It is nil for most types.
func (o *Options) riskOf(c Column) *Risk {
	t, modifier := c.Type.withoutDomains(c.Modifier)
	if c.IsJSONArray || isIgnoredArray(c.Type) { // their elements are sent as texts
		return nil
	}
	if t.Element != nil {
		t, _ = t.Element.withoutDomains(modifier)
	}

	switch name := t.knownName(); {
	case name == "interval" && !o.isIntervalString:
		return monthsRisk
	case name == "money" && t.currencyDigits > o.moneyDigits:
		return o.moneyRisk(t.currencyDigits)
	case name == "date", name == "timestamp":
		return infinityRisk
	case name == "timetz":
		return offsetRisk
	case name == "varbit" && modifier != 1:
		return leadingZerosRisk
	}
	return nil
}

// withCheck returns an encoder that refuses the values of a risk, which may be nil, unless that is accepted.
func (o *Options) withCheck(r *Risk, encode encoder) encoder {
	if !o.refuses(r) {
		return encode
	}

	return func(dst, text []byte) ([]byte, error) {
		if r.isIn(text) {
			return nil, r
		}
		return encode(dst, text)
	}
}

// LossOf returns what an error of a codec means for its value.
func LossOf(err error) cdc.Loss {
	if risk, isRisk := errors.AsType[*Risk](err); isRisk {
		return risk.Loss
	}
	if errors.Is(err, errInvalidUTF8) {
		return cdc.LossOfValue("", "send it like that")
	}
	return cdc.LossOfValue(AsText, "send null")
}

// IsNull reports whether an error of a codec only says that the value is NULL, which the column's schema does not allow.
func IsNull(err error) bool { return errors.Is(err, errNull) }

// AsText returns a type with the same name whose values are sent as PostgreSQL prints them.
func (t *Type) AsText() *Type {
	return &Type{OID: t.OID, Name: t.Name, isDropped: true}
}

// NeedsTextFallback reports whether a type is an array that include.unknown.datatypes does not send.
func NeedsTextFallback(t *Type) bool { return isIgnoredArray(t) }
