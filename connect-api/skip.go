package connectapi

import "encoding/binary"

// Code that looks for one field of a value skips the fields before it. So skipping is as important for the speed of
// transforms and converters as encoding is. Every schema has the steps for that in a list, which is faster to follow than
// the schemas of its fields. Skip tries that first, and then skipSlowly, which explains errors. Neither calls Skip for the
// parts of a value: each level of nesting would then be walked twice.

// skipStep skips a value, or what precedes the fields of a struct. Those have steps of their own, which follow.
type skipStep struct {
	kind     skipKind
	optional bool
	size     uint8   // of skipFixed
	next     uint32  // the position of the step after the value: where to go on if it is null
	schema   *Schema // of skipOther
}

type skipKind uint8

const (
	skipNumber skipKind = iota // a varint
	skipFixed                  // a fixed number of bytes
	skipText                   // a length and so many bytes
	skipStruct                 // the steps of the fields follow
	skipOther                  // arrays, maps, and structs in a struct with too many steps
)

// maxSkipSteps bounds the steps of a schema. Structs within structs repeat theirs on every level.
const maxSkipSteps = 4096

// addSkipSteps fills s.skipSteps, and for a struct s.fieldSteps.
func (s *Schema) addSkipSteps() {
	s.skipSteps = []skipStep{s.skipStep()}
	if s.typ == TypeStruct {
		for _, f := range s.fields {
			s.fieldSteps = append(s.fieldSteps, uint32(len(s.skipSteps)))
			nested := f.Schema.skipSteps
			if len(s.skipSteps)+len(nested)+len(s.fields) > maxSkipSteps {
				nested = []skipStep{{kind: skipOther, next: 1, schema: f.Schema, optional: f.Schema.optional}}
			}
			first := uint32(len(s.skipSteps))
			for _, step := range nested {
				step.next += first
				s.skipSteps = append(s.skipSteps, step)
			}
		}
		s.fieldSteps = append(s.fieldSteps, uint32(len(s.skipSteps))) // where the last field ends
	}
	s.skipSteps[0].next = uint32(len(s.skipSteps))
}

func (s *Schema) skipStep() skipStep {
	step := skipStep{optional: s.optional}
	switch s.typ {
	case TypeInt8, TypeInt16, TypeInt32, TypeInt64:
		step.kind = skipNumber
	case TypeBoolean:
		step.kind, step.size = skipFixed, 1
	case TypeFloat32:
		step.kind, step.size = skipFixed, 4
	case TypeFloat64:
		step.kind, step.size = skipFixed, 8
	case TypeString, TypeBytes:
		step.kind = skipText
	case TypeStruct:
		step.kind = skipStruct
	default:
		step.kind, step.schema = skipOther, s
	}
	return step
}

// skipFast returns the offset that follows a value, which begins at off and is part of another value. It returns -1
// if skipSlowly has to be used.
func skipFast(b []byte, off int, s *Schema) int {
	return followSteps(b, off, s.skipSteps, 0, len(s.skipSteps))
}

// skipFastPresent is skipFast for a value that is not null, after the marker that precedes it if its schema is optional.
func skipFastPresent(b []byte, off int, s *Schema) int {
	if s.typ == TypeStruct {
		return followSteps(b, off, s.skipSteps, 1, len(s.skipSteps))
	}
	step := s.skipSteps[0]
	step.optional = false
	return followSteps(b, off, []skipStep{step}, 0, 1)
}

// skipFieldsFast returns the offset of a field in a struct that begins at off, or -1 if Skip has to be used.
func skipFieldsFast(b []byte, off int, s *Schema, field int) int {
	if field == 0 {
		return off
	}
	return followSteps(b, off, s.skipSteps, 1, int(s.fieldSteps[field]))
}

// followSteps follows the steps from i to end.
func followSteps(b []byte, off int, steps []skipStep, i, end int) int {
	steps = steps[:end]
	for {
		off, i = followPlainSteps(b, off, steps, i)
		if off < 0 || off > len(b) {
			return -1
		}
		if i >= end {
			return off
		}

		if s := steps[i].schema; s.typ == TypeStruct {
			off = skipFastPresent(b, off, s)
		} else {
			off = skipFastBlocks(b, off, s)
		}
		if off < 0 {
			return -1
		}
		i++
	}
}

// followPlainSteps follows steps until their end, or until it has found the value of a step of the kind skipOther. It
// returns the offset and the step at which it stopped. It calls no function, so that its variables stay in registers.
func followPlainSteps(b []byte, off int, steps []skipStep, i int) (int, int) {
	for i < len(steps) {
		step := &steps[i]
		if step.optional {
			if off >= len(b) {
				return -1, i
			}
			marker := b[off]
			off++
			if marker == nullMarker {
				i = int(step.next)
				continue
			}
			if marker != notNullMarker {
				return -1, i
			}
		}
		i++

		switch step.kind {
		case skipNumber:
			last := off + binary.MaxVarintLen64 - 2
			for off < len(b) && b[off] >= 0x80 && off < last {
				off++
			}
			if off >= len(b) {
				return -1, i
			}
			if b[off] >= 0x80 { // the tenth byte is the last one, and has one bit
				off++
				if off >= len(b) || b[off] > 1 {
					return -1, i
				}
			}
			off++

		case skipFixed:
			off += int(step.size)

		case skipText:
			if off >= len(b) {
				return -1, i
			}
			length, width := uint64(b[off]), 1 // zigzag: twice the length
			if length >= 0x80 {
				length, width = binary.Uvarint(b[off:])
			}
			isNegative := length&1 != 0
			if width <= 0 || isNegative || length>>1 > uint64(len(b)-off-width) {
				return -1, i
			}
			off += width + int(length>>1)

		case skipOther:
			return off, i - 1
		}
	}
	return off, i
}

// skipFastBlocks is skipFastPresent for an array or a map.
func skipFastBlocks(b []byte, off int, s *Schema) int {
	r := Reader{buf: b, off: off}
	for {
		count := r.nextElements(s)
		if r.err != nil {
			return -1
		}
		if count == 0 {
			return r.off
		}

		for range count {
			if s.keys != nil {
				if r.off = skipFast(b, r.off, s.keys); r.off < 0 {
					return -1
				}
			}
			if r.off = skipFast(b, r.off, s.elem); r.off < 0 {
				return -1
			}
		}
	}
}

// Skip skips a value that is part of another one.
func (r *Reader) Skip(s *Schema) {
	if r.err != nil {
		return
	}
	if end := skipFast(r.buf, r.off, s); end >= 0 {
		r.off = end
		return
	}
	r.skipSlowly(s)
}

// SkipPresent skips a value that is part of another one, for which [Reader.Union] has returned true, or whose schema is
// not optional.
func (r *Reader) SkipPresent(s *Schema) {
	if r.err != nil {
		return
	}
	if end := skipFastPresent(r.buf, r.off, s); end >= 0 {
		r.off = end
		return
	}
	r.skipSlowlyPresent(s)
}

// SkipFields skips the fields of a struct from the index first, at which the reader must be, to the one before end.
func (r *Reader) SkipFields(s *Schema, first, end int) {
	if r.err != nil || first == end {
		return
	}
	if off := followSteps(r.buf, r.off, s.skipSteps, int(s.fieldSteps[first]), int(s.fieldSteps[end])); off >= 0 {
		r.off = off
		return
	}
	for _, f := range s.fields[first:end] {
		r.skipSlowly(f.Schema)
	}
}

// skipSlowly is Skip without skipFast.
func (r *Reader) skipSlowly(s *Schema) {
	if s.optional && !r.Union() { // it is null
		return
	}
	r.skipSlowlyPresent(s)
}

// skipSlowlyPresent is SkipPresent without skipFast.
func (r *Reader) skipSlowlyPresent(s *Schema) {
	switch s.typ {
	case TypeInt8, TypeInt16, TypeInt32, TypeInt64:
		r.Uvarint()
	case TypeFloat32:
		r.next(4)
	case TypeFloat64:
		r.next(8)
	case TypeBoolean:
		r.next(1)
	case TypeString, TypeBytes:
		r.Bytes()
	case TypeStruct:
		for i := range s.fields {
			r.skipSlowly(s.fields[i].Schema)
			if r.err != nil {
				return
			}
		}
	case TypeArray, TypeMap:
		r.skipBlocksSlowly(s)
	}
}

// skipBlocksSlowly skips an array or a map.
func (r *Reader) skipBlocksSlowly(s *Schema) {
	for {
		count := r.nextElements(s)
		if count == 0 {
			return
		}
		for range count {
			if s.keys != nil {
				r.skipSlowly(s.keys)
			}
			r.skipSlowly(s.elem)
			if r.err != nil {
				return
			}
		}
	}
}

// nextElements returns how many elements of an array, or entries of a map, have to be skipped one by one before it is
// called again. It returns 0 at the end. Blocks that can be skipped as a whole are skipped.
func (r *Reader) nextElements(s *Schema) int {
	for {
		count, size := r.readBlock(s)
		switch {
		case count == 0:
			return 0
		case size >= 0:
			r.next(size) // whether it is correct is only checked when the value is decoded
		case s.minElementSize() > 0:
			return count
		} // else the elements take no bytes
	}
}
