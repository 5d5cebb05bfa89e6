package pattern

import (
	"hash/maphash"
	"math"
	"math/bits"
)

// probe is a way to make an index key from a value. A field has the probes of the tests that are filed under it.
type probe struct {
	kind        testKind
	ignoresCase bool
	length      uint8 // bytes of a prefix or a suffix; leading bits of a number or an address
}

// maxKeyBytes bounds the prefixes and suffixes in keys, and so the number of probes that a field can have.
const maxKeyBytes = 64

var seed = maphash.MakeSeed()

// key returns the index key for the hash of what a probe has taken from a value. Keys may collide.
func (p probe) key(field int32, hash uint64) uint64 {
	const odd = 0x9e3779b97f4a7c15
	return hash + odd*(uint64(field)<<16|uint64(p.kind)<<8|uint64(p.length))
}

// probe returns how a test is filed, and the hash that this probe gives for each value that passes it (I1).
func (t *test) probe() (probe, uint64) {
	p, text := probe{kind: t.kind, ignoresCase: t.ignoresCase}, []byte(t.text)
	switch t.kind {
	case isNoneOf:
		return p, 0
	case inRange: // all numbers in a range begin with the bits that its ends have in common
		p.length = uint8(bits.LeadingZeros64(orderedBits(t.low) ^ orderedBits(t.high)))
		return p, orderedBits(t.low) >> (64 - p.length)
	case inNetwork:
		p.length = t.bits
	case fitsWildcard:
		first, last := t.parts[0].text, t.parts[len(t.parts)-1].text
		if len(first) >= len(last) {
			return (&test{kind: hasPrefix, text: first}).probe()
		}
		return (&test{kind: hasSuffix, text: last}).probe()
	case hasPrefix:
		text = head(text, maxKeyBytes)
		p.length = uint8(len(text))
	case hasSuffix:
		text = tail(text, maxKeyBytes)
		p.length = uint8(len(text))
	}
	return p, maphash.Bytes(seed, text)
}

// hash returns the hash of what a probe takes from a value.
func (s *scratch) hash(p probe, v *value) uint64 {
	switch p.kind {
	case isNoneOf:
		return 0
	case inRange:
		return orderedBits(v.number) >> (64 - p.length)
	case inNetwork:
		return maphash.Bytes(seed, s.networkOf(v.text, p.length))
	}

	text := s.inCase(v.text, p.ignoresCase)
	switch p.kind {
	case hasPrefix:
		text = head(text, int(p.length))
	case hasSuffix:
		text = tail(text, int(p.length))
	}
	return maphash.Bytes(seed, text)
}

// orderedBits returns a number that is ordered like n.
func orderedBits(n float64) uint64 {
	if n < 0 {
		return ^math.Float64bits(n)
	}
	return math.Float64bits(n) | 1<<63
}
