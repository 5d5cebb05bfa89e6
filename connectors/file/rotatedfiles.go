package file

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api"
)

// rotatedFile is a file that was renamed or copied when the log was rotated.
type rotatedFile struct {
	path string
	info fs.FileInfo

	// order tells which of two files with the same modification time is older: the one with the higher order.
	order int
}

// errRenamed is returned if files were renamed while they were looked at. What was found may not be all there is, so
// the caller has to look again.
var errRenamed = errors.New("files were renamed meanwhile")

// maxListings is how often a folder is listed to get the same result twice in a row.
const maxListings = 10

// rotatedFiles returns the earlier files of the log at path, the oldest first. They have its name with a number or a
// date, at the end (app.log.1, app.log-20260131) or before the extension (app.1.log, app-20260131.log). Empty and
// compressed files are left out.
//
// While a rotation renames the files one after the other, a listing may have one of them twice and another one not at
// all. So the folder is listed until the result is the same twice in a row. If it never is, the error is errRenamed.
func rotatedFiles(path string) ([]rotatedFile, error) {
	isSame := func(a, b rotatedFile) bool { return a.path == b.path && os.SameFile(a.info, b.info) }

	var last []rotatedFile
	hasLast := false
	for range maxListings {
		files, err := listRotatedFiles(path)
		if errors.Is(err, errRenamed) {
			hasLast = false
			continue
		}
		if err != nil {
			return nil, err
		}

		if hasLast && slices.EqualFunc(last, files, isSame) {
			return files, nil
		}
		last, hasLast = files, true
	}
	return nil, errRenamed
}

func listRotatedFiles(path string) ([]rotatedFile, error) {
	dir, name := filepath.Split(path)
	pattern, err := rotatedNamePattern(name)
	if err != nil {
		return nil, fmt.Errorf("looking for rotated files of %s: %w", path, err)
	}
	entries, err := os.ReadDir(filepath.Clean(dir + "."))
	if err != nil {
		return nil, fmt.Errorf("looking for rotated files of %s: %w", path, err)
	}

	var files []rotatedFile
	for _, entry := range entries {
		match := pattern.FindStringSubmatch(entry.Name())
		if match == nil || !entry.Type().IsRegular() {
			continue
		}

		info, err := entry.Info()
		if errors.Is(err, fs.ErrNotExist) {
			return nil, errRenamed
		}
		if err != nil {
			return nil, fmt.Errorf("looking at rotated file %s: %w", dir+entry.Name(), err)
		}
		if info.Size() > 0 {
			files = append(files, rotatedFile{path: dir + entry.Name(), info: info, order: rotationOrder(match[1] + match[2])})
		}
	}

	slices.SortFunc(files, func(a, b rotatedFile) int {
		if byTime := a.info.ModTime().Compare(b.info.ModTime()); byTime != 0 {
			return byTime
		}
		return b.order - a.order
	})
	return files, nil
}

// rotatedNamePattern matches the names of a log's earlier files. Its groups are the number or date at the end, and the
// number before the extension.
func rotatedNamePattern(name string) (*regexp.Regexp, error) {
	extension := filepath.Ext(name)
	stem := strings.TrimSuffix(name, extension)

	// If a program creates the new log just before logrotate does, logrotate renames it to app.log-2026013110.backup.
	atEnd := regexp.QuoteMeta(name) + `[.\-_]([0-9][0-9.\-_T:]*)(?:\.backup)?`

	// A short number before the extension needs a dot, since server-2.log may be another program's log.
	beforeExtension := regexp.QuoteMeta(stem) + `(?:\.([0-9]+)|[.\-_][0-9][0-9.\-_T:]{5,})` + regexp.QuoteMeta(extension)

	return regexp.Compile("^" + atEnd + "$|^" + beforeExtension + "$")
}

// rotationOrder returns the order of a file by the number or date in its name: log.2 is older than log.1, but a later
// date is newer.
func rotationOrder(numberOrDate string) int {
	const maxRotations = 99_999 // larger numbers are dates

	n, _ := strconv.Atoi(numberOrDate) // 0 for a date with dashes; its file has a modification time of its own
	if n > maxRotations {
		return -n
	}
	return n
}

// open opens the file. It returns errRenamed if another file has the name now.
func (r rotatedFile) open() (*os.File, error) {
	f, err := openIfExists(r.path)
	if err != nil {
		return nil, err
	}
	if f == nil {
		return nil, errRenamed
	}

	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("looking at file %s: %w", r.path, err), f.Close())
	}
	if !os.SameFile(info, r.info) {
		return nil, errors.Join(errRenamed, f.Close())
	}
	return f, nil
}

// openIfHas opens the file if it holds what was read up to a position. Otherwise it returns nil.
func (r rotatedFile) openIfHas(p filePosition) (*os.File, error) {
	f, err := r.open()
	if err != nil {
		return nil, err
	}
	isSame, err := p.isIn(f)
	if isSame {
		return f, nil
	}
	return nil, errors.Join(err, f.Close())
}

// openIfExists opens a file for reading. It returns nil without an error if there is none.
func openIfExists(path string) (*os.File, error) {
	f, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, connectapi.NotConnectedError(fmt.Errorf("opening file: %w", err))
	}

	if info, err := f.Stat(); err == nil && info.IsDir() {
		_ = f.Close()
		return nil, connectapi.ConfigError("file", fmt.Errorf("%s is a folder, not a file", path))
	}
	return f, nil
}
