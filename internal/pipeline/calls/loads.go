package calls

import "bytes"

// LoadPrefix begins each message of a load. It is not in package load, so that a plugin which loads nothing need not link that
// package.
const LoadPrefix = "\x00PTL\x01"

// IsOfLoad reports whether a request is a message of a load.
func IsOfLoad(request []byte) bool { return bytes.HasPrefix(request, []byte(LoadPrefix)) }
