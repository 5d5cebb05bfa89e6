package filereader

import (
	"bytes"
	"errors"
	"io"
	"runtime"
	"slices"
	"sync"
)

// The pass that finds the types of a text has to see the rows in their order: a line end may be within quotes, and messages
// name the first line that does not fit. But hardly any row changes what is known. So the pass cuts its buffer into blocks,
// and reads them at the same time, each from a copy of the present state. The result of a block counts only if the block
// before it has ended exactly at its start, and has not changed that state. The others are read again. The outcome is thus
// always that of a single reader (I4).

// passSizes says how a pass divides its work.
type passSizes struct {
	blockBytes, blocks int // that are read at the same time
	pieceBytes         int64
	pieceRows          int64 // of Parquet

	sampleBytes int64 // see guess.go
	probeBytes  int
}

// PieceBytes is about the size of a [Piece] of text.
const PieceBytes = 16 << 20

func usualPassSizes() passSizes {
	const maxCores, blocksPerCore = 8, 4
	return passSizes{
		blockBytes: 512 << 10,
		blocks:     blocksPerCore * min(runtime.GOMAXPROCS(0), maxCores),
		pieceBytes: PieceBytes,
		pieceRows:  100_000,

		sampleBytes: 2 << 20,
		probeBytes:  64 << 10,
	}
}

// Piece is a run of records that a reader can reach without reading those before it.
type Piece struct {
	From    Position
	Records int64 // with the broken rows; in a guess, an estimate
}

// profiler is the state of a pass. P is its own type.
type profiler[P any] interface {
	// step adds the next record, or returns io.EOF.
	step() error

	// fork returns a copy that reads another text.
	fork(*text) P

	// join takes over what a fork has found, and reports whether that could change the results of other forks.
	join(P) (isChanged bool)
}

// pass reads all records of a text.
type pass[P profiler[P]] struct {
	*text
	profiler P
	hasLines bool // records end with a line
	quote    byte // within which they go on; 0: none
	pieces   []Piece

	isGuess bool // it has stopped after its sample
}

// block is a stretch of a text that a fork reads.
type block[P any] struct {
	text     *text
	fork     P
	from, to int64
	records  int64
	err      error
}

var errEndOfBuffer = errors.New("the record does not end within the buffer")

// run returns the pieces of the text.
func (p *pass[P]) run() ([]Piece, error) {
	sizes := p.file.sizes
	p.pieces = []Piece{{}}

	if g, isGuessable := any(p.profiler).(guessable[P]); isGuessable && p.hasLines && p.file.usesSample() {
		switch err := p.useSample(g); {
		case err == io.EOF: //nolint:errorlint // a wrapped one is not the regular end
			return p.pieces, nil
		case err != nil, p.isGuess:
			return p.pieces, err
		}
	}

	// A failed round wastes most of its blocks, so each one in a row doubles the number of blocks that are then read alone.
	const maxBackoff = 128
	for alone, backoff := 1, 1; ; {
		if p.isPieceDue(p.at.Offset) {
			p.pieces = append(p.pieces, Piece{From: p.position()})
		}
		if alone <= 0 && p.hasLines {
			if p.readBlocks() {
				backoff = 1
			} else {
				alone, backoff = backoff, min(2*backoff, maxBackoff)
			}
			continue
		}

		records, err := stepTo(p.profiler, p.text, p.at.Offset+int64(sizes.blockBytes))
		p.pieces[len(p.pieces)-1].Records += records
		if err == io.EOF { //nolint:errorlint // a wrapped one is not the regular end
			return p.pieces, nil
		} else if err != nil {
			return nil, err
		}
		alone--
	}
}

// isPieceDue reports whether a new piece should begin at an offset.
func (p *pass[P]) isPieceDue(offset int64) bool {
	isSeekable := p.isPlain && len(p.file.spools) == 0
	return isSeekable && offset-p.pieces[len(p.pieces)-1].From.Offset >= p.file.sizes.pieceBytes
}

// stepTo adds records until a text has reached or passed an offset.
func stepTo[P profiler[P]](p P, t *text, offset int64) (records int64, _ error) {
	for ; t.at.Offset < offset; records++ {
		if err := p.step(); err != nil && !isBrokenRow(err) {
			return records, err
		}
	}
	return records, nil
}

// readBlocks reads the next blocks at the same time. It reports whether there were any, and all have counted.
func (p *pass[P]) readBlocks() bool {
	blocks := p.cutBlocks()
	var reading sync.WaitGroup
	for _, b := range blocks {
		reading.Go(func() { b.records, b.err = stepTo(b.fork, b.text, b.to) })
	}
	reading.Wait()

	for _, b := range blocks {
		if b.err != nil || b.from != p.at.Offset {
			return false
		}

		p.advance(int(b.text.at.Offset-b.from), int(b.text.at.Row-p.at.Row))
		p.pieces[len(p.pieces)-1].Records += b.records
		for _, n := range b.text.file.notes {
			p.file.addNote(n)
		}
		if p.profiler.join(b.fork) {
			return false
		}
	}
	return len(blocks) > 0
}

// cutBlocks fills the buffer, and divides it.
func (p *pass[P]) cutBlocks() (blocks []*block[P]) {
	sizes := p.file.sizes
	if wanted := sizes.blocks*sizes.blockBytes + sizes.blockBytes/2; p.err == nil && len(p.unread()) < wanted {
		p.buffer = slices.Grow(p.buffer, max(wanted-len(p.buffer), 0))
		p.fill()
	}

	ahead := text{lineEnd: p.lineEnd, err: errEndOfBuffer, buffer: p.unread(), at: p.at}
	for range sizes.blocks {
		rest := ahead.unread()
		size := p.guessRecordEnd(rest, sizes.blockBytes)
		if size == 0 {
			break
		}

		t := ahead
		t.file = &file{Options: p.file.Options}
		blocks = append(blocks, &block[P]{text: &t, fork: p.profiler.fork(&t), from: t.at.Offset, to: t.at.Offset + int64(size)})
		ahead.advance(size, bytes.Count(rest[:size], []byte{p.lineEnd}))
	}
	return blocks
}

// guessRecordEnd returns the first end of a line from an index on that follows an even number of quotes. A stray quote
// misleads that count, so it gives up after some lines. It returns 0 if no line ends there.
func (p *pass[P]) guessRecordEnd(text []byte, from int) (end int) {
	const maxLines = 100
	for quotes, lines := 0, 0; lines < maxLines && from < len(text); lines++ {
		size := bytes.IndexByte(text[from:], p.lineEnd) + 1
		if size == 0 {
			break
		}

		from += size
		if p.quote != 0 {
			quotes += bytes.Count(text[end:from], []byte{p.quote})
		}
		if end = from; quotes%2 == 0 {
			break
		}
	}
	return end
}
