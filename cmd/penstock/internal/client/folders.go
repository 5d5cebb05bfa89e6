package client

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/internal/localfile"
)

var urlScheme = regexp.MustCompile(`^[a-z][a-z0-9+]*://`)

// IsStoreURL reports whether a data directory is the URL of an object store. Earlier releases took such a URL for the path of a
// folder, and that folder stays in use if it has data.
func IsStoreURL(dataDir string) bool {
	// A mistyped URL counts too, since it must not become a folder that is lost with the run.
	scheme, _, hasColon := strings.Cut(strings.ToLower(strings.TrimSpace(dataDir)), ":")
	isOfBucket := hasColon && installation.SystemOf(scheme).Kind == installation.Bucket
	if !isOfBucket && !urlScheme.MatchString(dataDir) {
		return false
	}

	_, err := os.Stat(filepath.Join(dataDir, "meta"))
	return err != nil
}

// RefuseStoreURL returns an error if a data directory is the URL of an object store.
func RefuseStoreURL(dataDir string) error {
	if !IsStoreURL(dataDir) {
		return nil
	}
	scheme, _, _ := strings.Cut(dataDir, ":")
	return exit.UsageErrorf("the data directory is a URL (%s://), but this command needs a folder. "+
		"Only penstock sync, plan, verify, pipeline and move take a URL", scheme)
}

// MakeTemporaryFolder returns a path in a new folder below parent, or below $TMPDIR. It locks that folder, and removes
// those with the same pattern whose processes were killed.
func MakeTemporaryFolder(parent, pattern string) (folder string, remove func(), err error) {
	lock := func(folder string) (*os.File, error) {
		f, err := os.Open(folder)
		if err == nil {
			err = localfile.TryLock(f)
		}
		return f, err
	}

	if parent, err = filepath.Abs(cmp.Or(parent, os.TempDir())); err != nil {
		return "", nil, err
	}
	earlier, _ := filepath.Glob(filepath.Join(parent, pattern, "state")) // a folder is locked before it gets this one
	for _, state := range earlier {
		f, err := lock(filepath.Dir(state))
		if err == nil {
			os.RemoveAll(filepath.Dir(state))
		}
		f.Close()
	}

	if err := os.MkdirAll(parent, 0o700); err != nil {
		return "", nil, err
	}
	own, err := os.MkdirTemp(parent, pattern)
	if err != nil {
		return "", nil, err
	}
	f, _ := lock(own) // where locks do not work, no process removes the folder of another
	return filepath.Join(own, "state"), func() { os.RemoveAll(own); f.Close() }, nil
}
