//go:build linux || darwin

package store

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

const (
	// labelAttribute is the extended attribute of a local file that has its label.
	labelAttribute = "user.penstock.contents"

	maxLabelBytes = 2048
)

// SetLabel gives a local file its label. It returns errors.ErrUnsupported if the file system can't keep one.
func SetLabel(f *os.File, label string) error {
	err := unix.Fsetxattr(int(f.Fd()), labelAttribute, []byte(label), 0)
	if errors.Is(err, unix.EPERM) { // some network file systems answer so
		return errors.ErrUnsupported
	}
	return err
}

// ReadLabel returns the label of a local file, or "" if it has none.
func ReadLabel(f *os.File) string {
	label := make([]byte, maxLabelBytes)
	n, err := unix.Fgetxattr(int(f.Fd()), labelAttribute, label)
	if err != nil {
		return ""
	}
	return string(label[:n])
}
