package descendants

import (
	"crypto/rand"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
)

// markVariable is the environment variable that contains a plugin's mark.
const markVariable = "PENSTOCK_PLUGIN_MARK"

// Mark identifies the processes of one plugin, or of all plugins of one worker. A plugin's mark is that of
// its worker, a dot and a number.
type Mark string

var (
	workerMark  = sync.OnceValue(func() Mark { return Mark(rand.Text()) }) // of this process
	pluginCount atomic.Uint64
)

// NewMark returns the mark for a plugin that is about to be started.
func NewMark() Mark {
	return Mark(fmt.Sprintf("%s.%d", workerMark(), pluginCount.Add(1)))
}

// Env returns the mark as an entry of the plugin's environment.
func (m Mark) Env() string {
	return markVariable + "=" + string(m)
}

// isIn reports whether an environment, in the format of /proc/PID/environ, contains this mark, or that of a
// plugin if m is the mark of its worker.
func (m Mark) isIn(environ string) bool {
	for variable := range strings.SplitSeq(environ, "\x00") {
		value, hasMark := strings.CutPrefix(variable, markVariable+"=")
		if hasMark && (value == string(m) || strings.HasPrefix(value, string(m)+".")) {
			return true
		}
	}
	return false
}
