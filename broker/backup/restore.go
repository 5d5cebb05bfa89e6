package backup

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// Verify compares the files of the backup in a folder with their checksums.
func (m *Manifest) Verify(ctx context.Context, folder string) error {
	for _, f := range m.Files {
		if err := f.copyTo(ctx, io.Discard, folder); err != nil {
			return err
		}
	}
	return nil
}

// CopyFiles copies the files of the backup in a folder into a data directory, and compares them with their checksums.
func (m *Manifest) CopyFiles(ctx context.Context, folder, dataDir string) error {
	for _, f := range m.Files {
		write := func(w io.Writer) error { return f.copyTo(ctx, w, folder) }
		if err := createFile(filepath.Join(dataDir, f.Name), f.FullSize, write); err != nil {
			return err
		}
	}
	return nil
}

// copyTo returns an error if the file does not match its checksum.
func (f File) copyTo(ctx context.Context, w io.Writer, folder string) error {
	source, err := os.Open(filepath.Join(folder, f.Name))
	if err != nil {
		return fmt.Errorf("reading the backup: %w", err)
	}
	defer source.Close()

	checksum, err := copyWithChecksum(ctx, w, io.LimitReader(source, f.Size+1), func(int64) {})
	if err != nil {
		return fmt.Errorf("copying %s: %w", source.Name(), err)
	}
	if checksum != f.checksum {
		return changedError(folder, f.Name)
	}
	return nil
}
