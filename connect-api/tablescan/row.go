package tablescan

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"

	"github.com/cespare/xxhash/v2"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Tuple holds canonical texts, of which some may be null. Two tuples are equal if their texts are.
type Tuple string

// TupleOf returns the tuple of some texts. Nil is null.
func TupleOf(texts ...[]byte) Tuple {
	var data []byte
	for _, text := range texts {
		data = connectapi.AppendBlob(data, text)
	}
	return Tuple(data)
}

// Texts returns the texts of the tuple.
func (t Tuple) Texts() (texts [][]byte) {
	for in := connectapi.NewReader([]byte(t)); in.Len() > 0 && in.Err() == nil; {
		texts = append(texts, in.Blob())
	}
	return texts
}

// HasNull reports whether one of its texts is null.
func (t Tuple) HasNull() bool {
	return slices.ContainsFunc(t.Texts(), func(text []byte) bool { return text == nil })
}

// MarshalJSON returns the tuple in base64.
func (t Tuple) MarshalJSON() ([]byte, error) {
	return append(base64.StdEncoding.AppendEncode([]byte{'"'}, []byte(t)), '"'), nil
}

// UnmarshalText reads what is between the quotes of MarshalJSON.
func (t *Tuple) UnmarshalText(text []byte) error {
	data, err := base64.StdEncoding.AppendDecode(nil, text)
	*t = Tuple(data)
	return err
}

// Row collects the canonical texts of a row, in the order of its columns:
//
//	row.Add(tablescan.AppendText(row.Buffer(), t, text))
type Row struct {
	data []byte // each text, followed by four bytes with its length plus one, or 0 for null
	ends []int

	plain plainTypes // set in the row of an [Encoder]

	originals tablestream.Originals // see [Row.AddOriginal]

	// These are set by [Row.SetExact].
	hasForms []bool
	exact    *Row
	hashed   []byte
}

const lengthBytes = 4

// Reset removes all texts.
func (r *Row) Reset() {
	r.Truncate(0)
	r.hasForms = nil
}

// Truncate keeps only so many texts, and no originals.
func (r *Row) Truncate(count int) {
	r.data, r.ends, r.originals = r.data[:r.startOf(count)], r.ends[:count], r.originals[:0]
}

func (r *Row) startOf(column int) int {
	if column == 0 {
		return 0
	}
	return r.ends[column-1]
}

// Buffer returns the memory to which the next text is appended.
func (r *Row) Buffer() []byte { return r.data }

// Add adds a text to the row. extended is the result of appending that text to Buffer.
func (r *Row) Add(extended []byte) {
	r.data = binary.LittleEndian.AppendUint32(extended, uint32(len(extended)-len(r.data)+1))
	r.ends = append(r.ends, len(r.data))
}

// AddNull adds null.
func (r *Row) AddNull() {
	r.data = append(r.data, 0, 0, 0, 0)
	r.ends = append(r.ends, len(r.data))
}

// copyWithNulls makes the row a copy of another, with null in some columns.
func (r *Row) copyWithNulls(from *Row, columns []int) {
	r.Reset()
	for column := range from.Len() {
		if text := from.Text(column); text == nil || slices.Contains(columns, column) {
			r.AddNull()
		} else {
			r.Add(append(r.Buffer(), text...))
		}
	}

	for o := range from.originals.All() {
		if !slices.Contains(columns, o.Column) {
			r.AddOriginal(o.Column, o.Data)
		}
	}

	if from.hasForms != nil {
		r.SetExact(from.hasForms[:from.Len()], func(dst []byte, column int) []byte { return append(dst, from.exact.Text(column)...) })
	}
}

// Len returns the number of texts.
func (r *Row) Len() int { return len(r.ends) }

// Text returns the text of a column, or nil for null. It is valid until the row is changed.
func (r *Row) Text(column int) []byte {
	end := r.ends[column] - lengthBytes
	if binary.LittleEndian.Uint32(r.data[end:]) == 0 {
		return nil
	}
	return r.data[r.startOf(column):end:end]
}

// Hash returns a number that depends on all texts.
func (r *Row) Hash() uint64 {
	var ofOriginals uint64
	if len(r.originals) > 0 {
		ofOriginals = xxhash.Sum64(r.originals)
	}

	if r.hasForms != nil {
		return r.hashWith(r.exact) ^ ofOriginals
	}
	return xxhash.Sum64(r.data) ^ ofOriginals
}

// AppendKey appends the tuple of some columns. Without any, it appends the key of a row in a table that has none.
func (r *Row) AppendKey(dst []byte, columns []int) []byte { return r.appendKey(dst, columns, r.plain) }

func (r *Row) appendKey(dst []byte, columns []int, plain plainTypes) []byte {
	if len(columns) == 0 {
		digits := make([]byte, 0, 2*16+1)
		if r.hasForms != nil {
			digits = append(strconv.AppendUint(digits, r.hashWith(nil), 16), hashSeparator)
		}
		return connectapi.AppendBlob(dst, strconv.AppendUint(digits, r.Hash(), 16))
	}

	for _, column := range columns {
		dst = connectapi.AppendBlob(dst, plain.withoutDetails(column, r.Text(column)))
	}
	return dst
}

// Encoder makes the texts that a target should have from the rows of a table stream. It is not safe for concurrent use.
type Encoder struct {
	definition  *tablestream.Definition
	fitters     []*table.Fitter
	whole       *table.RowFitter
	types       []*table.Type // of fitted values
	normalizers []Normalizer  // nil for a column that is not converted

	replaced []Exception // for each column
	rounded  []int64     // for each column, the values of JSON whose texts lack digits

	limits   []table.Limits
	hasForms []bool // for each column; nil if none has any

	originals []tablestream.Original // of the present row, by column. Without a form: the target does not have it
	values    []connectapi.Value     // the same, as they are fitted

	lost []lostValue // the same

	hadOriginals bool // the last row had originals or lost values

	fitted []byte
	row    Row
}

// NewEncoder returns the encoder for a target with some limits, which are empty or have an element for each column.
func NewEncoder(d *tablestream.Definition, limits []table.Limits) (*Encoder, error) {
	if len(limits) == 0 {
		limits = make([]table.Limits, len(d.Columns))
	}
	if len(limits) != len(d.Columns) {
		return nil, fmt.Errorf("table %s has %d columns, and the request has limits for %d", d.Name, len(d.Columns), len(limits))
	}

	e := &Encoder{definition: d, replaced: make([]Exception, len(d.Columns)), rounded: make([]int64, len(d.Columns))}
	e.useForms(limits)
	for i, c := range d.Columns {
		fitter, err := limits[i].NewFitter(d.Name.String(), c.Name, table.TypeOf(c.Schema.Schema), false)
		if err != nil {
			return nil, fmt.Errorf("column %s: %w", c.Name, err)
		}
		e.fitters = append(e.fitters, fitter)
		e.types = append(e.types, table.TypeOf(fitter.Schema).WithDetails(limits[i].Details))
		e.normalizers = append(e.normalizers, NormalForm(limits[i].NormalForm).NormalizerWith(limits[i].Details))
	}
	e.row.plain = plainTypesOf(d)
	e.whole = table.NewRowFitter(e.fitters)
	return e, nil
}

// Row returns the texts of an encoded struct of all columns. They are valid until the next call.
func (e *Encoder) Row(encoded []byte) (*Row, error) { return e.RowWithOriginals(encoded, nil) }

// RowWithOriginals is like Row for a row that may have originals.
func (e *Encoder) RowWithOriginals(encoded []byte, originals tablestream.Originals) (_ *Row, err error) {
	e.takeOriginals(originals)
	if len(e.definition.Vectors) > 0 {
		if encoded, err = hashVectorTexts(e.definition, encoded); err != nil {
			return nil, err
		}
	}

	var isUsual bool
	if e.fitted, _, isUsual = e.whole.Append(e.fitted[:0], encoded); isUsual {
		return e.readFitted()
	}

	in, values := connectapi.NewReader(encoded), make([]connectapi.Value, len(e.types))
	for i, c := range e.definition.Columns {
		values[i] = in.Value(c.Schema.Schema)
	}
	return e.fit(values, in.Err())
}

// Key is like Row for an encoded struct of the key. The other columns are null.
func (e *Encoder) Key(encoded []byte) (*Row, error) { return e.KeyWithOriginals(encoded, nil) }

// KeyWithOriginals is like Key for a key that may have originals.
func (e *Encoder) KeyWithOriginals(encoded []byte, originals tablestream.Originals) (*Row, error) {
	e.takeOriginals(originals)
	in, values := connectapi.NewReader(encoded), make([]connectapi.Value, len(e.types))
	for _, i := range e.definition.Key {
		values[i] = in.Value(e.definition.Columns[i].Schema.Schema)
	}
	return e.fit(values, in.Err())
}

func (e *Encoder) fit(values []connectapi.Value, err error) (*Row, error) {
	e.fitted = e.fitted[:0]
	for i := 0; i < len(values) && err == nil; i++ {
		var replacements []connectapi.Condition
		if e.fitted, replacements, err = e.fitters[i].Append(e.fitted, values[i]); len(replacements) > 0 && e.originals[i].Form == "" {
			text := table.TypeOf(e.definition.Columns[i].Schema.Schema).AppendSourceText(nil, values[i])
			e.noteLost(i, lostValue{isInCell: e.storedFormsOf(i).Has(tablestream.AnyText), text: text}, replacements[0].Message)
		}
	}
	if err != nil {
		return nil, err
	}
	return e.readFitted()
}

// Exceptions returns the columns in which the encoder has replaced values, and those whose texts lack a part of each value.
func (e *Encoder) Exceptions() (exceptions []Exception) {
	for i := range e.types {
		if e.replaced[i].Count > 0 {
			exceptions = append(exceptions, e.replaced[i])
		}
		if count := e.rounded[i]; count > 0 {
			const reason = "its JSON has numbers that are compared with only the digits of a 64-bit float"
			exceptions = append(exceptions, Exception{Kind: LeftOut, Column: e.definition.Columns[i].Name, Reason: reason, Count: count})
		}
	}
	return exceptions
}

func (e *Encoder) readFitted() (*Row, error) {
	e.row.Reset()
	in := connectapi.NewReader(e.fitted)
	for i, t := range e.types {
		switch {
		case e.hasForms != nil && e.hasForms[i]:
			e.values[i] = in.Value(t.Schema)
			e.addWithForms(i)
		case e.hadOriginals && e.lost[i].isInCell:
			in.Skip(t.Schema)
			e.row.Add(AppendText(e.row.data, t, e.lost[i].text))
		case !in.Union():
			e.row.AddNull()
		case e.normalizers[i] != nil:
			v := presentValue(&in, t.Schema)
			if NormalForm(e.limits[i].NormalForm) == AsJSON {
				e.countRounded(i, v)
			}
			e.row.Add(e.normalizers[i](e.row.data, AppendValue(nil, t, v)))
		case t.Kind == table.String:
			e.row.Add(append(e.row.data, in.Bytes()...))
		case t.Kind.IsInteger() && !t.IsUnsigned:
			e.row.Add(strconv.AppendInt(e.row.data, in.Int(), 10))
		case t.Kind == table.Float64 && t.Schema.Type() == connectapi.TypeFloat64:
			e.row.Add(AppendFloat(e.row.data, t, in.Float64()))
		default:
			v := presentValue(&in, t.Schema)
			if t.Kind == table.JSON {
				e.countRounded(i, v)
			}
			e.row.Add(AppendValue(e.row.data, t, v))
		}
	}

	if e.hadOriginals {
		e.addOriginals()
	}
	if e.hasForms != nil {
		e.row.SetExact(e.hasForms, e.appendExact)
	}
	return &e.row, in.Err()
}

// countRounded counts a value with JSON if its text lacks some digits.
func (e *Encoder) countRounded(column int, v connectapi.Value) {
	if !e.limits[column].Details.Has(keepsJSONDigits) && hasRoundedNumber(v.Encoded()) {
		e.rounded[column]++
	}
}

// presentValue reads a field after its mark for not null.
func presentValue(in *connectapi.Reader, s *connectapi.Schema) connectapi.Value {
	if s.Type() == connectapi.TypeString || s.Type() == connectapi.TypeBytes {
		return connectapi.NewValue(s, in.Bytes())
	}

	rest := in.Rest()
	in.SkipPresent(s)
	return connectapi.NewValue(s, rest[:len(rest)-in.Len()])
}
