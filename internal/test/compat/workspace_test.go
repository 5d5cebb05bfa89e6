package compat

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// workspaces is the same on every machine, since Iceberg's metadata has absolute paths.
const workspaces = "/tmp/penstock-compat"

// workspace is the folder in which a scenario keeps all that goes into its archive.
type workspace string

func (w workspace) path(name string) string { return filepath.Join(string(w), name) }

// lockWorkspace returns the empty workspace of a scenario. It waits while another process uses it.
func lockWorkspace(t *testing.T, scenario string) workspace {
	w := workspace(filepath.Join(workspaces, scenario))
	check(t, os.MkdirAll(string(w), 0o777))
	dir, err := os.Open(string(w))
	check(t, err)
	t.Cleanup(func() { dir.Close() })
	check(t, syscall.Flock(int(dir.Fd()), syscall.LOCK_EX))

	w.clear(t)
	t.Cleanup(func() { w.clear(t) })
	return w
}

func (w workspace) clear(t *testing.T) {
	entries, err := os.ReadDir(string(w))
	check(t, err)
	for _, entry := range entries {
		check(t, os.RemoveAll(w.path(entry.Name())))
	}
}

// forEachArchive runs upgrade in a workspace with what each release has stored in a scenario. With -record, store
// makes the archive first. It must have stopped its servers when it returns.
//
// A scenario must not change once a release has recorded it, since upgrade has to suit all archives. Add another one.
func forEachArchive(
	t *testing.T, scenario string, store func(*testing.T, workspace), upgrade func(*testing.T, workspace, release),
) {
	archive := scenario + ".tar.zst"
	forEachRelease(t, archive, func(t *testing.T, r release) {
		w := lockWorkspace(t, scenario)
		if isRecording() {
			if !t.Run("store", func(t *testing.T) { store(t, w) }) {
				return
			}
			writeCompressed(t, r.path(archive), w.pack(t))
			w.clear(t)
		}

		w.unpack(t, readCompressed(t, r.path(archive)))
		upgrade(t, w, r)
	})
}

// pack returns a tar archive of the workspace, without owners and times.
func (w workspace) pack(t *testing.T) []byte {
	// With the file place, a broker would take the unpacked directory for a restored backup. reserve only takes up space.
	check(t, os.RemoveAll(w.path("data/place")))
	check(t, os.RemoveAll(w.path("data/reserve")))

	var packed bytes.Buffer
	archive := tar.NewWriter(&packed)
	check(t, fs.WalkDir(os.DirFS(string(w)), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			return archive.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: name, Mode: 0o700})
		}

		content := readFile(t, w.path(name))
		if err := archive.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(content))}); err != nil {
			return err
		}
		_, err = archive.Write(content)
		return err
	}))
	check(t, archive.Close())
	return packed.Bytes()
}

func (w workspace) unpack(t *testing.T, packed []byte) {
	archive := tar.NewReader(bytes.NewReader(packed))
	for {
		entry, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		check(t, err)

		if entry.Typeflag == tar.TypeDir {
			check(t, os.MkdirAll(w.path(entry.Name), 0o700))
			continue
		}
		content, err := io.ReadAll(archive)
		check(t, err)
		check(t, os.WriteFile(w.path(entry.Name), content, 0o600))
	}
}
