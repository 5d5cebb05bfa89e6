package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
)

// runOnCopy copies the data directory into an empty folder, and runs a server there that only makes plans of pipelines. That
// server runs no connector, sends no alert, and leaves the audit log and the tiered storage of the original alone.
func runOnCopy(ctx context.Context, s *settings, folder string) error {
	original := s.get("data-dir", defaultDataDir)
	if err := copyDataDir(ctx, original, folder); err != nil {
		return fmt.Errorf("copying the data directory %s into %s: %w. Set TMPDIR to a folder with more room, "+
			"or make the plan while penstock sync runs", original, folder, err)
	}

	s.values["data-dir"], s.formerDataDir, s.onlyPlans = folder, "", true
	maps.DeleteFunc(s.values, func(key, _ string) bool {
		return key == "audit.dir" || strings.HasPrefix(key, "alerts.") || strings.HasPrefix(key, "broker.tier.")
	})
	return runNode(ctx, s, serverParts)
}

// copyDataDir copies the files that a server needs to start. A directory that does not exist counts as empty.
func copyDataDir(ctx context.Context, from, to string) error {
	if _, err := os.Stat(from); errors.Is(err, fs.ErrNotExist) {
		return nil
	}

	return fs.WalkDir(os.DirFS(from), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || ctx.Err() != nil:
			return errors.Join(err, ctx.Err())
		case name == "audit" || name == "lost+found":
			return fs.SkipDir
		case entry.IsDir():
			return os.MkdirAll(filepath.Join(to, name), 0o700)
		case entry.Type()&fs.ModeSymlink != 0: // such as a folder on another disk, which the copy must not write to
			if info, err := os.Stat(filepath.Join(from, name)); err == nil && info.IsDir() {
				return copyDataDir(ctx, filepath.Join(from, name), filepath.Join(to, name))
			}
		case !entry.Type().IsRegular() || entry.Name() == "reserve": // that file only keeps disk space free
			return nil
		}
		return copyFile(filepath.Join(from, name), filepath.Join(to, name))
	})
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
