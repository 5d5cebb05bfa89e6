//go:build !linux

package sharedmemory

import "errors"

// Create returns an error: only Linux has files without a name that another process can open.
func Create(int, int) (*Region, error) {
	return nil, errors.ErrUnsupported
}

// Open returns an error, see Create.
func Open(string, int, int) (*Region, error) {
	return nil, errors.ErrUnsupported
}

// Close does nothing, since there are no regions.
func (*Region) Close() error {
	return nil
}

// Discard does nothing, since there are no regions.
func (*Region) Discard(uint32) error {
	return nil
}
