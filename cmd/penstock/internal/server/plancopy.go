package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/penstockio/penstock/broker/disk"
)

// runOnCopy copies the data directory into an empty folder, and runs a server there that only makes plans of pipelines. That
// server runs no connector, sends no alert, and leaves the audit log and the tiered storage of the original alone.
func runOnCopy(ctx context.Context, s *Settings, folder string) error {
	original := s.Get("data-dir", DefaultDataDir)
	if err := copyDataDir(ctx, disk.OS{}, original, folder); err != nil {
		return fmt.Errorf("copying the data directory %s: %w. A plan needs no copy while the pipeline runs", original, err)
	}
	return runWithoutEffects(ctx, s, folder)
}

// runWithoutEffects runs such a server in a folder that has the copy.
func runWithoutEffects(ctx context.Context, s *Settings, folder string) error {
	s.values["data-dir"], s.formerDataDir, s.onlyPlans = folder, "", true
	maps.DeleteFunc(s.values, func(key, _ string) bool {
		return key == "audit.dir" || strings.HasPrefix(key, "alerts.") || strings.HasPrefix(key, "broker.tier.")
	})
	return runNode(ctx, s, serverParts)
}

// spaceMeter measures the total and the free bytes of the disk that holds a folder.
type spaceMeter interface {
	Free(dir string) (int64, error)
	Total(dir string) (int64, error)
}

// copyDataDir copies the files that a server needs to start. It copies nothing from a folder that is no data directory yet.
//
// The keys for secrets are linked instead. If the command is killed, the copy that stays behind then can't open its secrets.
func copyDataDir(ctx context.Context, space spaceMeter, from, to string) error {
	if _, err := os.Stat(filepath.Join(from, "meta")); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	from, err := filepath.Abs(from)
	if err != nil {
		return err
	}

	names, size, err := listDataFiles(from, ".")
	if err != nil {
		return err
	}
	if slices.ContainsFunc(names, func(name string) bool { return filepath.Ext(name) == ".outline" }) {
		return errors.New("a part of it is in tiered storage, which a copy must not use")
	}
	if err := checkRoom(space, to, size); err != nil {
		return err
	}

	for _, name := range names {
		source, target := filepath.Join(from, name), filepath.Join(to, name)
		if err := errors.Join(ctx.Err(), os.MkdirAll(filepath.Dir(target), 0o700)); err != nil {
			return err
		}

		transfer := copyFile
		if filepath.Dir(name) == "keys" {
			transfer = os.Symlink
		}
		if err := transfer(source, target); err != nil {
			return err
		}
	}
	return nil
}

// uncopiedPaths are the parts of a data directory that a server does not need to start. See docs/internals/formats/commit-log.md.
var uncopiedPaths = []string{"audit", "reserve", "log/lost", "log/cold/lost", "vectors", "hashes"}

// listDataFiles returns the files to copy below a folder of a data directory, relative to the data directory, and their size.
// It follows symbolic links, such as one to a folder on another disk, because the copy must not write through them.
func listDataFiles(dataDir, folder string) (names []string, size int64, err error) {
	entries, err := os.ReadDir(filepath.Join(dataDir, folder))
	if err != nil {
		return nil, 0, err
	}

	for _, entry := range entries {
		name := filepath.Join(folder, entry.Name())
		if slices.Contains(uncopiedPaths, name) || entry.Name() == "lost+found" {
			continue
		}

		switch info, err := os.Stat(filepath.Join(dataDir, name)); {
		case errors.Is(err, fs.ErrNotExist): // a link that leads nowhere
		case err != nil:
			return nil, 0, err
		case info.Mode().IsRegular():
			names, size = append(names, name), size+info.Size()
		case info.IsDir():
			inner, innerSize, err := listDataFiles(dataDir, name)
			if err != nil {
				return nil, 0, err
			}
			names, size = append(names, inner...), size+innerSize
		}
	}
	return names, size, nil
}

// checkRoom returns an error if a copy of some size would leave too little of a folder's disk to other programs.
func checkRoom(space spaceMeter, folder string, size int64) error {
	free, freeErr := space.Free(folder)
	total, totalErr := space.Total(folder)
	if err := errors.Join(freeErr, totalErr); err != nil {
		return err
	}

	const megabyte, maxMargin = 1_000_000, 1 << 30
	if needed := size + min(total/20, maxMargin); needed > free {
		return fmt.Errorf("the copy needs %d MB in %s, where %d MB are free. Set TMPDIR to a folder with more room",
			needed/megabyte, filepath.Dir(folder), free/megabyte)
	}
	return nil
}

func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()

	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}
