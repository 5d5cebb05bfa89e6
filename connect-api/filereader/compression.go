package filereader

import (
	"archive/zip"
	"bufio"
	"bytes"
	"cmp"
	"compress/bzip2"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"

	"github.com/penstockio/penstock/internal/settingname"
)

const (
	// readBytes is how much is asked of a file at once. Each read may be a request.
	readBytes = 1 << 20

	// maxBlockBytes limits what is decompressed as a whole: a block of Avro, and the window of zstd.
	maxBlockBytes = 64 << 20
)

var bzip2Start = regexp.MustCompile(`^BZh[1-9]1AY&SY`)

// decompress returns the content of the file. It returns nil if that is not compressed.
func (f *file) decompress(head []byte) (content io.ReadCloser, err error) {
	beginsWith := func(magic string) bool { return bytes.HasPrefix(head, []byte(magic)) }
	buffered := func() io.Reader {
		whole := io.NewSectionReader(f, 0, f.Size)
		in := bufio.NewReaderSize(whole, int(min(f.Size, readBytes)))
		f.packedBytes = func() int64 {
			offset, _ := whole.Seek(0, io.SeekCurrent) // that can't fail
			return offset - int64(in.Buffered())
		}
		return in
	}

	switch {
	case beginsWith("\x1f\x8b"):
		content, err = gzip.NewReader(buffered())
	case beginsWith("\x28\xb5\x2f\xfd"):
		content, err = newZstdReader(buffered())
	case bzip2Start.Match(head):
		content = io.NopCloser(bzip2.NewReader(buffered()))
	case beginsWith("\xff\x06\x00\x00sNaPpY"):
		content = io.NopCloser(s2.NewReader(buffered()))
	case beginsWith("PK\x03\x04"):
		content, err = f.openZip()
	default:
		return nil, nil
	}

	if err != nil {
		return nil, fmt.Errorf("decompressing: %w", err)
	}
	return &expansion{ReadCloser: content, file: f}, nil
}

func newZstdReader(in io.Reader) (io.ReadCloser, error) {
	d, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxBlockBytes))
	if err != nil {
		return nil, err
	}
	return d.IOReadCloser(), nil
}

func (f *file) openZip() (io.ReadCloser, error) {
	archive, err := zip.NewReader(f, f.Size)
	if errors.Is(err, zip.ErrFormat) { // its directory is written last
		return nil, io.ErrUnexpectedEOF
	}
	if err != nil {
		return nil, err
	}

	files := slices.DeleteFunc(archive.File, func(z *zip.File) bool {
		return z.FileInfo().IsDir() || strings.HasPrefix(z.Name, "__MACOSX/")
	})
	if len(files) != 1 {
		return nil, fmt.Errorf("it is a workbook, or a zip archive of %d files; save or unpack each as a file of its own", len(files))
	}
	return files[0].Open()
}

// checkExpansion returns an error if the file is too small for so many decompressed bytes.
func (f *file) checkExpansion(bytes int64) error {
	factor := int64(cmp.Or(f.MaxExpansion, 200))
	if (bytes-maxBlockBytes)/factor > f.storedSize {
		return fmt.Errorf("the file expands to more than %d times its size; if that is right, raise %s",
			factor, settingname.Of("file.max.expansion"))
	}
	return nil
}

// expansion ends a decompression that yields too much.
type expansion struct {
	io.ReadCloser
	file  *file
	bytes int64
}

func (e *expansion) Read(b []byte) (int, error) {
	if err := e.file.checkExpansion(e.bytes); err != nil {
		return 0, err
	}

	n, err := e.ReadCloser.Read(b)
	e.bytes += int64(n)
	return n, err
}
