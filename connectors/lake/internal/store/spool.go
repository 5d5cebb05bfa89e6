package store

import (
	"errors"
	"fmt"
	"io"
	"os"
)

// Spool is a file that waits for its upload. It has no name, so that a killed task leaves nothing behind.
type Spool struct {
	file *os.File
	size int64
}

// NewSpool returns an empty spool.
func NewSpool() (*Spool, error) {
	f, err := os.CreateTemp("", "penstock-lake-*")
	if err != nil {
		return nil, fmt.Errorf("beginning a file to upload: %w", err)
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(fmt.Errorf("hiding a file to upload: %w", err), f.Close())
	}
	return &Spool{file: f}, nil
}

func (s *Spool) Write(b []byte) (int, error) {
	n, err := s.file.Write(b)
	s.size += int64(n)
	return n, err
}

// Content returns a reader of what was written.
func (s *Spool) Content() *io.SectionReader { return io.NewSectionReader(s.file, 0, s.size) }

// Discard frees the spool.
func (s *Spool) Discard() error { return s.file.Close() }
