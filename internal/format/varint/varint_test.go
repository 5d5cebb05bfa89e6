package varint_test

import (
	"bytes"
	"encoding/binary"
	"testing"

	"github.com/penstockio/penstock/internal/format/varint"
)

func TestReadAgreesWithTheStandardLibrary(t *testing.T) {
	inputs := [][]byte{nil, {0x80}, bytes.Repeat([]byte{0xff}, 12)}
	for shift := range 64 {
		for _, n := range []int64{1<<shift - 1, 1 << shift, -1 << shift, 0x5a5a5a5a5a5a5a5a >> shift} {
			for _, following := range [][]byte{nil, make([]byte, 8), bytes.Repeat([]byte{0xff}, 8)} {
				inputs = append(inputs, append(binary.AppendVarint(nil, n), following...))
			}
		}
	}

	for _, data := range inputs {
		n, size := varint.Read(data)

		if want, wantSize := binary.Varint(data); n != want || size != wantSize {
			t.Errorf("%x gives %d in %d bytes, want %d in %d", data, n, size, want, wantSize)
		}
	}
}
