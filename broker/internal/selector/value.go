package selector

import (
	"bytes"
	"cmp"
	"math"
	"strconv"

	"github.com/penstockio/penstock/broker/batch"
)

type valueKind uint8

const (
	kindUnknown valueKind = iota
	kindBoolean
	kindInteger
	kindFloat
	kindString
	kindProperty // a string that can be read as something else
)

type value struct {
	kind    valueKind
	integer int64 // of a boolean 0 or 1
	float   float64
	text    []byte
}

var unknown = value{}

func boolean(b bool) value {
	if b {
		return value{kind: kindBoolean, integer: 1}
	}
	return value{kind: kindBoolean}
}

func property(r *batch.Raw, name string) value {
	if text, _ := r.Header(name); text != nil {
		return value{kind: kindProperty, text: text}
	}
	return unknown
}

func (v value) is(b bool) bool { return v.kind == kindBoolean && (v.integer == 1) == b }
func (v value) isTrue() bool   { return v.is(true) }
func (v value) isText() bool   { return v.kind == kindString || v.kind == kindProperty }

// asBoolean returns the value as a boolean. As in RocketMQ, every text but true is false.
func (v value) asBoolean() value {
	switch {
	case v.isText():
		return boolean(bytes.EqualFold(v.text, []byte("true")))
	case v.kind == kindBoolean:
		return v
	}
	return unknown
}

func (v value) asNumber() value {
	switch {
	case v.isText():
		return parseNumber(v.text)
	case v.kind == kindBoolean:
		return unknown
	}
	return v
}

// parseNumber returns the decimal number in a text. Whole numbers of 64 bits stay exact.
func parseNumber(text []byte) value {
	const maxLength = 64
	if len(text) == 0 || len(text) > maxLength || len(bytes.TrimLeft(text, "0123456789+-.eE")) > 0 {
		return unknown
	}
	if n, err := strconv.ParseInt(string(text), 10, 64); err == nil {
		return value{kind: kindInteger, integer: n, float: float64(n)}
	}
	if f, err := strconv.ParseFloat(string(text), 64); err == nil {
		return value{kind: kindFloat, float: f}
	}
	return unknown
}

// compare returns -1, 0 or 1 as cmp.Compare does, and false if the values can't be compared. Two properties are equal if
// their texts are, but if both are numbers they have the order of those.
func compare(a, b value, needsOrder bool) (order int, ok bool) {
	switch {
	case a.kind == kindBoolean || b.kind == kindBoolean:
		a, b = a.asBoolean(), b.asBoolean()
		return cmp.Compare(a.integer, b.integer), a.kind == b.kind
	case !a.isText() || !b.isText():
		return compareNumbers(a.asNumber(), b.asNumber())
	case needsOrder && a.kind == kindProperty && b.kind == kindProperty:
		if order, ok := compareNumbers(a.asNumber(), b.asNumber()); ok {
			return order, true
		}
	}
	return bytes.Compare(a.text, b.text), true
}

func compareNumbers(a, b value) (order int, ok bool) {
	if a.kind == kindInteger && b.kind == kindInteger {
		return cmp.Compare(a.integer, b.integer), true
	}
	return cmp.Compare(a.float, b.float), a.kind != kindUnknown && b.kind != kindUnknown
}

// calculate applies one of + - * /. A result stays whole and exact as long as it can, except for that of a division.
func calculate(operator byte, a, b value) value {
	if a, b = a.asNumber(), b.asNumber(); a.kind == kindUnknown || b.kind == kindUnknown {
		return unknown
	}

	result := value{kind: kindFloat}
	switch operator {
	case '+':
		result.integer, result.float = a.integer+b.integer, a.float+b.float
	case '-':
		result.integer, result.float = a.integer-b.integer, a.float-b.float
	case '*':
		result.integer, result.float = a.integer*b.integer, a.float*b.float
	default:
		result.float = a.float / b.float
	}

	if math.IsNaN(result.float) || math.IsInf(result.float, 0) {
		return unknown
	}
	if operator != '/' && a.kind == kindInteger && b.kind == kindInteger && math.Abs(result.float) < 9e18 {
		result.kind, result.float = kindInteger, float64(result.integer)
	}
	return result
}
