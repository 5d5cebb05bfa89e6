package backup

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/disk"
)

const (
	manifestFile   = datadir.BackupManifest
	checksumsFile  = "SHA256SUMS"
	keyFile        = "keys/secrets.key" // of the worker that runs beside the broker
	manifestFormat = 1
	maxListBytes   = 64 << 20 // of the manifest, and of the checksums
)

// fileName matches the files that a backup may have. A forged manifest can't name a place outside the data directory.
var fileName = regexp.MustCompile(`^(log/(cold/)?[0-9]{20}\.log|keys/secrets\.key)$`)

// Manifest says what a backup holds.
type Manifest struct {
	Format     int          `json:"format"`
	Time       time.Time    `json:"time"` // all that was durable then is in the backup
	Meta       datadir.Meta `json:"meta"`
	LogEnd     int64        `json:"log_end"`
	ColdLogEnd int64        `json:"cold_log_end"`
	Files      []File       `json:"files"`
	Damage     []string     `json:"damage,omitempty"` // places that were damaged in the logs of the broker already
}

// File is a file of a backup.
type File struct {
	Name     string `json:"name"` // with slashes, relative to the backup and to the data directory
	Size     int64  `json:"size"`
	FullSize int64  `json:"full_size"` // in a data directory, where zeros follow

	checksum string
}

// Size returns the size of all files.
func (m *Manifest) Size() (size int64) {
	for _, f := range m.Files {
		size += f.Size
	}
	return size
}

func checksumOf(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:])
}

// write completes the backup in a folder. The checksums have the format of the program sha256sum.
func (m *Manifest) write(folder string) error {
	content, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return fmt.Errorf("encoding %s: %w", manifestFile, err)
	}
	if err := disk.WriteAtomic(disk.OS{}, filepath.Join(folder, manifestFile), content); err != nil {
		return err
	}

	checksums := fmt.Appendf(nil, "%s  %s\n", checksumOf(content), manifestFile)
	for _, f := range m.Files {
		checksums = fmt.Appendf(checksums, "%s  %s\n", f.checksum, f.Name)
	}
	return disk.WriteAtomic(disk.OS{}, filepath.Join(folder, checksumsFile), checksums)
}

// ReadManifest returns the manifest of the backup in a folder. It does not read the files that it lists.
func ReadManifest(folder string) (*Manifest, error) {
	checksums, err := readChecksums(folder)
	if err != nil {
		return nil, err
	}
	content, err := readList(folder, manifestFile)
	if err != nil {
		return nil, err
	}
	if checksumOf(content) != checksums[manifestFile] {
		return nil, changedError(folder, manifestFile)
	}

	var m Manifest
	if err := json.Unmarshal(content, &m); err != nil {
		return nil, fmt.Errorf("reading %s in %s: %w", manifestFile, folder, err)
	}
	if m.Format != manifestFormat {
		return nil, fmt.Errorf("the backup in %s has format %d, and this version knows %d: use the version that made it",
			folder, m.Format, manifestFormat)
	}
	for i := range m.Files {
		f := &m.Files[i]
		if !fileName.MatchString(f.Name) {
			return nil, fmt.Errorf("%s in %s lists %.100q, which is no file of a backup", manifestFile, folder, f.Name)
		}
		f.checksum = checksums[f.Name]
	}
	return &m, nil
}

// readChecksums returns the checksums by the names of their files.
func readChecksums(folder string) (map[string]string, error) {
	content, err := readList(folder, checksumsFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s is no backup, or one that was not completed: it has no file %s", folder, checksumsFile)
	}

	checksums := map[string]string{}
	for line := range bytes.Lines(content) {
		checksum, name, _ := strings.Cut(strings.TrimSpace(string(line)), "  ")
		checksums[name] = checksum
	}
	return checksums, err
}

// readList reads the manifest or the checksums. Unlike disk.ReadFile it needs no right to write.
func readList(folder, name string) ([]byte, error) {
	f, err := os.Open(filepath.Join(folder, name))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxListBytes))
}

func changedError(folder, name string) error {
	return fmt.Errorf("%s does not match its checksum, so it has changed since the backup: use another copy",
		filepath.Join(folder, name))
}
