package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/penstockio/penstock/broker/disk"
)

// A broker that is started on a restored backup gives offsets again that it had given before, to other records. So a
// new leader epoch begins when the data directory was copied since it was last used.
//
// The file "place" tells a copy from the original. It holds its own inode and time of birth, which no copy has, and is
// written anew at each start. Snapshots of whole disks and of virtual machines keep both: after going back to one,
// `penstock log restored` must be run.

const placeFile = "place"

// DetectCopy begins a new leader epoch if the directory was copied since it was last used.
func (d *Dir) DetectCopy() error {
	isCopy, err := d.isCopy()
	if err != nil {
		return fmt.Errorf("finding out whether the data directory was restored: %w", err)
	}

	if isCopy {
		d.BeginLeaderEpoch()
		d.logger.Warn("the data directory was copied since it was last used, as a restored backup is: "+
			"consumers are told by a new leader epoch that offsets may come again",
			"dir", d.Path, "leader_epoch", d.Meta.LeaderEpoch)
		if err := d.SaveMeta(); err != nil {
			return err
		}
	}

	err = d.writePlace()
	if disk.MayHeal(err) {
		return nil // the file of the last start still holds
	}
	return err
}

// isCopy reports whether the file "place" is not the one that was written here. It is false where the file system has
// no way to tell, and for a directory without the file: a new one, or one of an earlier version.
func (d *Dir) isCopy() (bool, error) {
	name := filepath.Join(d.Path, placeFile)
	noted, err := disk.ReadFile(d.options.Disk, name, 1<<10)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}

	f, err := d.options.Disk.Open(name)
	if err != nil {
		return false, err
	}
	defer f.Close()

	actual, err := fileIdentity(f)
	return actual != "" && actual != strings.TrimSpace(string(noted)), err
}

// writePlace writes the file that tells this directory from its copies.
func (d *Dir) writePlace() error {
	name := filepath.Join(d.Path, placeFile)
	return d.WithReserve(func() error {
		return disk.WriteAtomicFunc(d.options.Disk, name, func(f disk.File) ([]byte, error) {
			identity, err := fileIdentity(f)
			return []byte(identity + "\n"), err
		})
	})
}

// fileIdentity returns what tells a file from its copies, or "" if the file system has nothing like it.
func fileIdentity(f disk.File) (string, error) {
	if i, ok := f.(interface{ Identity() (string, error) }); ok {
		return i.Identity()
	}
	return "", nil
}
