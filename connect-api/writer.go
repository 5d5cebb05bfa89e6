package connectapi

import "fmt"

// Writer encodes a value part by part, in the order of its schema, and allocates nothing. For a struct, one
// method is called for each field. Struct, Array and Map begin a value within it. When all parts of that value
// are written, the next call writes what follows after it.
//
// The first mistake is kept, and returned by [Row.End]. A value to which nothing is written is null.
type Writer struct {
	schema *Schema // of the whole value
	buf    []byte
	open   []openValue // the structs, arrays and maps that are being written, from the outermost to the innermost
	isDone bool        // the value is complete
	err    error       // the first mistake
}

// openValue is a struct, an array or a map that is being written. Keys and values of a map count separately.
type openValue struct {
	schema    *Schema
	written   int // number of parts
	partCount int
}

// Reset starts a new value, and keeps the memory of the last one.
func (w *Writer) Reset(s *Schema) {
	if w.buf == nil {
		w.buf = []byte{} // an empty string would be nil otherwise, which means null
	}
	w.schema, w.buf, w.open, w.isDone, w.err = s, w.buf[:0], w.open[:0], false, nil
	if s != nil && s.typ == TypeStruct {
		w.open = append(w.open, openValue{schema: s, partCount: len(s.fields)})
	}
}

// Finish returns the encoded value, which is valid until Reset. Nil is null.
func (w *Writer) Finish() ([]byte, error) {
	if w.err != nil {
		return nil, w.err
	}
	if w.isDone {
		return w.buf, nil
	}
	if w.isUntouched() {
		return nil, nil
	}
	v := w.open[len(w.open)-1]
	return nil, &ValueError{
		Path:    w.path(),
		Problem: fmt.Sprintf("missing: %d of %d parts of %s were written", v.written, v.partCount, v.schema),
	}
}

// isUntouched reports whether nothing was written.
func (w *Writer) isUntouched() bool {
	return len(w.buf) == 0 && !w.isDone && (len(w.open) == 0 || len(w.open) == 1 && w.open[0].written == 0)
}

// path returns the names of the fields that lead to the next part.
func (w *Writer) path() []string {
	var path []string
	for _, v := range w.open {
		name := fmt.Sprintf("[%d]", v.written)
		if v.schema.typ == TypeStruct && v.written < v.partCount {
			name = v.schema.fields[v.written].Name
		}
		path = append(path, name)
	}
	return path
}

func (w *Writer) fail(format string, args ...any) {
	if w.err == nil {
		w.err = &ValueError{Path: w.path(), Problem: fmt.Sprintf(format, args...)}
	}
}

// isWholeValue reports whether the next call writes the whole value, and not a part of it.
func (w *Writer) isWholeValue() bool {
	return len(w.open) == 0
}

// nextSchema returns the schema of the next part.
func (w *Writer) nextSchema() *Schema {
	v := &w.open[len(w.open)-1]
	switch {
	case v.schema.typ == TypeStruct:
		return v.schema.fields[v.written].Schema
	case v.schema.typ == TypeMap && v.written%2 == 0:
		return v.schema.keys
	}
	return v.schema.elem
}

// begin starts a value that is not null, and returns its schema. It returns nil after a mistake.
func (w *Writer) begin() *Schema {
	if w.err != nil {
		return nil
	}
	if w.isDone {
		w.fail("written beyond the end of %s", w.schema)
		return nil
	}
	if w.isWholeValue() {
		if w.schema == nil {
			w.fail("a value without a schema is written with Any or Encoded")
		}
		return w.schema
	}

	s := w.nextSchema()
	if s.optional {
		w.buf = append(w.buf, notNullMarker)
	}
	return s
}

// end is called when a value is complete. It also ends the arrays, maps and structs whose last part it was.
func (w *Writer) end() {
	for len(w.open) > 0 {
		v := &w.open[len(w.open)-1]
		if v.written++; v.written < v.partCount {
			return
		}
		if v.schema.typ != TypeStruct {
			w.buf = AppendEnd(w.buf)
		}
		w.open = w.open[:len(w.open)-1]
	}
	w.isDone = true
}

// Null writes a null, or the default of a schema that is not optional.
func (w *Writer) Null() {
	switch {
	case w.err != nil:
		return
	case w.isDone:
		w.fail("written beyond the end of %s", w.schema)
		return
	case w.isWholeValue():
		w.fail("Null is only for parts of a value: for null as the whole value, write nothing")
		return
	}
	s := w.nextSchema()
	buf, err := AppendNested(w.buf, Value{schema: s})
	if err != nil {
		w.fail("null for %s, which is not optional", s)
		return
	}
	w.buf = buf
	w.end()
}

// Int64 writes an integer of any size.
func (w *Writer) Int64(v int64) {
	s := w.begin()
	switch {
	case s == nil:
	case s.typ > TypeInt64:
		w.fail("an integer for %s", s)
	case s.typ != TypeInt64 && !fitsInto(s.typ, v):
		w.fail("%d does not fit %s", v, s)
	default:
		w.buf = AppendInt(w.buf, v)
		w.end()
	}
}

// Float64 writes a float of any size.
func (w *Writer) Float64(v float64) {
	s := w.begin()
	switch {
	case s == nil:
	case s.typ == TypeFloat64:
		w.buf = AppendFloat64(w.buf, v)
		w.end()
	case s.typ == TypeFloat32:
		w.buf = AppendFloat32(w.buf, float32(v))
		w.end()
	default:
		w.fail("a float for %s", s)
	}
}

// Bool writes a boolean.
func (w *Writer) Bool(v bool) {
	s := w.begin()
	switch {
	case s == nil:
	case s.typ != TypeBoolean:
		w.fail("a boolean for %s", s)
	default:
		w.buf = AppendBool(w.buf, v)
		w.end()
	}
}

// Text writes a string.
func (w *Writer) Text(v string) {
	if w.beginText(len(v)) {
		w.buf = append(w.buf, v...)
		w.end()
	}
}

// TextBytes writes a string that is given as UTF-8.
func (w *Writer) TextBytes(v []byte) {
	if w.beginText(len(v)) {
		w.buf = append(w.buf, v...)
		w.end()
	}
}

func (w *Writer) beginText(length int) (ok bool) {
	isWhole := w.isWholeValue()
	s := w.begin()
	if s == nil {
		return false
	}
	if s.typ != TypeString {
		w.fail("a string for %s", s)
		return false
	}
	if !isWhole {
		w.buf = AppendInt(w.buf, int64(length))
	}
	return true
}

// Bytes writes bytes.
func (w *Writer) Bytes(v []byte) {
	isWhole := w.isWholeValue()
	s := w.begin()
	switch {
	case s == nil:
	case s.typ != TypeBytes:
		w.fail("bytes for %s", s)
	default:
		if !isWhole {
			w.buf = AppendInt(w.buf, int64(len(v)))
		}
		w.buf = append(w.buf, v...)
		w.end()
	}
}

// Struct begins a struct, whose fields are written next. It is not needed if the whole value is a struct.
func (w *Writer) Struct() {
	if s := w.beginParts(TypeStruct); s != nil {
		w.openParts(s, len(s.fields))
	}
}

// Array begins an array of n elements, which are written next.
func (w *Writer) Array(n int) {
	if s := w.beginParts(TypeArray); s != nil {
		if n > 0 {
			w.buf = AppendBlock(w.buf, n)
		}
		w.openParts(s, n)
	}
}

// Map begins a map of n entries. Each is written as its key and then its value.
func (w *Writer) Map(n int) {
	if s := w.beginParts(TypeMap); s != nil {
		if n > 0 {
			w.buf = AppendBlock(w.buf, n)
		}
		w.openParts(s, 2*n)
	}
}

// beginParts is begin for a value that has parts.
func (w *Writer) beginParts(t Type) *Schema {
	s := w.begin()
	switch {
	case s == nil:
		return nil
	case s.typ != t:
		w.fail("a %s for %s", t, s)
		return nil
	case len(w.open) > MaxSchemaDepth:
		w.fail("nested too deep")
		return nil
	}
	return s
}

func (w *Writer) openParts(s *Schema, partCount int) {
	if partCount > 0 {
		w.open = append(w.open, openValue{schema: s, partCount: partCount})
		return
	}
	if s.typ != TypeStruct {
		w.buf = AppendEnd(w.buf)
	}
	w.end()
}

// Value writes an encoded value as the next part. Its schema must be that of the part, but it does not matter whether
// the schemas are optional. Only the types are checked.
func (w *Writer) Value(v Value) {
	switch {
	case w.err != nil:
		return
	case w.isDone:
		w.fail("written beyond the end of %s", w.schema)
		return
	case w.isWholeValue():
		w.fail("Value is only for parts of a value: an encoded whole value is written with Encoded")
		return
	}

	s := w.nextSchema()
	if v.schema != s && (v.schema == nil || v.schema.typ != s.typ) {
		w.fail("a value of %s for %s", v.schema, s)
		return
	}

	buf, err := AppendNested(w.buf, Value{s, v.data})
	if err != nil {
		w.fail("%s", err)
		return
	}

	w.buf = buf
	w.end()
}

// Any writes a Go value, see [Append]. If nothing was written yet and the value is a struct, it becomes the
// whole value. Nil is null, and counts as a struct here: use Null if only the first field of a struct is null.
func (w *Writer) Any(value any) {
	if w.err != nil {
		return
	}
	if w.isUntouched() && representsStruct(value) {
		w.open = w.open[:0] // Reset has begun a struct
	}

	switch {
	case w.isDone:
		w.fail("written beyond the end of %s", w.schema)
	case w.isWholeValue():
		if value != nil {
			w.buf, w.err = Append(w.buf[:0], w.schema, value)
			w.isDone = true
		}
	default:
		buf, err := AppendField(w.buf, w.nextSchema(), value)
		if err != nil {
			w.fail("%s", err)
			return
		}
		w.buf = buf
		w.end()
	}
}

// Encoded sets the whole value to one that is already encoded, as by [Append]. It is not checked. Nil is null.
func (w *Writer) Encoded(value []byte) {
	if w.err != nil {
		return
	}
	w.open = w.open[:0]
	w.buf = append(w.buf[:0], value...)
	w.isDone = value != nil
}
