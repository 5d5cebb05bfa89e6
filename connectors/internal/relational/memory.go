package relational

import (
	"os"
	"runtime/debug"
)

// ballast counts as heap, and takes no memory, since it is never written.
var ballast []byte //nolint:unused // it only has to exist

// TuneMemory sets the garbage collector of a source's process, unless the user has set GOGC. The heap consists of buffers that are
// used again, so it need not double between collections. But a small one may grow by 8 MB, or they would never end.
func TuneMemory() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(25)
		ballast = make([]byte, 32<<20)
	}
}
