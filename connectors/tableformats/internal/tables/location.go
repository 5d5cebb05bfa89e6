package tables

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/internal/settingname"
)

// ErrMisplaced is wrapped by the error for a table that was copied or moved together with its catalog. Iceberg's metadata has
// absolute paths, so work on such a table would write and delete the files of the original.
var ErrMisplaced = errors.New("was copied or moved")

// checkLocation returns an error if the catalog is a part of the warehouse, and has a table whose files are elsewhere. It takes
// the results of loading the table, which fails if the former folder is gone.
func (c *Catalog) checkLocation(name string, loaded *table.Table, loadErr error) error {
	if c.home == "" {
		return nil
	}

	if loadErr != nil {
		missing, ok := errors.AsType[*fs.PathError](loadErr)
		if ok && c.db != nil && errors.Is(missing, fs.ErrNotExist) && !isBelow(missing.Path, c.home) {
			return c.misplacedError(name, folderOfTable(missing.Path))
		}
		return nil
	}

	// A catalog in a folder has one place for each table, so a copy within the warehouse shows too.
	isInPlace := isBelow(loaded.Location(), c.home)
	if c.db == nil {
		isInPlace = isSameFolder(LocalFolder(loaded.Location()), folderOfTable(loaded.MetadataLocation()))
	}
	if !isInPlace {
		return c.misplacedError(name, loaded.Location())
	}
	return nil
}

func (c *Catalog) misplacedError(name, location string) error {
	return fmt.Errorf("table %s in the warehouse %s %w: its metadata still names the files in %s, which the sink will not touch. "+
		"After a copy, set %s to an empty folder. After a move, make the old path a symbolic link to the new one",
		name, c.home, ErrMisplaced, location, settingname.Of("iceberg.catalog.warehouse"))
}

func folderOfTable(metadataFile string) string {
	return filepath.Dir(filepath.Dir(LocalFolder(metadataFile)))
}

// isBelow reports whether a location is in a local folder, as it is written or with its symbolic links resolved.
func isBelow(location, folder string) bool {
	written := LocalFolder(location)
	resolved, _ := filepath.EvalSymlinks(written) // empty if it does not exist

	for _, path := range []string{written, resolved} {
		for ; filepath.IsAbs(path) && path != filepath.Dir(path); path = filepath.Dir(path) {
			if isSameFolder(filepath.Dir(path), folder) {
				return true
			}
		}
	}
	return false
}

func isSameFolder(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return a == b || errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
