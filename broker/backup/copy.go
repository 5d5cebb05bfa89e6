package backup

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"path/filepath"

	"github.com/penstockio/penstock/broker/disk"
)

// syncBytes is how much is written between two fsyncs. If much more were, an fsync of the broker on the same disk
// could wait long for it.
const syncBytes = 8 << 20

// newFile is a file that is written from its beginning to its end.
type newFile struct {
	file    disk.File
	written int64
}

func (f *newFile) Write(b []byte) (int, error) {
	n, err := f.file.WriteAt(b, f.written)
	isSyncDue := f.written/syncBytes != (f.written+int64(n))/syncBytes
	f.written += int64(n)
	if err == nil && isSyncDue {
		err = f.file.SyncData()
	}
	return n, err
}

// createFile makes a durable file of a size, and its folder. write fills its beginning.
func createFile(path string, size int64, write func(io.Writer) error) error {
	fsys := disk.OS{}
	if err := fsys.MkdirAll(filepath.Dir(path)); err != nil {
		return err
	}
	f, err := fsys.Create(path)
	if err != nil {
		return err
	}

	if size > 0 {
		err = f.Allocate(size)
	}
	if err == nil {
		err = write(&newFile{file: f})
	}
	return errors.Join(err, f.SyncData(), f.Close(), fsys.SyncDir(filepath.Dir(path)))
}

// copyWithChecksum copies all bytes and returns their checksum. It tells progress how many it has copied since the last
// call.
func copyWithChecksum(ctx context.Context, to io.Writer, from io.Reader, progress func(int64)) (string, error) {
	hash := sha256.New()
	to = io.MultiWriter(to, hash)
	buffer := make([]byte, 1<<20)

	for ctx.Err() == nil {
		n, err := io.CopyBuffer(to, io.LimitReader(from, syncBytes), buffer)
		if err != nil {
			return "", err
		}
		if n == 0 {
			return hex.EncodeToString(hash.Sum(nil)), nil
		}
		progress(n)
	}
	return "", context.Cause(ctx)
}
