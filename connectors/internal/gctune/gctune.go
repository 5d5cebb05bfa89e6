// Package gctune sets the garbage collector of a plugin's process.
package gctune

import (
	"os"
	"runtime/debug"
	"sync"
)

// ballast counts as heap, and takes no memory, since it is never written.
var ballast []byte //nolint:unused // it only has to exist

var once sync.Once

// ForBuffers suits a heap that consists of buffers which are used again. Such a heap need not double between collections. A small one
// may still grow by 8 MB, or the collections would never end. ForBuffers does nothing if the user has set GOGC.
func ForBuffers() {
	once.Do(func() {
		if os.Getenv("GOGC") == "" {
			debug.SetGCPercent(25)
			ballast = make([]byte, 32<<20)
		}
	})
}
