package avrorow

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/repeated"
)

// step says how values of one Avro schema are rewritten into our encoding.
type step struct {
	kind         stepKind
	schema       *connectapi.Schema // of the result
	isNullSecond bool               // Avro has the null of an optional value as the second branch of the union

	parts   []*step  // of a struct, of the elements of a list, or of the branches of a union, where nil is null
	symbols []string // of an enum
	size    int      // of fixed

	schemaCount int // of the schemas of which this one consists, itself included

	runs []fieldRun       // of a struct
	last *repeated.Struct // of a struct
}

// fieldRun is a run of fields that are copied, and the field after them.
type fieldRun struct {
	first, end int
	next       *step // of the field at end, which is rewritten; nil after the last field
}

// fieldRuns divides the fields of a struct into runs.
func fieldRuns(fields []*step) []fieldRun {
	var runs []fieldRun
	first := 0
	for i, field := range fields {
		if !field.isCopied() {
			runs = append(runs, fieldRun{first, i, field})
			first = i + 1
		}
	}
	return append(runs, fieldRun{first, len(fields), nil})
}

type stepKind int

const (
	copyStep   stepKind = iota // the encodings are the same
	structStep                 // some fields are different
	listStep                   // an array or a map with elements that are different
	enumStep
	fixedStep
	unionStep
)

// isCopied reports whether both encodings of the values are the same.
func (s *step) isCopied() bool { return s.kind == copyStep && !s.isNullSecond }

// simplified returns a step that copies, if all parts are copied. It also counts the schemas.
func (s *step) simplified() *step {
	s.schemaCount = 1
	isCopied := s.kind != unionStep
	for _, part := range s.parts {
		if part == nil { // the null of a union
			continue
		}
		s.schemaCount += max(part.schemaCount, 1)
		isCopied = isCopied && part.isCopied()
	}
	if isCopied {
		return &step{schemaCount: s.schemaCount}
	}

	if s.kind == structStep {
		s.runs, s.last = fieldRuns(s.parts), &repeated.Struct{}
	}
	return s
}

// partsOrNone returns the parts of a record that is an entry of a map, or none if it is copied as a whole.
func (s *step) partsOrNone() []*step {
	if s.kind == structStep {
		return s.parts
	}
	return nil
}

// rewriter copies a value and changes it on the way. What was read but not written yet is copied by flush.
type rewriter struct {
	src    []byte
	reader connectapi.Reader
	dst    []byte
	copied int // src is written up to here

	maxSize  int // of dst
	isToAvro bool
	err      error
}

// reset prepares the rewriter for a value.
func (w *rewriter) reset(dst, src []byte) {
	w.src, w.dst, w.copied, w.err = src, dst, 0, nil
	w.maxSize = maxSize
	w.reader.Reset(src)
}

// flush writes everything that was read.
func (w *rewriter) flush() { w.copyUpTo(w.reader.Offset()) }

func (w *rewriter) copyUpTo(offset int) {
	w.dst = append(w.dst, w.src[w.copied:offset]...)
	w.copied = offset
}

// skip leaves out what was read since the last flush.
func (w *rewriter) skip() { w.copied = w.reader.Offset() }

// maxSize bounds a rewritten value. The names of an enum's symbols can make it many times as long as the data.
const maxSize = 64 << 20

func (w *rewriter) failed() bool {
	if len(w.dst) > w.maxSize {
		w.fail("the value is longer than %.3g MiB", float64(w.maxSize)/(1<<20))
	}
	return w.err != nil || w.reader.Err() != nil
}

func (w *rewriter) fail(format string, args ...any) {
	if w.err == nil {
		w.err = fmt.Errorf(format, args...)
	}
}

// value rewrites a value that is part of another one.
func (w *rewriter) value(s *step) {
	if s.isCopied() {
		w.reader.Skip(s.schema)
		return
	}
	if s.kind == unionStep {
		w.union(s)
		return
	}
	if s.schema.Optional() && !w.optional(s.isNullSecond) {
		return
	}
	w.present(s)
}

// optional rewrites what comes before an optional value. It returns false if the value is null.
func (w *rewriter) optional(isNullSecond bool) bool {
	if !isNullSecond {
		return w.reader.Union()
	}

	w.flush()
	isFirst := !w.reader.Union()
	w.skip()
	if w.failed() {
		return false
	}

	// The first branch has the number 0. In the one encoding that is null, and in the other one the value.
	isPresent := isFirst != w.isToAvro
	if isFirst {
		w.dst = connectapi.AppendNotNull(w.dst)
	} else {
		w.dst = connectapi.AppendNull(w.dst)
	}
	return isPresent
}

// present rewrites a value that is not null.
func (w *rewriter) present(s *step) {
	switch s.kind {
	case copyStep:
		w.reader.SkipPresent(s.schema)
	case structStep:
		w.structure(s)
	case listStep:
		w.list(s)
	case enumStep:
		w.enum(s)
	case fixedStep:
		w.fixed(s)
	}
}

func (w *rewriter) structure(s *step) {
	w.flush() // so that the result of this struct is a part of its own
	start, dstStart := w.reader.Offset(), len(w.dst)
	if rewritten, length := s.last.Next(w.src[start:]); length > 0 {
		w.reader.Advance(length)
		w.skip()
		w.dst = append(w.dst, rewritten...)
		return
	}

	for _, run := range s.runs {
		w.reader.SkipFields(s.schema, run.first, run.end)
		if run.next != nil {
			w.value(run.next)
		}
		if w.failed() {
			return
		}
	}
	w.flush()
	s.last.Remember(w.src[start:w.reader.Offset()], w.dst[dstStart:])
}

// list rewrites an array or a map. Avro may write the size of a block, which would not be right any more.
func (w *rewriter) list(s *step) {
	for {
		w.flush()
		count := w.reader.Int()
		if count < 0 {
			count = -count
			w.reader.Int()
		}
		w.skip()
		if count < 0 || count > int64(w.reader.Len()) {
			w.fail("a block of %d elements with %d bytes left", count, w.reader.Len())
		}
		if w.failed() {
			return
		}
		if count == 0 {
			w.dst = connectapi.AppendEnd(w.dst)
			return
		}

		w.dst = connectapi.AppendBlock(w.dst, int(count))
		for range count {
			for _, part := range s.parts {
				w.value(part)
			}
			if w.failed() {
				return
			}
		}
	}
}

func (w *rewriter) enum(s *step) {
	w.flush()
	i := w.reader.Int()
	w.skip()
	if w.failed() {
		return
	}
	if i < 0 || i >= int64(len(s.symbols)) {
		w.fail("an enum has no symbol %d, only %d symbols", i, len(s.symbols))
		return
	}
	w.dst = connectapi.AppendString(w.dst, s.symbols[i])
}

func (w *rewriter) fixed(s *step) {
	w.flush()
	if s.size > w.reader.Len() {
		w.fail("%d bytes wanted, %d left", s.size, w.reader.Len())
		return
	}
	w.dst = connectapi.AppendInt(w.dst, int64(s.size))
	w.reader.Advance(s.size)
}

// union rewrites a union with several types: into a struct of which one field is not null.
func (w *rewriter) union(s *step) {
	w.flush()
	branch := w.reader.Int()
	w.skip()
	if w.failed() {
		return
	}
	if branch < 0 || branch >= int64(len(s.parts)) {
		w.fail("a union has no branch %d, only %d branches", branch, len(s.parts))
		return
	}
	if s.parts[branch] == nil {
		w.dst = connectapi.AppendNull(w.dst)
		return
	}

	if s.schema.Optional() {
		w.dst = connectapi.AppendNotNull(w.dst)
	}
	for i, part := range s.parts {
		switch {
		case part == nil:
		case i != int(branch):
			w.dst = connectapi.AppendNull(w.dst)
		default:
			w.dst = connectapi.AppendNotNull(w.dst)
			w.present(part)
			w.flush()
		}
	}
}

// isUnchanged reports whether the result would be a copy.
func (w *rewriter) isUnchanged() bool { return w.copied == 0 && len(w.dst) == 0 }

// check returns an error if the value could not be read to its end.
func (w *rewriter) check() error {
	switch {
	case w.err != nil:
		return w.err
	case w.reader.Err() != nil:
		return w.reader.Err()
	case w.reader.Len() > 0:
		return fmt.Errorf("%d bytes too many", w.reader.Len())
	}
	return nil
}
