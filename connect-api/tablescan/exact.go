package tablescan

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/cespare/xxhash/v2"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// A source makes its canonical texts from the fields that it also sends, so they lack whatever the copy lacks. Between servers
// of the same kind, the target therefore names the columns that it can compare in the servers' own forms ([table.Limits.Forms]).
// Such a column has an exact text beside its canonical one. Hashes and comparisons use the exact text. Keys and matches keep
// the canonical text, which a change in the stream has too.

// HasForms reports whether some columns are compared by exact texts.
func HasForms(limits []table.Limits) bool {
	return slices.ContainsFunc(limits, func(l table.Limits) bool { return l.Forms != "" })
}

// HasOnlyExactTexts reports whether a column with forms has its exact text in the place of the canonical one too.
func HasOnlyExactTexts(t *table.Type, forms tablestream.Forms) bool {
	isComposed := t.Kind == table.Array || t.Kind == table.Geometry
	return isComposed && forms.Has(tablestream.PostgreSQLValue) || forms.Has(tablestream.PostgreSQLOwnType)
}

// AppendExactFloat appends the exact text of a float in MySQL, which differs for any two that have different bits.
func AppendExactFloat(dst []byte, f float64) []byte {
	return strconv.AppendFloat(dst, f, 'g', -1, 64)
}

// appendUCS2 appends a text in ucs2 as MySQL prints it. That is UTF-8, except that each surrogate gets three bytes of its own.
func appendUCS2(dst, text []byte) []byte {
	for ; len(text) >= 2; text = text[2:] {
		if char := rune(binary.BigEndian.Uint16(text)); utf16.IsSurrogate(char) {
			dst = append(dst, 0xe0|byte(char>>12), 0x80|byte(char>>6)&0x3f, 0x80|byte(char)&0x3f)
		} else {
			dst = utf8.AppendRune(dst, char)
		}
	}
	return dst
}

// SetExact sets the exact texts of the columns that have forms, after all canonical texts were added. It does not call
// appendText for null.
func (r *Row) SetExact(hasForms []bool, appendText func(dst []byte, column int) []byte) {
	if r.hasForms = hasForms; r.exact == nil {
		r.exact = &Row{}
	}

	r.exact.Reset()
	for column, isExact := range hasForms {
		if isExact && r.Text(column) != nil {
			r.exact.Add(appendText(r.exact.Buffer(), column))
		} else {
			r.exact.AddNull()
		}
	}
}

// hashWith returns a hash in which the columns with forms have their texts in exact. If that is nil, they are left out.
func (r *Row) hashWith(exact *Row) uint64 {
	r.hashed = r.hashed[:0]
	for column := range r.ends {
		from := r
		if r.hasForms[column] {
			from = exact
		}
		if from != nil {
			r.hashed = append(r.hashed, from.data[from.startOf(column):from.ends[column]]...)
		}
	}
	return xxhash.Sum64(r.hashed)
}

// hashSeparator stands between the two hashes in the key of a row that has exact texts, in a table without a key.
const hashSeparator = '-'

// WithoutOriginals returns the part of a key that is known without exact texts, for a table without a key.
func (t Tuple) WithoutOriginals() Tuple {
	texts := t.Texts()
	for i := range texts {
		texts[i], _, _ = bytes.Cut(texts[i], []byte{hashSeparator})
	}
	return TupleOf(texts...)
}

func (e *Encoder) useForms(limits []table.Limits) {
	e.limits, e.originals, e.lost = limits, make([]tablestream.Original, len(limits)), make([]lostValue, len(limits))
	if !HasForms(limits) {
		return
	}

	e.values = slices.Grow(e.values, len(limits))[:len(limits)]
	for _, l := range limits {
		e.hasForms = append(e.hasForms, l.Forms != "")
	}
}

func (e *Encoder) formsOf(column int) tablestream.Forms {
	return tablestream.Forms(e.limits[column].Forms)
}

// KeyNeedsOriginals reports whether the texts of a key can only be made from a row that has all its originals.
func (e *Encoder) KeyNeedsOriginals() bool {
	return slices.ContainsFunc(e.definition.Key, func(i int) bool { return HasOnlyExactTexts(e.types[i], e.formsOf(i)) })
}

// takeOriginals notes the originals of a row that are compared in their forms, and those of lost values.
func (e *Encoder) takeOriginals(originals tablestream.Originals) {
	if len(originals) == 0 && !e.hadOriginals {
		return
	}

	e.hadOriginals = len(originals) > 0
	clear(e.originals)
	clear(e.lost)
	for o := range originals.All() {
		if e.formsOf(o.Column).Has(o.Form) {
			e.originals[o.Column] = o
		} else if o.Loss != "" {
			reason := fmt.Sprintf("column %s of %s %s", e.definition.Columns[o.Column].Name, e.definition.Name, o.Loss.Clause())
			e.noteLost(o.Column, lostValue{isInCell: e.storedFormsOf(o.Column).Takes(o), text: o.Data}, reason)
		}
	}
}

// addWithForms adds the canonical text of a column that has forms.
func (e *Encoder) addWithForms(column int) {
	t, v, o := e.types[column], e.values[column], e.originals[column]
	isConvertedAlike := o.Loss == tablestream.LossOfDetail || o.Loss == tablestream.LossOfCharacter // the target prints the field

	switch {
	case o.Form != "" && HasOnlyExactTexts(t, e.formsOf(column)):
		e.row.Add(append(e.row.data, o.Data...))
	case o.Loss == tablestream.LossOfText && o.Form == tablestream.MySQLText+"ucs2":
		e.row.Add(appendUCS2(e.row.data, o.Data))
	case o.Loss != "" && !isConvertedAlike:
		e.row.Add(AppendText(e.row.data, t, o.Data))
	case v.IsNull():
		e.row.AddNull()
	default:
		e.row.Add(AppendValue(e.row.data, t, v))
	}
}

// appendExact appends the exact text of a column. MySQL sends numbers and dates in a binary form, all of which is in
// their fields.
func (e *Encoder) appendExact(dst []byte, column int) []byte {
	t, v, o := e.types[column], e.values[column], e.originals[column]
	switch {
	case o.Form != "" && o.Form != tablestream.MySQLValue:
		return append(dst, o.Data...)
	case t.Kind == table.Float32, t.Kind == table.Float64:
		f, _ := v.Float64()
		return AppendExactFloat(dst, f)
	case t.Kind == table.Geometry:
		wkb, srid, _ := t.Geometry(v)
		return hex.AppendEncode(hex.AppendEncode(dst, binary.LittleEndian.AppendUint32(nil, uint32(srid))), wkb)
	case t.IsText() && (t.Kind == table.JSON || strings.HasPrefix(e.limits[column].Forms, tablestream.PostgreSQLValue)):
		return append(dst, v.Encoded()...)
	}
	return append(dst, e.row.Text(column)...)
}
