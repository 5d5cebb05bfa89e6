package values

import (
	"encoding/binary"
	"errors"
	"math/bits"
)

var (
	errTruncated = errors.New("the data ends too early")
	errMalformed = errors.New("the data is malformed")
)

// cursor reads bytes from the wire. If there are too few, it sets err and returns nil or zero from then on.
type cursor struct {
	rest []byte
	err  error
}

func (c *cursor) take(size uint64) []byte {
	if size > uint64(len(c.rest)) {
		c.rest, c.err = nil, errTruncated
		return nil
	}

	taken := c.rest[:size:size]
	c.rest = c.rest[size:]
	return taken
}

// number reads an unsigned little-endian integer.
func (c *cursor) number(size uint64) uint64 {
	return littleEndian(c.take(size))
}

// packedNumber reads what the protocol calls a length-encoded integer.
func (c *cursor) packedNumber() uint64 {
	switch first := c.number(1); first {
	case 0xfc:
		return c.number(2)
	case 0xfd:
		return c.number(3)
	case 0xfe:
		return c.number(8)
	case 0xfb, 0xff:
		c.rest, c.err = nil, errMalformed
		return 0
	default:
		return first
	}
}

// packedBytes reads what the protocol calls a length-encoded string.
func (c *cursor) packedBytes() []byte {
	return c.take(c.packedNumber())
}

// varintBytes reads bytes whose length is written as in binary JSON.
func (c *cursor) varintBytes() []byte {
	length, size := binary.Uvarint(c.rest)
	if size <= 0 {
		c.rest, c.err = nil, errMalformed
		return nil
	}

	c.rest = c.rest[size:]
	return c.take(length)
}

func (c *cursor) bitmap(count int) bitmap {
	return c.take(uint64(count+7) / 8)
}

// bitmap is a set of indexes. The first one is the lowest bit of the first byte.
type bitmap []byte

func (b bitmap) has(index int) bool {
	at := uint(index) / 8
	return at < uint(len(b)) && b[at]>>(uint(index)%8)&1 != 0
}

// countBelow counts the indexes below limit. The servers may set the unused bits of the last byte.
func (b bitmap) countBelow(limit int) int {
	count := 0
	for _, eight := range b {
		count += bits.OnesCount8(eight << max(8-limit, 0))
		limit -= 8
	}
	return count
}

func littleEndian(raw []byte) uint64 {
	var n uint64
	for i := len(raw) - 1; i >= 0; i-- {
		n = n<<8 | uint64(raw[i])
	}
	return n
}

// signedLittleEndian reads a two's complement of up to eight bytes.
func signedLittleEndian(raw []byte) int64 {
	switch len(raw) {
	case 4:
		return int64(int32(binary.LittleEndian.Uint32(raw)))
	case 8:
		return int64(binary.LittleEndian.Uint64(raw))
	}

	unused := uint(64 - 8*len(raw))
	return int64(littleEndian(raw)) << unused >> unused
}

func bigEndian(raw []byte) uint64 {
	var n uint64
	for _, b := range raw {
		n = n<<8 | uint64(b)
	}
	return n
}
