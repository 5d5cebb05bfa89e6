package compat

import (
	"bytes"
	"os"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// compressionWindow spans a whole archive, whose files repeat much of each other.
const compressionWindow = 64 << 20

// writeCompressed writes a file of a baseline. The content must not name the folders of whoever records it.
func writeCompressed(t *testing.T, path string, content []byte) {
	t.Helper()
	for _, local := range []string{projectRoot, testenv.Root(), os.TempDir() + "/Test"} {
		if bytes.Contains(content, []byte(local)) {
			t.Fatalf("%s would contain the path %s", path, local)
		}
	}

	encoder, err := zstd.NewWriter(nil,
		zstd.WithEncoderLevel(zstd.SpeedBestCompression), zstd.WithWindowSize(compressionWindow))
	check(t, err)
	defer encoder.Close()
	check(t, os.WriteFile(path, encoder.EncodeAll(content, nil), 0o644))
}

func readCompressed(t *testing.T, path string) []byte {
	t.Helper()
	decoder, err := zstd.NewReader(nil)
	check(t, err)
	defer decoder.Close()

	content, err := decoder.DecodeAll(readFile(t, path), nil)
	check(t, err)
	return content
}
