package policy

import (
	"fmt"
	"runtime/debug"
)

// RecoverPanic must be deferred. It turns a panic into an error, which fails one task and not the whole worker.
// Converters and transforms run inside the worker, on schemas and records that anybody may have written.
func RecoverPanic(err *error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("converting a record failed because of a bug in Penstock, please report it: %v\n%s",
			cause, debug.Stack())
	}
}
