package main

import (
	"slices"
	"sync"
)

// cleanups are the functions that stop what a measurement has started. They may be added and run concurrently.
type cleanups struct {
	mu        sync.Mutex
	functions []func()
}

func (c *cleanups) add(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.functions = append(c.functions, f)
}

// run calls each function once, the last one first.
func (c *cleanups) run() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range slices.Backward(c.functions) {
		f()
	}
	c.functions = nil
}
