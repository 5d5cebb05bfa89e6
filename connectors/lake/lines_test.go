package lake

import (
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// wantContents checks the uncompressed contents of the files below a folder, in the order of their names.
func wantContents(t *testing.T, dir string, want ...string) {
	t.Helper()
	var got []string
	for _, name := range names(t, dir) {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err == nil && strings.HasSuffix(name, ".gz") {
			content, err = gunzip(content)
		}
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, string(content))
	}

	if !slices.Equal(got, want) {
		t.Errorf("the files contain %q, want %q", got, want)
	}
}

func gunzip(data []byte) ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

func TestJSONFormatWritesOneLineForEachValue(t *testing.T) {
	dir := t.TempDir()
	h := newHarness(t, "location", dir, "format.class", "JsonFormat", "s3.compression.type", "gzip")

	h.write(rec{topic: "t", offset: 0, value: "{\n \"a\": 1\n}"})
	h.write(rec{topic: "t", offset: 1, schema: connectapi.StringSchema, value: "two\nlines"})
	h.commit(true)

	wantNames(t, dir, "t/partition=0/t+0+0000000000.json.gz")
	wantContents(t, dir, `{"a":1}`+"\n"+`"two\nlines"`+"\n")
}

func TestByteArrayFormatFailsOtherValues(t *testing.T) {
	dir := t.TempDir()
	h := newHarness(t, "location", dir, "format.class", "ByteArrayFormat")

	h.write(strs(0, 1)...)
	h.commit(true)
	h.write(rec{topic: "t", offset: 1, schema: connectapi.OptionalBytesSchema, value: []byte{0, 0xff}})
	h.commit(true)

	wantNames(t, dir, "t/partition=0/t+0+0000000001.bin")
	wantContents(t, dir, "\x00\xff\n")
	if len(h.failed) != 1 || !strings.Contains(h.failed[0], "ByteArrayConverter") {
		t.Errorf("failed records: %q", h.failed)
	}
}

func TestLinesAreWrittenAgainOnlyIfTheirFileDiffers(t *testing.T) {
	b, dir := newBucket(t), t.TempDir()
	sameSize := []rec{{topic: "t", schema: connectapi.StringSchema, value: "w0"}}

	for _, store := range [][]string{{"location", dir}, b.config()} {
		for _, records := range [][]rec{strs(0, 1), strs(0, 1), sameSize, strs(0, 2), strs(0, 2)} {
			h := newHarness(t, append(store, "format.class", "JsonFormat")...)
			h.write(records...)
			h.commit(true)
		}
	}

	for _, dir := range []string{dir, b.download(t, b.harness(t))} {
		wantContents(t, dir, "\"w0\"\n", "\"v0\"\n\"v1\"\n", "\"v0\"\n")
	}
}
