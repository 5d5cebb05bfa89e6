package relational

import (
	"fmt"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// OffsetFields are the fields of an offset.
type OffsetFields map[string]any

// Text returns a field of any type as text, or "" if it is missing.
func (f OffsetFields) Text(name string) string {
	if f[name] == nil {
		return ""
	}
	return fmt.Sprint(f[name])
}

// Number returns a field as a number, or 0 if it is none.
func (f OffsetFields) Number(name string) int64 {
	n, _ := strconv.ParseInt(f.Text(name), 10, 64)
	return n
}

// UnfinishedSnapshots reports whether Debezium has written the offset during its first snapshot, and whether during one
// that a signal has started.
func (f OffsetFields) UnfinishedSnapshots() (first, bySignal bool) {
	snapshot := f.Text("snapshot")
	first = (snapshot == "true" || snapshot == "INITIAL") && f.Text("snapshot_completed") != "true"
	bySignal = snapshot == "BLOCKING" && f.Text("snapshot_completed") != "true" || f.Text("incremental_snapshot_collections") != ""
	return first, bySignal
}

// AppendOptionalString appends the value of an optional string. An empty one is null.
func AppendOptionalString(dst []byte, text string) []byte {
	if text == "" {
		return connectapi.AppendNull(dst)
	}
	return connectapi.AppendString(connectapi.AppendNotNull(dst), text)
}
