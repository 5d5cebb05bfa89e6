// Package varint decodes the integers of encoded values, for loops that read millions of them.
package varint

import (
	"encoding/binary"
	"math/bits"
)

// Read returns the same as [binary.Varint]. It decodes up to eight bytes at once, without a branch for each.
func Read(data []byte) (n int64, size int) {
	const continuationBits = 0x8080808080808080
	if len(data) < 8 {
		return binary.Varint(data)
	}
	word := binary.LittleEndian.Uint64(data)
	ends := ^word & continuationBits
	if ends == 0 {
		return binary.Varint(data)
	}

	// Cut off what follows the last byte, and then close the gaps between the groups of seven bits.
	word &= (ends ^ (ends - 1)) &^ continuationBits
	word = word&0x007f007f007f007f | word&0x7f007f007f007f00>>1
	word = word&0x00003fff00003fff | word&0x3fff00003fff0000>>2
	word = word&0x000000000fffffff | word&0x0fffffff00000000>>4
	return int64(word>>1) ^ -int64(word&1), bits.TrailingZeros64(ends)/8 + 1
}
