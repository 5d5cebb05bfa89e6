package lz4check

import (
	"bytes"
	"errors"
	"testing"

	"github.com/pierrec/lz4/v4"
)

func TestLongRunOfEmptyFramesIsRefusedWhereverItBegins(t *testing.T) {
	run := bytes.Repeat(emptyFrames, 2+stride/len(emptyFrames))
	for start := range 2 * stride {
		if Check(append(make([]byte, start), run...)) == nil {
			t.Fatalf("a run that begins at byte %d was accepted", start)
		}
	}
}

func TestCompressedRunOfEmptyFramesIsAccepted(t *testing.T) {
	var compressed bytes.Buffer
	w := lz4.NewWriter(&compressed)
	_, err := w.Write(bytes.Repeat(emptyFrames, 40_000))

	if err := errors.Join(err, w.Close(), Check(compressed.Bytes())); err != nil {
		t.Error(err)
	}
}
