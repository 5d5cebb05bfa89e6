package encoding

import (
	"io"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// lineBufferBytes is the largest buffer that a lineEncoder keeps between batches.
const lineBufferBytes = 64 << 10

// LineSyntax describes a file with one line for each row.
type LineSyntax struct {
	AppendLine func(dst []byte, v connectapi.Value, r *connectapi.Record) ([]byte, error)

	Start   string // before the first line
	Between string // between two lines
	End     string // after the last line
}

// NewLines returns an encoder for a file with one line for each row.
func NewLines(out io.Writer, syntax LineSyntax) Encoder {
	return &lineEncoder{syntax: syntax, out: out}
}

// lineEncoder writes a file with one line for each row.
type lineEncoder struct {
	syntax LineSyntax
	out    io.Writer

	lines     int
	buffer    []byte // the staged lines
	lastStart int    // where the last staged line begins in buffer, with what stands before it
}

func (e *lineEncoder) Stage(v connectapi.Value, r *connectapi.Record) error {
	before := e.syntax.Between
	if e.lines == 0 {
		before = e.syntax.Start
	}

	buffer, err := e.syntax.AppendLine(append(e.buffer, before...), v, r)
	if err != nil {
		return err
	}
	e.lastStart, e.buffer = len(e.buffer), buffer
	e.lines++
	return nil
}

func (e *lineEncoder) Unstage() {
	e.buffer = e.buffer[:e.lastStart]
	e.lines--
}

func (e *lineEncoder) Drain() error {
	if _, err := e.out.Write(e.buffer); err != nil {
		return err
	}

	e.buffer = e.buffer[:0]
	if cap(e.buffer) > lineBufferBytes {
		e.buffer = nil
	}
	return nil
}

func (e *lineEncoder) Spill() error {
	return e.Drain()
}

func (e *lineEncoder) Memory() (fixed, buffered int64) {
	return lineBufferBytes, 0
}

func (e *lineEncoder) Close([]Metadata) error {
	e.buffer = append(e.buffer, e.syntax.End...)
	return e.Drain()
}
