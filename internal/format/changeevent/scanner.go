package changeevent

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

const (
	sampleSize = 4  // in bytes
	hashBits   = 14 // of a sample
)

// Scanner is a quick check that rules out placeholders in a whole record. It is safe for concurrent use.
//
// It reads only a few bytes at intervals, which are so short that each placeholder covers one such sample. It searches
// the record only if a sample is a part of a placeholder.
type Scanner struct {
	forms    [][]byte
	interval int // from one sample to the next; less than 1 if a form is too short for samples
	isPart   [1 << hashBits]bool
}

// NewScanner returns a scanner for the placeholders in encoded values and in compact JSON.
func NewScanner(p Placeholders) *Scanner {
	s := &Scanner{}
	if len(p) == 0 {
		return s
	}

	s.forms = slices.Concat(p, integerForms(p[0]))
	for _, form := range p {
		quoted := jsonvalue.AppendString(nil, string(form))
		if escaped := quoted[1 : len(quoted)-1]; !bytes.Contains(escaped, p[0]) && !p.Has(escaped) {
			s.forms = append(s.forms, escaped)
		}
	}

	s.interval = len(p[0])
	for _, form := range s.forms {
		s.interval = min(s.interval, len(form)-sampleSize+1)
		for ; len(form) >= sampleSize; form = form[1:] {
			s.isPart[hashOfSample(form)] = true
		}
	}
	return s
}

// integerForms returns the elements of an array with an integer for each byte: in JSON, required, and optional.
func integerForms(plain []byte) [][]byte {
	var text, required, optional []byte
	for _, b := range plain {
		text = strconv.AppendInt(append(text, ','), int64(b), 10)
		required = connectapi.AppendInt(required, int64(b))
		optional = connectapi.AppendInt(connectapi.AppendNotNull(optional), int64(b))
	}
	return [][]byte{text[1:], required, optional}
}

func hashOfSample(data []byte) uint32 {
	const goldenRatio = 0x9e3779b1 // of 1<<32; it spreads the bits
	return binary.LittleEndian.Uint32(data) * goldenRatio >> (32 - hashBits)
}

// Finds reports whether the bytes of a placeholder are anywhere in data. They may be a part of a longer value.
func (s *Scanner) Finds(data []byte) bool {
	if s.interval < 1 {
		return s.search(data)
	}

	for at := 0; at+sampleSize <= len(data); at += s.interval {
		if s.isPart[hashOfSample(data[at:])] {
			return s.search(data)
		}
	}
	return false
}

func (s *Scanner) search(data []byte) bool {
	return slices.ContainsFunc(s.forms, func(form []byte) bool { return bytes.Contains(data, form) })
}
