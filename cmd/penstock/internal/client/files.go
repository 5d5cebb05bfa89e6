package client

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/penstockio/penstock/internal/format/textfile"
)

const (
	StdinPath   = "-"
	MaxFileSize = 64 << 20
)

// IsFolder reports whether a path names an existing folder.
func IsFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// ReadFile returns the text of a file, or of stdin.
func (s *Session) ReadFile(ctx context.Context, path string) ([]byte, error) {
	in := s.Stdin
	if path != StdinPath {
		file, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		in = file
	}

	content, err := io.ReadAll(Interruptible(ctx, io.LimitReader(in, MaxFileSize+1)))
	if len(content) > MaxFileSize {
		return nil, fmt.Errorf("%s is larger than %d MB", path, MaxFileSize>>20)
	}
	if err != nil {
		return nil, err
	}

	text := textfile.Decode(content)
	if err := textfile.CheckUTF8(text); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}
