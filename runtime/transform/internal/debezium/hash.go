package debezium

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"math/bits"
	"slices"
	"unicode/utf16"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/internal/javatext"
)

// javaHash returns the hashCode of the Java object for a value that is not null. Bytes count as a ByteBuffer, which is
// what Debezium's connectors make.
func javaHash(v connectapi.Value) (hash int32, err error) {
	s, r := v.Schema(), v.Reader()
	switch t := s.Type(); {
	case javatext.IsTime(s):
		millis, err := javatext.Millis(v)
		return hashOfLong(uint64(millis)), err
	case s.Name() == connectapi.DecimalName:
		scale, err := s.Scale()
		return 31*hashOfBigInteger(connectapi.ParseUnscaled(v.Encoded())) + int32(scale), err

	case t <= connectapi.TypeInt32:
		hash = int32(r.Int())
	case t == connectapi.TypeInt64:
		hash = hashOfLong(uint64(r.Int()))
	case t == connectapi.TypeFloat32:
		hash = int32(math.Float32bits(r.Float32()))
	case t == connectapi.TypeFloat64:
		hash = hashOfLong(math.Float64bits(r.Float64()))
	case t == connectapi.TypeBoolean:
		hash = 1237
		if r.Bool() {
			hash = 1231
		}

	case t == connectapi.TypeString:
		var units [2]uint16
		for _, char := range string(v.Encoded()) {
			for _, unit := range utf16.AppendRune(units[:0], char) {
				hash = 31*hash + int32(unit)
			}
		}
	case t == connectapi.TypeBytes:
		hash = 1
		for _, b := range slices.Backward(v.Encoded()) {
			hash = 31*hash + int32(int8(b))
		}

	default:
		return 0, fmt.Errorf("the type %s can't choose a partition; name a field of a primitive type", t)
	}
	return hash, r.Err()
}

func hashOfLong(n uint64) int32 { return int32(n ^ n>>32) }

func hashOfBigInteger(n *big.Int) (hash int32) {
	words := (n.BitLen() + 31) / 32
	for word := range slices.Chunk(n.FillBytes(make([]byte, 4*words)), 4) {
		hash = 31*hash + int32(binary.BigEndian.Uint32(word))
	}
	return hash * int32(n.Sign())
}

// murmurHash hashes the bytes of a string, and the hashCode of anything else.
func murmurHash(v connectapi.Value) (int32, error) {
	if v.Schema().Type() == connectapi.TypeString {
		return murmur(v.Encoded()), nil
	}
	hash, err := javaHash(v)
	return murmur(binary.LittleEndian.AppendUint32(nil, uint32(hash))), err
}

// murmur is the draft of MurmurHash3 that Debezium uses. Libraries have the final version, whose results differ.
func murmur(data []byte) int32 {
	const seed, blockSize = 9001, 16
	h1, h2 := uint64(0x9368e53c2f6af274^seed), uint64(0x586dcd208f7cd3fd^seed)
	c1, c2 := uint64(0x87c37b91114253d5), uint64(0x4cf5ad432745937f)

	for block := range slices.Chunk(data, blockSize) {
		var words [2]uint64
		for i, b := range block {
			value := uint64(b)
			if len(block) < blockSize { // the bytes of an incomplete block have signs
				value = uint64(int8(b))
			}
			words[i/8] ^= value << (i % 8 * 8)
		}

		h1 = (h1 ^ (bits.RotateLeft64(words[0]*c1, 23) * c2)) + h2
		h2 = (bits.RotateLeft64(h2, 41) ^ (bits.RotateLeft64(words[1]*c2, 23) * c1)) + h1
		h1, h2 = h1*3+0x52dce729, h2*3+0x38495ab5
		c1, c2 = c1*5+0x7b7d159c, c2*5+0x6bce6396
	}

	h2 ^= uint64(len(data))
	return int32((mixBits(h1+h2) + mixBits(h1+2*h2)) >> 32)
}

func mixBits(h uint64) uint64 {
	h = (h ^ h>>33) * 0xff51afd7ed558ccd
	h = (h ^ h>>33) * 0xc4ceb9fe1a85ec53
	return h ^ h>>33
}
