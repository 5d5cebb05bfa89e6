package tables

import (
	"context"
	"errors"
	iofs "io/fs"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/penstockio/penstock/internal/localfile"
)

// A catalog in a folder commits by renaming a file to a claim, and that to the metadata file. The library takes a claim for abandoned
// when it is a minute old, so a process that is killed in between would hold up its table for so long. So a process locks its
// claims, and one without a lock counts as old.

const claimSuffix = ".claim"

// claims has the open files of this process's claims, by their paths.
var claims sync.Map

// claim renames a file to a claim, which stays locked until it is renamed or removed.
func (fs syncedFS) claim(ctx context.Context, from, to string) error {
	file, err := os.Open(LocalFolder(from))
	if err != nil {
		return err
	}
	_ = localfile.Lock(file) // without locks, Stat finds none abandoned

	if err := fs.LocalFS.RenameNoReplace(ctx, from, to); err != nil {
		return errors.Join(err, file.Close())
	}
	claims.Store(to, file)
	return nil
}

// take returns what unlocks a claim. It is called while the claim has its path, which another goroutine may claim next.
func take(path string) (release func()) {
	file, _ := claims.LoadAndDelete(path)
	return func() {
		if file, isClaimed := file.(*os.File); isClaimed {
			_ = file.Close()
		}
	}
}

func (fs syncedFS) Remove(ctx context.Context, name string) error {
	defer take(name)()
	return fs.LocalFS.Remove(ctx, name)
}

func (fs syncedFS) Stat(ctx context.Context, name string) (iofs.FileInfo, error) {
	const grace = 2 * time.Second // for programs that don't lock
	info, err := fs.LocalFS.Stat(ctx, name)
	if err != nil || !strings.HasSuffix(name, claimSuffix) || time.Since(info.ModTime()) < grace {
		return info, err
	}

	file, err := os.Open(LocalFolder(name))
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	if isFree := localfile.TryLock(file) == nil; isFree {
		return abandonedClaim{info}, nil
	}
	return info, nil
}

type abandonedClaim struct{ iofs.FileInfo }

func (abandonedClaim) ModTime() time.Time { return time.Unix(0, 0) }
