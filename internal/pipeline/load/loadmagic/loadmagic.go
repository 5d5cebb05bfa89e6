// Package loadmagic tells the messages of loads from other requests in a session. It is apart from package load, so that a plugin
// which loads nothing does not depend on that.
package loadmagic

import "bytes"

// Prefix begins each message of a load. It is the name requests.Loads, as each request begins with its name.
const Prefix = "loads\n"

// Has reports whether a request is a message of a load.
func Has(request []byte) bool { return bytes.HasPrefix(request, []byte(Prefix)) }
