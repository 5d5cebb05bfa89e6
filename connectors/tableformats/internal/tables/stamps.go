package tables

import (
	"os"
	"path/filepath"
	"time"
)

// stampAge is more than the resolution of any file system's times. Files that are younger could change without a new time.
const stampAge = 3 * time.Second

// Stamp tells whether a table in a local folder has changed, at a small part of the cost of loading it. Each commit adds a
// file to the table's folder of metadata, which gives that folder a new time.
type Stamp struct {
	metadataFile string
	files        [3]fileStamp
}

// fileStamp is zero for a file that is missing.
type fileStamp struct{ size, modifiedAt int64 }

func readStamp(metadataFile string) Stamp {
	s, folder := Stamp{metadataFile: metadataFile}, filepath.Dir(metadataFile)
	for i, path := range []string{metadataFile, folder, filepath.Join(folder, "version-hint.text")} {
		if info, err := os.Stat(path); err == nil {
			s.files[i] = fileStamp{info.Size(), info.ModTime().UnixNano()}
		}
	}
	return s
}

// StampOf returns the stamp of a table whose load began at some time. It returns false if the catalog is not a local folder,
// or if the table has changed too recently.
func (c *Catalog) StampOf(t *Table, loadedAt time.Time) (Stamp, bool) {
	if c.kind != Folder || c.home == "" {
		return Stamp{}, false
	}

	s := readStamp(LocalFolder(t.MetadataLocation()))
	for _, file := range s.files {
		if file.modifiedAt > loadedAt.Add(-stampAge).UnixNano() {
			return Stamp{}, false
		}
	}
	return s, s.files[0] != fileStamp{}
}

// IsCurrent reports whether the table is still as it was loaded.
func (s Stamp) IsCurrent() bool { return s == readStamp(s.metadataFile) }
