//go:build !linux

package server

// relaxTimers does nothing on this system.
func relaxTimers() {}
