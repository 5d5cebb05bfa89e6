package childkeys

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/binary"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// encryptedFS encrypts the files in which Pebble keeps keys and values, with AES in counter mode. Encrypting each key instead
// would destroy their order, and with it the speed of writes. Pebble writes these files once, never renames them, and never
// uses a name twice. So the name of a file can serve as its nonce.
type encryptedFS struct {
	vfs.FS
	block cipher.Block
}

func (fs encryptedFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := fs.FS.Create(name, category)
	return fs.wrap(name, file), err
}

func (fs encryptedFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	file, err := fs.FS.Open(name, options...)
	return fs.wrap(name, file), err
}

func (fs encryptedFS) wrap(name string, file vfs.File) vfs.File {
	name = fs.PathBase(name)
	if file == nil || !strings.HasSuffix(name, ".sst") && !strings.HasPrefix(name, "MANIFEST") {
		return file
	}

	digest := sha256.Sum256([]byte(name))
	return &encryptedFile{File: file, block: fs.block, nonce: [8]byte(digest[:])}
}

type encryptedFile struct {
	vfs.File
	block  cipher.Block
	nonce  [8]byte
	offset int64  // of Read and Write
	sealed []byte // reused by Write
}

// apply encrypts or decrypts the bytes at an offset.
func (f *encryptedFile) apply(data []byte, offset int64) {
	var counter, skipped [aes.BlockSize]byte
	binary.BigEndian.PutUint64(counter[copy(counter[:], f.nonce[:]):], uint64(offset/aes.BlockSize))

	stream := cipher.NewCTR(f.block, counter[:])
	stream.XORKeyStream(skipped[:], skipped[:offset%aes.BlockSize])
	stream.XORKeyStream(data, data)
}

func (f *encryptedFile) ReadAt(data []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(data, offset)
	f.apply(data[:n], offset)
	return n, err
}

func (f *encryptedFile) Read(data []byte) (int, error) {
	n, err := f.File.Read(data)
	f.apply(data[:n], f.offset)
	f.offset += int64(n)
	return n, err
}

func (f *encryptedFile) Write(data []byte) (int, error) {
	f.sealed = append(f.sealed[:0], data...)
	f.apply(f.sealed, f.offset)

	n, err := f.File.Write(f.sealed)
	f.offset += int64(n)
	return n, err
}
