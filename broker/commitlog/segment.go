package commitlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path/filepath"
	"sync"

	"github.com/penstockio/penstock/broker/disk"
)

// A segment file begins with a block of 4 KiB, of which the first 64 bytes are used. The log's bytes follow:
// position p of a segment that begins at position f is at offset 4096 + p - f of the file.
const (
	blockSize         = 4096
	segmentHeaderSize = 64
	segmentFormat     = 1
	segmentSuffix     = ".log"
)

var segmentMagic = [8]byte{'P', 'S', 'T', 'K', 'L', 'O', 'G', 0}

// The logs that a segment can belong to.
const (
	StoreMain = 0 // the main log, to which everything is appended
	StoreCold = 1 // the cold log, to which batches are relocated
)

// segmentHeader is the content of a segment's first block.
type segmentHeader struct {
	logUUID  [16]byte
	store    byte
	first    int64  // position of the first byte
	epoch    uint32 // writer epoch at which the segment was made
	capacity int64  // how many bytes of the log it holds
}

func (h *segmentHeader) encode() []byte {
	b := make([]byte, segmentHeaderSize)
	copy(b, segmentMagic[:])
	binary.BigEndian.PutUint16(b[8:], segmentFormat)
	b[10] = h.store
	copy(b[16:], h.logUUID[:])
	binary.BigEndian.PutUint64(b[32:], uint64(h.first))
	binary.BigEndian.PutUint32(b[40:], h.epoch)
	binary.BigEndian.PutUint64(b[44:], uint64(h.capacity))
	binary.BigEndian.PutUint32(b[60:], crc32.Checksum(b[:60], castagnoli))
	return b
}

var errBlankHeader = errors.New("the header block is empty")

// decodeSegmentHeader returns errBlankHeader for a block of zeros.
func decodeSegmentHeader(b []byte) (segmentHeader, error) {
	if len(b) < segmentHeaderSize || bytes.Equal(b[:segmentHeaderSize], zeros[:segmentHeaderSize]) {
		return segmentHeader{}, errBlankHeader
	}
	if !bytes.Equal(b[:8], segmentMagic[:]) || crc32.Checksum(b[:60], castagnoli) != binary.BigEndian.Uint32(b[60:]) {
		return segmentHeader{}, errors.New("the header block's checksum does not hold")
	}

	h := segmentHeader{
		store:    b[10],
		first:    int64(binary.BigEndian.Uint64(b[32:])),
		epoch:    binary.BigEndian.Uint32(b[40:]),
		capacity: int64(binary.BigEndian.Uint64(b[44:])),
	}
	copy(h.logUUID[:], b[16:])

	format, cipher, flags := binary.BigEndian.Uint16(b[8:]), b[11], binary.BigEndian.Uint32(b[12:])
	hasValidBounds := h.capacity > 0 && h.capacity%frameAlign == 0 && h.first >= 0 && h.first%frameAlign == 0
	switch {
	case format != segmentFormat:
		return h, fmt.Errorf("%w: its format is %d", errNewerSegment, format)
	case h.store > StoreCold:
		return h, fmt.Errorf("%w: its store is %d", errNewerSegment, h.store)
	case cipher != 0 || flags != 0:
		return h, fmt.Errorf("%w: its cipher or flags are not known", errNewerSegment)
	case !hasValidBounds:
		return h, errors.New("its bounds make no sense")
	}
	return h, nil
}

// errNewerSegment is about a header that is intact, so it must not be repaired.
var errNewerSegment = errors.New("the segment was written by a newer version of Penstock")

// segment is one file of the log. The file is opened when it is first needed.
type segment struct {
	segmentHeader
	path         string
	headerDamage string // why the header can't be believed; "" if it can. The frames are checked one by one in any case

	mu        sync.Mutex
	openFile  disk.File
	isRemoved bool // reads return ErrGone; the caller looks the batch up again, since it may have been relocated
	isEvicted bool // its outline file stands for it; reads of its bytes return ErrEvicted
	checked   checkedBatches

	// Batches that are being sent from the file keep it open after the segment was closed.
	fileUsers  int
	closedFile disk.File // closed by its last user
}

func segmentPath(dir string, first int64) string {
	return filepath.Join(dir, fmt.Sprintf("%020d%s", first, segmentSuffix))
}

// end returns the position after the segment's last byte.
func (s *segment) end() int64 { return s.first + s.capacity }

// fileOffset returns where a position of the log is in the file.
func (s *segment) fileOffset(position int64) int64 { return blockSize + position - s.first }

// file returns the opened file. The error is ErrGone if the segment was removed, and ErrEvicted if it was evicted.
func (s *segment) file(fsys disk.FS) (disk.File, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.isRemoved {
		return nil, ErrGone
	}
	if s.isEvicted {
		return nil, ErrEvicted
	}
	if s.openFile == nil {
		f, err := fsys.Open(s.path)
		if err != nil {
			return nil, err
		}
		s.openFile = f
	}
	return s.openFile, nil
}

func (s *segment) close() error {
	s.mu.Lock()
	defer s.mu.Unlock()

	f := s.openFile
	if f == nil {
		return nil
	}
	s.openFile, s.checked = nil, checkedBatches{}

	if s.fileUsers > 0 {
		s.closedFile = f
		return nil
	}
	return f.Close()
}

// readAt fills b with the bytes at a position of the log. Bytes beyond the end of the file read as zeros.
func (s *segment) readAt(fsys disk.FS, b []byte, position int64) error {
	f, err := s.file(fsys)
	if err != nil {
		return err
	}

	n, err := f.ReadAt(b, s.fileOffset(position))
	if errors.Is(err, io.EOF) {
		clear(b[n:])
		return nil
	}
	if err != nil && s.removed() {
		return ErrGone
	}
	if err != nil && s.evicted() {
		return ErrEvicted
	}
	if err != nil {
		return fmt.Errorf("reading %s at log position %d: %w", s.path, position, err)
	}
	return nil
}

func (s *segment) removed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isRemoved
}

func (s *segment) setRemoved(removed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isRemoved = removed
}

// writeZeros overwrites the positions from one to another. It does not sync.
func (s *segment) writeZeros(f disk.File, from, to int64) error {
	for position := from; position < to; {
		n := min(int64(len(zeros)), to-position)
		if _, err := f.WriteAt(zeros[:n], s.fileOffset(position)); err != nil {
			return fmt.Errorf("writing zeros to %s at log position %d: %w", s.path, position, err)
		}
		position += n
	}
	return nil
}

// createSegment makes the file of an empty segment, reserves its space and makes it durable. If that fails,
// the file is removed again.
func createSegment(fsys disk.FS, dir string, h segmentHeader) (*segment, error) {
	s := &segment{segmentHeader: h, path: segmentPath(dir, h.first)}
	f, err := fsys.Create(s.path)
	if err != nil {
		return nil, fmt.Errorf("creating %s: %w", s.path, err)
	}

	if err := s.initialize(fsys, dir, f); err != nil {
		return nil, errors.Join(err, f.Close(), fsys.Remove(s.path))
	}
	s.openFile = f
	return s, nil
}

func (s *segment) initialize(fsys disk.FS, dir string, f disk.File) error {
	if err := f.Allocate(blockSize + s.capacity); err != nil {
		return fmt.Errorf("reserving %d bytes for %s: %w", blockSize+s.capacity, s.path, err)
	}
	if _, err := f.WriteAt(s.encode(), 0); err != nil {
		return fmt.Errorf("writing the header of %s: %w", s.path, err)
	}
	if err := f.SyncData(); err != nil {
		return fmt.Errorf("syncing %s: %w", s.path, err)
	}
	if err := fsys.SyncDir(dir); err != nil {
		return fmt.Errorf("syncing %s: %w", dir, err)
	}
	return nil
}

// openSegment reads the header of a segment file. It returns errBlankHeader if there is none.
func openSegment(fsys disk.FS, path string) (*segment, error) {
	f, err := fsys.Open(path)
	if err != nil {
		return nil, fmt.Errorf("opening %s: %w", path, err)
	}
	defer f.Close()

	b := make([]byte, segmentHeaderSize)
	n, err := f.ReadAt(b, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("reading the header of %s: %w", path, err)
	}
	h, err := decodeSegmentHeader(b[:n])
	if err != nil {
		return nil, err
	}
	return &segment{segmentHeader: h, path: path}, nil
}
