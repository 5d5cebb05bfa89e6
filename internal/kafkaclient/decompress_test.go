package kafkaclient

import (
	"bytes"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestABatchOfEmptyLZ4FramesIsRefused(t *testing.T) {
	emptyFrames := bytes.Repeat([]byte{0x02, 0x21, 0x4c, 0x18}, 10_000)

	_, err := decompressor{kgo.DefaultDecompressor()}.Decompress(emptyFrames, kgo.CodecLz4)

	if !errors.Is(err, kgo.ErrMaxDecompress) {
		t.Errorf("got %v, want the error for a batch that takes too much memory", err)
	}
}
