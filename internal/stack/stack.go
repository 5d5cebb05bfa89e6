// Package stack saves short-lived goroutines the cost of growing their stacks.
//
// A goroutine begins with a stack of a few kilobytes. Whenever that is full, the runtime copies it into one of twice the
// size, and adjusts the pointers in each frame. For a goroutine that only writes a few rows, that takes longer than its work.
package stack

import "runtime"

// Grow enlarges the stack of the calling goroutine to 16 KB. That is cheap if it is the goroutine's first call.
//
//go:noinline
func Grow() {
	var frame [8 << 10]byte
	runtime.KeepAlive(&frame)
}
