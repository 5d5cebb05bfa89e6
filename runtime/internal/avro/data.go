package avro

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"

	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// maxDataDepth limits the nesting of data, since a record can contain itself.
const maxDataDepth = 1000

var errMalformedData = errors.New("the data does not fit its schema")

// DataAsJSON returns Avro's own JSON encoding of data, which must be exactly one value of the schema. Some values take no
// bytes, so short data can stand for any number of them. It returns an error once the text is longer than maxSize.
func (s *Schema) DataAsJSON(data []byte, maxSize int) ([]byte, error) {
	w := dataWriter{rest: data, maxSize: maxSize}
	w.value(s, 0)
	if w.err == nil && len(w.rest) > 0 {
		w.err = fmt.Errorf("%d bytes too many", len(w.rest))
	}
	if w.err != nil {
		return nil, w.err
	}
	return w.text, nil
}

// dataWriter turns data into JSON. It reads nothing after an error.
type dataWriter struct {
	rest    []byte
	text    []byte
	maxSize int
	err     error
}

func (w *dataWriter) value(s *Schema, depth int) {
	switch {
	case w.err != nil:
	case depth > maxDataDepth:
		w.err = fmt.Errorf("the data is nested deeper than %d", maxDataDepth)
	case len(w.text) > w.maxSize:
		w.err = fmt.Errorf("its JSON would be longer than %d bytes", w.maxSize)
	case s.Kind == Record:
		w.record(s, depth)
	case s.Kind == Union:
		w.union(s, depth)
	case s.Kind == Array || s.Kind == Map:
		w.blocks(s, depth)
	default:
		w.scalar(s)
	}
}

func (w *dataWriter) scalar(s *Schema) {
	var bits [8]byte
	switch s.Kind {
	case Null:
		w.text = append(w.text, "null"...)
	case Boolean:
		copy(bits[:], w.take(1))
		w.text = strconv.AppendBool(w.text, bits[0] != 0)
	case Int, Long:
		w.text = strconv.AppendInt(w.text, w.number(), 10)
	case Float:
		copy(bits[:], w.take(4))
		w.float(float64(math.Float32frombits(binary.LittleEndian.Uint32(bits[:]))), 32)
	case Double:
		copy(bits[:], w.take(8))
		w.float(math.Float64frombits(binary.LittleEndian.Uint64(bits[:])), 64)
	case String:
		w.text = jsonvalue.AppendString(w.text, w.take(w.number()))
	case Bytes:
		w.bytes(w.take(w.number()))
	case Fixed:
		w.bytes(w.take(int64(s.Size)))
	case Enum:
		if i, ok := w.index(len(s.Symbols)); ok {
			w.text = jsonvalue.AppendString(w.text, s.Symbols[i])
		}
	}
}

// float writes NaN and the infinities as strings, since JSON has no such numbers.
func (w *dataWriter) float(f float64, bits int) {
	text := strconv.FormatFloat(f, 'g', -1, bits)
	if math.IsNaN(f) || math.IsInf(f, 0) {
		text = `"` + text + `"`
	}
	w.text = append(w.text, text...)
}

// bytes writes a string with one character for each byte.
func (w *dataWriter) bytes(content []byte) {
	characters := make([]rune, len(content))
	for i, b := range content {
		characters[i] = rune(b)
	}
	w.text = jsonvalue.AppendString(w.text, string(characters))
}

func (w *dataWriter) record(s *Schema, depth int) {
	w.text = append(w.text, '{')
	for i := 0; i < len(s.Fields) && w.err == nil; i++ {
		if i > 0 {
			w.text = append(w.text, ',')
		}
		w.text = append(jsonvalue.AppendString(w.text, s.Fields[i].Name), ':')
		w.value(s.Fields[i].Type, depth+1)
	}
	w.text = append(w.text, '}')
}

// union writes null, or an object that names the type of the value.
func (w *dataWriter) union(s *Schema, depth int) {
	i, ok := w.index(len(s.Branches))
	if !ok {
		return
	}

	branch := s.Branches[i]
	if branch.Kind == Null {
		w.scalar(branch)
		return
	}
	w.text = append(jsonvalue.AppendString(append(w.text, '{'), cmp.Or(branch.Name, string(branch.Kind))), ':')
	w.value(branch, depth+1)
	w.text = append(w.text, '}')
}

// blocks writes an array or a map. Avro has them as blocks that each begin with a count; a count of 0 ends them.
func (w *dataWriter) blocks(s *Schema, depth int) {
	brackets := "[]"
	if s.Kind == Map {
		brackets = "{}"
	}
	w.text = append(w.text, brackets[0])
	start := len(w.text)

	for count := w.number(); count != 0 && w.err == nil; count = w.number() {
		if count < 0 { // the size of the block follows
			count = -count
			w.number()
		}

		for ; count != 0 && w.err == nil; count-- {
			if len(w.text) > start {
				w.text = append(w.text, ',')
			}
			if s.Kind == Map {
				w.text = append(jsonvalue.AppendString(w.text, w.take(w.number())), ':')
			}
			w.value(s.Elem, depth+1)
		}
	}
	w.text = append(w.text, brackets[1])
}

// index reads the number of one of count symbols or branches.
func (w *dataWriter) index(count int) (_ int, ok bool) {
	i := w.number()
	if w.err == nil && (i < 0 || i >= int64(count)) {
		w.err = errMalformedData
	}
	return int(i), w.err == nil
}

// number reads a zigzag varint.
func (w *dataWriter) number() int64 {
	n, size := binary.Varint(w.rest)
	if size == 0 {
		size = -1 // the data has ended
	}
	w.take(int64(size))
	return n
}

func (w *dataWriter) take(size int64) (taken []byte) {
	switch {
	case w.err != nil:
	case size < 0 || size > int64(len(w.rest)):
		w.err = errMalformedData
	default:
		taken, w.rest = w.rest[:size], w.rest[size:]
	}
	return taken
}
