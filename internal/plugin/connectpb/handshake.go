package connectpb

import "math"

const (
	// CookieKey is an environment variable with the value CookieValue. With it, an executable knows that a worker has
	// started it as a plugin.
	CookieKey   = "PENSTOCK_PLUGIN"
	CookieValue = "connect-v1" // see CookieKey

	ProtocolVersion = 1 // of the protocol in connect.proto
	CoreVersion     = 1 // of go-plugin's own protocol
)

// PipelineProtocolVersion is the version of all that a worker and the plugins of its pipelines expect of each other: the settings
// that begin with replica, table streams, loads, and the requests of the service Tables. It rises only with a change that the other
// side can't ignore. A plain connector does not depend on it.
const PipelineProtocolVersion = 1

// More environment variables of a plugin.
const (
	// SocketDirKey is the folder in which the plugin creates its socket.
	SocketDirKey = "PLUGIN_UNIX_SOCKET_DIR"

	// MaxMessageKey is the largest gRPC message in bytes.
	MaxMessageKey = "PENSTOCK_MAX_MESSAGE_BYTES"

	// SilenceKey is how many milliseconds the worker may be silent before the plugin must stop writing, since another
	// worker may have its tasks by then. The worker calls the health service to show that it is there.
	SilenceKey = "PENSTOCK_HOST_SILENCE_MS"
)

const (
	DefaultMaxMessage = 64 << 20      // bytes of a gRPC message, unless MaxMessageKey is set
	MaxMessage        = math.MaxInt32 // the highest value of MaxMessageKey
)
