package table

import (
	"bytes"
	"encoding/hex"
	"math"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// AppendSourceText appends a value that is not null as a SQL database prints it, so that the database reads the same value back.
// That is the text of [Type.AppendText], except for these kinds:
//
//	Float                     NaN, Infinity, -Infinity
//	Date, Timestamp, Instant  0044-03-15 BC, 12000-01-01 09:30:00.25, 2024-02-29 09:30:00+00
//	Geometry                  extended well-known binary in hexadecimal
//	Array of PostgreSQL       {1.5,NaN,NULL}
//	other Array, Map, Struct  JSON, with the texts above for the values that JSON lacks
//
// A malformed value is appended as it is encoded.
func (t *Type) AppendSourceText(dst []byte, v connectapi.Value) []byte {
	text, err := t.appendSourceText(dst, v)
	if err != nil {
		return append(dst, v.Encoded()...)
	}
	return text
}

func (t *Type) appendSourceText(dst []byte, v connectapi.Value) ([]byte, error) {
	switch k := t.Kind; {
	case k.HasDate():
		at, err := t.Time(v)
		if err != nil || at.Equal(Infinity) || at.Equal(NegativeInfinity) {
			return t.AppendText(dst, v)
		}
		return appendSQLTime(dst, k, at), nil
	case isFloat(t):
		if f, _ := v.Float64(); math.IsInf(f, 1) {
			return append(dst, "Infinity"...), nil
		} else if math.IsInf(f, -1) {
			return append(dst, "-Infinity"...), nil
		}
	case k == Geometry:
		wkb, srid, err := t.Geometry(v)
		return append(dst, strings.ToUpper(hex.EncodeToString(extendedWKB(wkb, srid)))...), err
	case k == Array && strings.HasPrefix(t.SourceType(), "_"): // PostgreSQL names the types of its arrays like that
		return t.appendArrayLiteral(dst, v)
	case k == Array, k == Map, k == Struct:
		return NewJSONEncoder(t, JSONOptions{Override: quoteUnlessInJSON}).Append(dst, v)
	}
	return t.AppendText(dst, v)
}

func isFloat(t *Type) bool { return t.Kind == Float32 || t.Kind == Float64 }

func appendSQLTime(dst []byte, kind Kind, at time.Time) []byte {
	year, era := at.Year(), ""
	if year <= 0 {
		year, era = 1-year, " BC"
	}

	dst = at.AppendFormat(appendPadded(dst, uint64(year), 4), "-01-02")
	if kind != Date {
		dst = at.AppendFormat(dst, " 15:04:05.999999999")
	}
	if kind == Instant {
		dst = append(dst, "+00"...)
	}
	return append(dst, era...)
}

func (t *Type) appendArrayLiteral(dst []byte, v connectapi.Value) (_ []byte, err error) {
	dst = append(dst, '{')
	in, separator := v.Reader(), ""
	for count := in.Block(t.Schema); count > 0 && err == nil; count = in.Block(t.Schema) {
		for ; count > 0 && err == nil; count-- {
			dst, separator = append(dst, separator...), ","
			dst, err = t.Elem.appendElement(dst, in.Value(t.Elem.Schema))
		}
	}

	if err == nil {
		err = in.Err()
	}
	return append(dst, '}'), err
}

var elementEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

func (t *Type) appendElement(dst []byte, v connectapi.Value) ([]byte, error) {
	switch {
	case v.IsNull():
		return append(dst, "NULL"...), nil
	case t.Kind == Array:
		return t.appendArrayLiteral(dst, v)
	}

	text, err := t.appendSourceText(nil, v)
	if len(text) == 0 || bytes.ContainsAny(text, "{},\"\\ \t\n\r\v\f") || bytes.EqualFold(text, []byte("NULL")) {
		return append(append(append(dst, '"'), elementEscapes.Replace(string(text))...), '"'), err
	}
	return append(dst, text...), err
}

// quoteUnlessInJSON is an Override that writes NaN and the infinities as strings.
func quoteUnlessInJSON(_ string, t *Type) AppendFunc {
	if !isFloat(t) {
		return nil
	}

	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		if isFiniteFloat(v) {
			return t.AppendText(dst, v)
		}
		return append(t.AppendSourceText(append(dst, '"'), v), '"'), nil
	}
}
