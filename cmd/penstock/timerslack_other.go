//go:build !linux

package main

// relaxTimers does nothing on this system.
func relaxTimers() {}
