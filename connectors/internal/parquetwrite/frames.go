package parquetwrite

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/compress/huff0"
)

// Zstandard spends most of its time on the search for matches, and many columns have none that are worth a search. Random ids and
// the indexes of a dictionary shrink as much by Huffman coding alone. In prices, foreign keys and timestamps, the only match is that
// each number has the high bytes of those before it. The format has blocks for both cases, but its library has no setting that
// writes only those. RFC 8878 describes the parts of a frame.

const (
	frameMagic = 0xfd2fb528

	// The frame has its size in four bytes, is one segment, and ends with a checksum.
	frameDescriptor = 2<<6 | 1<<5 | 1<<2

	rawBlock, compressedBlock = 0, 2
	blockHeaderBytes          = 3
	blockBytes                = 64 << 10

	// Raw literals have a size of 20 bits. Compressed ones are in four streams, and each of their two sizes has 18 bits.
	rawLiterals, compressedLiterals = 0 | 3<<2, 2 | 3<<2

	// All sequences of a block have the same three codes, which follow these modes.
	constantCodes = 1<<6 | 1<<4 | 1<<2

	wordBytes, minMatchBytes = 8, 3

	// A match refers to a number well before its own, since a reader's processor stalls on bytes that it has only just written.
	matchOffset = 63 * wordBytes

	// A frame's first block with matches states their offset, which takes a byte for each. Later blocks repeat it for free.
	statedOffsetCode, statedOffsetWords = 8, 64
	statedOffsetBits                    = matchOffset + 3 - 1<<statedOffsetCode
)

// frameWriter writes Zstandard frames without a search.
type frameWriter struct {
	huffman  huff0.Scratch
	literals []byte

	frame     []byte
	lastBlock int // where its header is
}

// append appends a page, which must not be empty, as a frame. So many bytes at its end are numbers of 64 bits.
func (w *frameWriter) append(dst, page []byte, numberBytes int) []byte {
	w.frame = append(binary.LittleEndian.AppendUint32(dst, frameMagic), frameDescriptor)
	w.frame = binary.LittleEndian.AppendUint32(w.frame, uint32(len(page)))

	at := min(len(page)-numberBytes+matchOffset, len(page)) // the first numbers have nothing to match
	for block := range slices.Chunk(page[:at], blockBytes) {
		w.addPlainBlock(block)
	}

	for hasOffset := false; at < len(page); {
		size := blockBytes
		if !hasOffset {
			size = statedOffsetWords * wordBytes
		}

		end := min(at+size, len(page))
		switch kept := changingBytes(page[at-matchOffset : end]); {
		case kept > wordBytes-minMatchBytes || end-at < statedOffsetWords*wordBytes:
			end = min(at+blockBytes, len(page))
			w.addPlainBlock(page[at:end])
		default:
			w.addNumbers(page[at:end], kept, hasOffset)
			hasOffset = true
		}
		at = end
	}

	const isLast = 1
	w.frame[w.lastBlock] |= isLast
	frame := binary.LittleEndian.AppendUint32(w.frame, uint32(xxhash.Sum64(page)))
	w.frame = nil
	return frame
}

// changingBytes returns in how many low bytes some numbers differ from each other, and at least 1.
func changingBytes(numbers []byte) int {
	first, differences := binary.LittleEndian.Uint64(numbers), uint64(1)
	for ; len(numbers) >= wordBytes; numbers = numbers[wordBytes:] {
		differences |= binary.LittleEndian.Uint64(numbers) ^ first
	}
	return (bits.Len64(differences) + 7) / 8
}

func (w *frameWriter) appendNumber(n, size int) {
	w.frame = binary.LittleEndian.AppendUint64(w.frame, uint64(n))[:len(w.frame)+size]
}

func (w *frameWriter) beginBlock() {
	w.lastBlock = len(w.frame)
	w.appendNumber(0, blockHeaderBytes)
}

func (w *frameWriter) endBlock(kind int) {
	header := kind<<1 | (len(w.frame)-w.lastBlock-blockHeaderBytes)<<3
	copy(w.frame[w.lastBlock:], []byte{byte(header), byte(header >> 8), byte(header >> 16)})
}

// appendCompressed appends literals with Huffman coding, and reports whether that has made them smaller.
func (w *frameWriter) appendCompressed(literals []byte) bool {
	const headerBytes, minLiterals = 5, 1 << 10
	if len(literals) < minLiterals {
		return false
	}

	w.huffman.Reuse, w.huffman.WantLogLess = huff0.ReusePolicyNone, 4 // it has to save a sixteenth
	compressed, _, err := huff0.Compress4X(literals, &w.huffman)
	if err != nil {
		return false
	}
	w.appendNumber(compressedLiterals|len(literals)<<4|len(compressed)<<22, headerBytes)
	w.frame = append(w.frame, compressed...)
	return true
}

// addPlainBlock adds a block without matches.
func (w *frameWriter) addPlainBlock(block []byte) {
	const noSequences = 0
	if w.beginBlock(); w.appendCompressed(block) {
		w.frame = append(w.frame, noSequences)
		w.endBlock(compressedBlock)
		return
	}

	w.frame = append(w.frame, block...)
	w.endBlock(rawBlock)
}

// addNumbers adds a block with a sequence for each number: some literals, and a match with the rest of an earlier number.
func (w *frameWriter) addNumbers(numbers []byte, kept int, hasOffset bool) {
	count := len(numbers) / wordBytes
	literals := slices.Grow(w.literals[:0], len(numbers))[:len(numbers)]
	for i := range count {
		binary.LittleEndian.PutUint64(literals[i*kept:], binary.LittleEndian.Uint64(numbers[i*wordBytes:]))
	}
	w.literals = literals[:count*kept]

	if w.beginBlock(); !w.appendCompressed(w.literals) {
		w.appendNumber(rawLiterals|len(w.literals)<<4, 3)
		w.frame = append(w.frame, w.literals...)
	}

	const hasSecondByte = 0x80
	if count >= hasSecondByte {
		w.frame = append(w.frame, hasSecondByte|byte(count>>8))
	}
	w.frame = append(w.frame, byte(count), constantCodes)

	const repeatedOffsetCode, endOfBits = 0, 1
	matchCode := byte(wordBytes - kept - minMatchBytes)
	if hasOffset {
		w.frame = append(w.frame, byte(kept), repeatedOffsetCode, matchCode)
	} else {
		w.frame = append(w.frame, byte(kept), statedOffsetCode, matchCode)
		w.frame = appendRepeated(w.frame, statedOffsetBits, statedOffsetWords)
	}
	w.frame = append(w.frame, endOfBits)
	w.endBlock(compressedBlock)
}

// compressor compresses the pages of one column. From time to time it tries on a sample whether a search pays.
type compressor struct {
	needsSearch bool
	untilTrial  int // the number of large pages before the next one
}

// compress returns a page in the memory of w.compressed. So many bytes at its end are numbers of 64 bits.
func (c *compressor) compress(w *Writer, page []byte, numberBytes int) (_ []byte, err error) {
	const sampleBytes, pagesPerTrial = 32 << 10, 16
	if w.codec != Zstd || len(page) < 2*sampleBytes {
		return w.codec.compress(w.compressed, page)
	}

	if c.untilTrial--; c.untilTrial < 0 {
		sample := page[len(page)-sampleBytes:]
		if w.compressed, err = w.codec.compress(w.compressed, sample); err != nil {
			return nil, err
		}

		tolerated := len(w.compressed) + len(w.compressed)/8
		w.compressed = w.frames.append(w.compressed[:0], sample, min(numberBytes, sampleBytes))
		c.needsSearch, c.untilTrial = len(w.compressed) > tolerated, pagesPerTrial
	}

	if c.needsSearch {
		return w.codec.compress(w.compressed, page)
	}
	return w.frames.append(w.compressed[:0], page, numberBytes), nil
}
