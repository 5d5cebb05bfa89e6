package objstore

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// maxSpoolMemory bounds the bytes of a [Spool] that are kept in memory.
const maxSpoolMemory = 256 << 10

// Spool collects the content of an object, since a conditional write needs all of it in one request. A large content goes into
// a temporary file without a name, so a killed process leaves nothing behind. The zero value is empty. It must be closed.
type Spool struct {
	memory []byte
	file   *os.File // nil while the content is in memory
	size   int64
}

// NewFileSpool returns a spool that keeps nothing in memory, for callers that have many at once.
func NewFileSpool() (*Spool, error) {
	s := &Spool{}
	if err := s.moveToFile(); err != nil {
		return nil, fmt.Errorf("beginning a file to upload: %w", err)
	}
	return s, nil
}

func (s *Spool) Write(p []byte) (int, error) {
	if s.file == nil && len(s.memory)+len(p) <= maxSpoolMemory {
		s.memory, s.size = append(s.memory, p...), s.size+int64(len(p))
		return len(p), nil
	}

	if s.file == nil {
		if err := s.moveToFile(); err != nil {
			return 0, fmt.Errorf("beginning a file to upload: %w", err)
		}
	}
	n, err := s.file.Write(p)
	s.size += int64(n)
	return n, err
}

func (s *Spool) moveToFile() error {
	file, err := os.CreateTemp("", "penstock-upload-")
	if err != nil {
		return err
	}

	if err = os.Remove(file.Name()); err == nil {
		_, err = file.Write(s.memory)
	}
	if err != nil {
		return errors.Join(err, file.Close())
	}
	s.file, s.memory = file, nil
	return nil
}

// Content returns what was written.
func (s *Spool) Content() *io.SectionReader {
	if s.file == nil {
		return Bytes(s.memory)
	}
	return io.NewSectionReader(s.file, 0, s.size)
}

// Close frees the spool.
func (s *Spool) Close() error {
	file := s.file
	if *s = (Spool{}); file == nil {
		return nil
	}
	return file.Close()
}

// MaxRequestBytes is what S3 takes in one request. Azure takes slightly less, and Google Cloud Storage any object.
const MaxRequestBytes = 5 << 30

// Parts returns the parts in which a content is uploaded, or nil if it takes one request. All but the last have the same
// size, which Cloudflare R2 requires. They read from the content, so they need no memory.
func (o PutOptions) Parts(content *io.SectionReader) (parts []*io.SectionReader) {
	const maxParts = 10_000 // of S3
	if o.PartSize == 0 || o.IsConditional() || content.Size() <= o.PartSize {
		return nil
	}

	size := max(o.PartSize, (content.Size()+maxParts-1)/maxParts)
	for offset := int64(0); offset < content.Size(); offset += size {
		parts = append(parts, io.NewSectionReader(content, offset, min(size, content.Size()-offset)))
	}
	return parts
}

// Body returns a reader of the content for one upload, which keeps to [PutOptions.Spread].
func (o PutOptions) Body(content *io.SectionReader) io.ReadSeeker {
	fromStart := io.NewSectionReader(content, 0, content.Size())
	if o.Spread == 0 {
		return fromStart
	}
	return &pacedReader{ReadSeeker: fromStart, size: content.Size(), spread: o.Spread, began: time.Now()}
}

// pacedReader reads so many bytes no faster than within a time.
type pacedReader struct {
	io.ReadSeeker
	size   int64
	spread time.Duration

	began time.Time
	read  int64
}

func (r *pacedReader) Read(b []byte) (int, error) {
	const shortestPause = time.Millisecond

	due := time.Duration(float64(r.spread) * float64(r.read) / float64(r.size+1))
	if early := due - time.Since(r.began); early >= shortestPause {
		time.Sleep(early)
	}

	n, err := r.ReadSeeker.Read(b)
	r.read += int64(n)
	return n, err
}
