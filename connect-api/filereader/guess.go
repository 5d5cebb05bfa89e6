package filereader

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
)

// The pass over a large text takes almost as long as reading its records, and nearly always learns nothing after the first rows.
// So a caller that can take rows back may have the pass stop after a sample. Its state is then a guess. The readers of the records
// do the rest of the pass on the way, each from a copy of that state. If none of them learns anything that affects a type, a value
// or a note, the guess is what the whole pass would have found (I5). Otherwise the reader fails with ErrWrongGuess.
//
// The caller then opens the file again without a guess. So that this does not cost a whole pass, the readers record each stretch
// that has fitted the guess, and the second pass skips those that follow the sample without a gap.
//
// The pieces of a guess are guessed too, since a line end may be within quotes. The reader of each piece checks that a record ends
// exactly where the next piece begins. The lines before a piece are not counted, which is why any error of the content counts as
// a wrong guess. The second attempt meets the error again, and knows its line.

// ErrWrongGuess is the cause of the [*Error] with which a reader fails if a file contradicts the sample of [Options.Guesses].
var ErrWrongGuess = errors.New("the file does not fit the types of its first rows")

// guess has the state of a pass after its sample, as far as the other fields of a [Profile] lack it.
type guess struct {
	SampleEnd int64 `json:"sample_end"`

	FewestCells int   `json:"fewest_cells,omitempty"` // see tableEnd
	EndLine     int64 `json:"end_line,omitempty"`

	Members []guessedMember `json:"members,omitempty"` // of JSON, for each field of the schema
}

// IsGuess reports whether the profile is that of a sample. A nil profile is no guess.
func (p *Profile) IsGuess() bool { return p != nil && p.guess != nil }

// stretch is a run of records that fit a guess. It has what a pass would have counted in them.
type stretch struct {
	End     int64 `json:"end"`
	Lines   int64 `json:"lines"`
	Records int64 `json:"records"`

	FewestCells int           `json:"fewest_cells,omitempty"`
	Columns     []columnCount `json:"columns,omitempty"` // of CSV
}

func (f *file) stretchPath(offset int64) string { return fmt.Sprintf("%s.%d", f.CheckedPath, offset) }

// usesSample reports whether a pass may stop after its sample, or may go on from a guess. A part is read from a temporary file,
// which has cost far more than a pass.
func (f *file) usesSample() bool {
	return (f.Guesses || f.CheckedPath != "") && f.Schema == nil && f.Part == Part{}
}

// guessable is a [profiler] that can stop after a sample.
type guessable[P any] interface {
	// fits reports whether a fork has learned nothing that affects a type, a value or a note of its own.
	fits(fork P) bool

	// skip adds the counts of a stretch, so that the pass need not read its records again.
	skip(*stretch)
}

// useSample reads the sample. Then it either guesses the pieces, or skips what the readers of an earlier guess have checked.
// It returns io.EOF if the sample is the whole text.
func (p *pass[P]) useSample(g guessable[P]) (err error) {
	if p.pieces[0].Records, err = stepTo(p.profiler, p.text, p.file.sizes.sampleBytes); err != nil {
		return err
	}
	if !p.file.Guesses {
		return p.skipChecked(g)
	}

	if g.fits(p.profiler) { // it does not if the sample has a note that depends on the rest
		if pieces := p.guessPieces(g); pieces != nil {
			p.pieces, p.isGuess = pieces, true
		}
	}
	return p.file.err
}

// guessPieces returns pieces whose records are estimated. It returns nil if the guess is already known to be wrong.
func (p *pass[P]) guessPieces(g guessable[P]) []Piece {
	f := p.file
	recordsPerByte := float64(p.pieces[0].Records) / float64(p.at.Offset)
	if f.packedBytes != nil {
		expansion := float64(p.at.Offset+int64(len(p.unread()))) / float64(f.packedBytes())
		return []Piece{{Records: int64(recordsPerByte * expansion * float64(f.Size))}}
	}
	if !p.isPlain {
		return nil
	}

	// Totals, notes and rows that are cut off stand at the end.
	buffer := make([]byte, f.sizes.probeBytes)
	lastProbe := max(f.Size-int64(len(buffer)), 0)
	if p.probe(g, buffer, lastProbe) == 0 {
		return nil
	}

	pieces := []Piece{{}}
	for {
		last := &pieces[len(pieces)-1]
		offset := max(last.From.Offset+f.sizes.pieceBytes, p.at.Offset)
		if offset >= lastProbe {
			last.Records = int64(recordsPerByte * float64(f.Size-last.From.Offset))
			return pieces
		}

		end := p.probe(g, buffer, offset)
		if end == 0 {
			return nil
		}
		last.Records = int64(recordsPerByte * float64(end-last.From.Offset))
		pieces = append(pieces, Piece{From: Position{Offset: end}})
	}
}

// probe reads the records at an offset, and returns the end of the last one, or 0 unless they fit the guess. The first lines may be
// the rest of a record, so it tries several of them. A parser that has begun within quotes usually finds its way back soon, which
// makes the end of the last record a better guess than the start of the first.
func (p *pass[P]) probe(g guessable[P], buffer []byte, offset int64) (end int64) {
	const maxLines = 100
	size, _ := p.file.ReadAt(buffer, offset) // the file notes an error
	ahead := text{lineEnd: p.lineEnd, err: errEndOfBuffer, buffer: buffer[:size], at: Position{Offset: offset}}
	if offset+int64(size) == p.file.Size {
		ahead.err = io.EOF
	}

	for range maxLines {
		skipped := bytes.IndexByte(ahead.unread(), p.lineEnd) + 1
		if skipped == 0 {
			break
		}
		ahead.advance(skipped, 1)

		t := ahead
		t.file = &file{Options: p.file.Options, notes: slices.Clip(p.file.notes)}
		fork := p.profiler.fork(&t)
		err := fork.step()
		for end = 0; err == nil; err = fork.step() {
			end = t.at.Offset
		}

		if err == ahead.err && len(t.file.notes) == len(p.file.notes) && g.fits(fork) { //nolint:errorlint // a wrapped one is no end
			return end
		}
		if t.at.Row > ahead.at.Row+maxLines && err != ahead.err { //nolint:errorlint // the same
			break // no other first line avoids that row
		}
	}
	return 0
}

// skipChecked moves behind the stretches that follow the sample.
func (p *pass[P]) skipChecked(g guessable[P]) error {
	to := Position{Offset: p.at.Offset, Row: p.at.Row}
	for {
		var s stretch
		encoded, err := os.ReadFile(p.file.stretchPath(to.Offset))
		if err != nil || json.Unmarshal(encoded, &s) != nil || s.End <= to.Offset {
			break
		}

		if p.isPieceDue(to.Offset) {
			p.pieces = append(p.pieces, Piece{From: to})
		}
		g.skip(&s)
		p.pieces[len(p.pieces)-1].Records += s.Records
		to.Offset, to.Row = s.End, to.Row+s.Lines
	}

	switch {
	case to.Offset == p.at.Offset:
		return nil
	case p.isPlain:
		p.seek(to)
		p.lacksChecksums = true
		return nil
	}
	_, err := p.skipTo(to.Offset)
	p.at.Row = to.Row
	return err
}

// witness goes on with the pass of a guess, in the records that a decoder reads.
type witness interface {
	// addLast adds the decoder's last record. If isInVectors is set, each converter has seen its value.
	addLast(isInVectors bool)

	// conclude reports whether the records so far fit the guess, and puts their counts into a stretch. Then it forgets them.
	conclude(*stretch) bool
}

// guessCheck checks that the records of a reader fit a guess.
type guessCheck struct {
	text    *text
	witness witness
	notes   int // that the file had before its first record

	from, to Position // of the present stretch
	records  int64
}

// checkOf returns nil unless a decoder has the profile of a guess.
func checkOf(d decoder, f *file) *guessCheck {
	if !f.Profile.IsGuess() {
		return nil
	}

	c := &guessCheck{notes: len(f.notes)}
	switch d := d.(type) {
	case *csvDecoder:
		c.text, c.witness = d.text, newCSVWitness(d)
	case *jsonDecoder:
		c.text, c.witness = d.text, newJSONWitness(d)
	default:
		return nil
	}

	if c.text.isPlain {
		c.text.lacksChecksums, c.text.at.Checksum = true, 0
	}
	if c.from, c.to = c.text.at, c.text.at; f.Until > 0 {
		c.text.endAt(f.Until)
	}
	return c
}

// add adds the record that the decoder has just read.
func (c *guessCheck) add(isInVectors bool) error {
	f := c.text.file
	if c.to = c.text.at; c.to.Offset <= f.Profile.guess.SampleEnd {
		c.from = c.to
		return nil
	}

	c.witness.addLast(isInVectors)
	if c.records++; c.to.Offset-c.from.Offset < f.sizes.pieceBytes {
		return nil
	}
	return c.endStretch()
}

// end is called after the last record. It returns io.EOF if all have fitted.
func (c *guessCheck) end() error {
	if until := c.text.file.Until; until > 0 && c.to.Offset != until {
		return &Error{Err: ErrWrongGuess}
	}
	if err := c.endStretch(); err != nil {
		return err
	}
	return io.EOF
}

func (c *guessCheck) endStretch() error {
	f := c.text.file
	s := stretch{End: c.to.Offset, Lines: c.to.Row - c.from.Row, Records: c.records}
	if !c.witness.conclude(&s) || len(f.notes) > c.notes {
		return &Error{Err: ErrWrongGuess}
	}

	if f.CheckedPath != "" && s.Records > 0 {
		encoded, _ := json.Marshal(s)                                  // numbers always can be
		_ = os.WriteFile(f.stretchPath(c.from.Offset), encoded, 0o600) // without it, a second pass only reads more
	}
	c.from, c.records = c.to, 0
	return nil
}
