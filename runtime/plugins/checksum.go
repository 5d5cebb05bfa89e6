package plugins

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"

	"github.com/penstockio/penstock/internal/format/textfile"
)

// checksumSuffix follows the name of a plugin in that of its checksum file, which holds what sha256sum prints.
const checksumSuffix = ".sha256"

// maxChecksumBytes is how much of a checksum file is read. It has room for the digits in any encoding.
const maxChecksumBytes = 512

// verifyChecksum returns an error if a plugin has a checksum file that does not match it.
func verifyChecksum(path string) error {
	file, err := openRegular(path + checksumSuffix)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("reading the plugin's checksum: %w", err)
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, maxChecksumBytes))
	if err != nil {
		return fmt.Errorf("reading the plugin's checksum: %w", err)
	}

	got, err := hashFile(path)
	if err != nil {
		return fmt.Errorf("computing the plugin's checksum: %w", err)
	}
	if !strings.HasPrefix(strings.ToLower(string(textfile.Decode(content))), got) {
		return fmt.Errorf("the plugin is not started: its SHA-256 checksum is %s, but %s does not begin with that; "+
			"install both files again", got, file.Name())
	}
	return nil
}

// openRegular opens a file for reading, unless it is something like a named pipe, which could block forever.
func openRegular(path string) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}

	info, err := file.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = fmt.Errorf("%s is not a regular file; replace it with one", path)
	}
	if err != nil {
		file.Close()
		return nil, err
	}
	return file, nil
}

func hashFile(path string) (string, error) {
	file, err := openRegular(path)
	if err != nil {
		return "", err
	}
	defer file.Close()

	hash := sha256.New()
	_, err = io.Copy(hash, file)
	return hex.EncodeToString(hash.Sum(nil)), err
}

// checksumTime returns when the checksum file of a plugin was written, in Unix ns, or 0 if there is none.
func checksumTime(path string) int64 {
	info, err := os.Stat(path + checksumSuffix)
	if err != nil {
		return 0
	}
	return info.ModTime().UnixNano()
}
