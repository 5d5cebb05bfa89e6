//go:build !linux

package storage

// HasWriter reports whether a process has a file open for writing. Only Linux tells.
func (Local) HasWriter(string) bool { return false }
