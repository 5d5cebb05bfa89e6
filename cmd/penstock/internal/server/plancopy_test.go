package server

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// freeSpace is a disk of 1,000 bytes, of which so many are free.
type freeSpace int64

func (f freeSpace) Free(string) (int64, error) { return int64(f), nil }
func (freeSpace) Total(string) (int64, error)  { return 1000, nil }

// folderWith returns a new folder with files of 100 bytes.
func folderWith(t *testing.T, names ...string) string {
	t.Helper()
	folder := t.TempDir()
	for _, name := range names {
		path := filepath.Join(folder, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, make([]byte, 100), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return folder
}

// filesIn lists the files below a folder, and marks links with @.
func filesIn(t *testing.T, folder string) string {
	t.Helper()
	var names []string
	err := fs.WalkDir(os.DirFS(folder), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || entry.IsDir():
		case entry.Type().IsRegular():
			names = append(names, name)
		default:
			names = append(names, name+"@")
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(names, " ")
}

func TestTheCopyForAPlanFollowsLinksAndHoldsNoKey(t *testing.T) {
	from, to := folderWith(t, "meta", "reserve", "keys/secrets.key"), t.TempDir()
	err := errors.Join(
		os.Symlink(folderWith(t, "audit.log"), filepath.Join(from, "audit")),
		os.Symlink(folderWith(t, "0.log", "lost/1.log"), filepath.Join(from, "log")))
	if err != nil {
		t.Fatal(err)
	}

	err = copyDataDir(t.Context(), freeSpace(1000), from, to)

	if got, want := filesIn(t, to), "keys/secrets.key@ log/0.log meta"; err != nil || got != want {
		t.Errorf("the copy has %q after %v, want %q", got, err, want)
	}
}

func TestAPlanCopiesNothingThatItCannotUse(t *testing.T) {
	for name, c := range map[string]struct {
		files   []string
		free    freeSpace
		refusal string
	}{
		"no data directory": {[]string{"photos/1.jpg"}, 1000, ""},
		"a full disk":       {[]string{"meta", "log/0.log"}, 220, "Set TMPDIR"},
		"tiered storage":    {[]string{"meta", "log/0.outline"}, 1000, "tiered storage"},
	} {
		to := t.TempDir()

		err := copyDataDir(t.Context(), c.free, folderWith(t, c.files...), to)

		if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s: the error is %v, want %q", name, err, c.refusal)
		}
		if got := filesIn(t, to); got != "" {
			t.Errorf("%s: the copy has %q", name, got)
		}
	}
}
