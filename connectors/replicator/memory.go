package replicator

import (
	"os"
	"runtime/debug"
	"sync"
)

var copiers struct {
	sync.Mutex
	count int64
}

// countCopiers tunes the garbage collector for the number of copiers in the process, unless the user has done that. Each
// fetch leaves a megabyte of garbage beside a small heap, so by default a collection would follow every few fetches.
func countCopiers(change int64) {
	const baseBytes, bytesPerCopier, gcPercent = 24 << 20, 40 << 20, 400

	copiers.Lock()
	defer copiers.Unlock()
	copiers.count += change
	if os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetGCPercent(gcPercent)
		debug.SetMemoryLimit(baseBytes + copiers.count*bytesPerCopier)
	}
}
