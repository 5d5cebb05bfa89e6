package filereader

import (
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
)

// vectorDecoder is a decoder that can do without encoding its records.
type vectorDecoder interface {
	// nextInto is like [Reader.NextInto].
	nextInto(vectors []*columns.Vector) (isComplete bool, err error)

	// encode encodes the record that nextInto has read.
	encode(*Record) error
}

// NextInto is like Next, but appends each field to a vector, unless that is nil. The fields must be optional, as [Merge] makes
// them. It reports false if a vector has not taken its value. The caller then drops the others, and calls [Reader.Last].
func (r *Reader) NextInto(vectors []*columns.Vector) (isComplete bool, err error) {
	if isComplete, err = r.vectors.nextInto(vectors); err != nil {
		return false, r.explain(err)
	}
	if r.check != nil {
		err = r.check.add(isComplete)
	}
	return isComplete && err == nil, err
}

// Last returns the record that NextInto has read, or the error that Next would have returned for it.
func (r *Reader) Last() (*Record, error) {
	r.record.reset()
	if err := r.vectors.encode(&r.record); err != nil {
		return nil, r.explain(err)
	}
	return &r.record, nil
}

func vectorDecoderOf(d decoder) vectorDecoder {
	if direct, ok := d.(vectorDecoder); ok {
		return direct
	}
	return &recordVectors{decoder: d}
}

// recordVectors fills vectors from the encoded records of any decoder.
type recordVectors struct {
	decoder
	record  Record
	scratch []byte
}

func (d *recordVectors) nextInto(vectors []*columns.Vector) (isComplete bool, _ error) {
	d.record.reset()
	if err := d.next(&d.record); err != nil {
		return false, err
	}

	for i, field := range d.schema().Fields() {
		d.scratch = append(markOptional(d.scratch[:0], field.Schema), d.record.Field(i)...)
		if vectors[i] != nil && !vectors[i].AppendField(d.scratch) {
			return false, nil
		}
	}
	return true, nil
}

func (d *recordVectors) encode(r *Record) error {
	*r, d.record = d.record, *r
	return nil
}

// markOptional appends what makes a field with a schema an optional one.
func markOptional(dst []byte, s *connectapi.Schema) []byte {
	if s.Optional() {
		return dst
	}
	return connectapi.AppendNotNull(dst)
}

// appendTo is like append for a vector, and reports whether that has taken the value. Without a vector it only checks the value.
func (c *converter) appendTo(v *columns.Vector, text []byte, isNull bool) bool {
	c.last = plainValue{}
	switch {
	case v == nil:
	case isNull:
		return v.AppendNull()
	case c.kind == textKind && (v.Form == columns.Text || v.Form == columns.Bytes):
		return v.AppendBytes(text) // its row is UTF-8
	case c.kind == integerKind && !v.TakesTimes(), c.kind == decimalKind:
		if n, ok := c.plainNumber(text); ok {
			return appendNumberTo(v, n)
		}
	case c.kind >= dateKind && v.TakesTimes():
		var m moment
		if m.parseISO(text) && m.exists(false) && m.clock%time.Microsecond == 0 {
			if len(text) <= isoTimeSize || text[isoTimeSize] != ',' {
				c.last = plainValue{isMoment: true, hasTime: m.hasTime, hasZone: m.hasZone}
			}
			return v.AppendTime(m.unixMicro())
		}
	}

	var err error
	c.scratch, err = c.append(c.scratch[:0], text, isNull)
	return err == nil && (v == nil || v.AppendField(c.scratch))
}

// appendNumberTo appends an integer, or the unscaled value of a decimal of any precision.
func appendNumberTo(v *columns.Vector, n int64) bool {
	if v.Form == columns.Bytes {
		return v.AppendBytes(twosComplement(new([8]byte), n))
	}
	v.AppendNumber(n)
	return true
}
