package streamspec

import (
	"encoding/json"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// These are the settings of a pipeline that leads back into the database which an application has left.
const (
	// OnRequestKey keeps a source from loading any table that no sink and no user has asked for.
	OnRequestKey = "replica.loads.on.request"

	// AttachKey tells a sink that the existing tables of its target are equal to those of the source, which nobody writes.
	AttachKey = "replica.attach"
)

// BarrierIn returns the last barrier that a source had sent at one of its offsets, or 0.
func BarrierIn(offset connectapi.Offset) int64 {
	var stored struct{ Replica struct{ Barrier int64 } }
	fields, _ := offset.Fields() // any other offset has none
	text, _ := fields["penstock"].(string)
	_ = json.Unmarshal([]byte(text), &stored)
	return stored.Replica.Barrier
}
