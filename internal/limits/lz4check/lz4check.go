// Package lz4check refuses the input that the reader of github.com/pierrec/lz4 can't take safely. It decodes nothing.
//
// That reader calls itself for each empty frame of the legacy format, which is only a magic number of four bytes. Some
// megabytes of these make its stack grow to hundreds of megabytes, and no recover catches a stack overflow.
package lz4check

import (
	"bytes"
	"errors"
)

// stride is the distance between the places that Check looks at. Any longer run of empty frames covers one of them.
const stride = 4 << 10

// emptyFrames does not occur in ordinary data, in which a compressor would replace the repetition.
var emptyFrames = bytes.Repeat([]byte{0x02, 0x21, 0x4c, 0x18}, 16)

var errEmptyFrames = errors.New("it has a long run of empty LZ4 frames")

// Check returns an error if compressed data must not be given to the reader.
func Check(compressed []byte) error {
	const misalignment = 3

	for at := stride; at < len(compressed); at += stride {
		sample := compressed[at:min(at+len(emptyFrames)+misalignment, len(compressed))]
		if bytes.Contains(sample, emptyFrames) {
			return errEmptyFrames
		}
	}
	return nil
}
