package topics

import (
	"context"
	"encoding/json"
	"time"

	"github.com/penstockio/penstock/runtime/kafka/table"
)

// The [Capture] of a pipeline's source is a record of the status topic. The key is "status-captured-connector-<source>". Java's
// workers ignore it. See docs/internals/formats/pipelines.md.
const (
	capturedPrefix  = "status-captured-connector-"
	capturedVersion = 1
)

// capturedRecord has its version as a string. The member of that name is also a string in a [Status], which is in the same topic.
type capturedRecord struct {
	Version         int   `json:"version,string"`
	Until           int64 `json:"until_ms"`
	RetentionMillis int64 `json:"retention_ms,omitempty"`
}

// Capture is the progress of a source. It outlasts the source's task and the leader.
type Capture struct {
	Until     time.Time     // it has captured all changes before this time
	Retention time.Duration // for how long its database keeps the log; 0: it does not say
}

// PutCapture writes the record of a source.
func (s *Statuses) PutCapture(ctx context.Context, connector string, c Capture) error {
	return s.table.WriteApplied(ctx, table.Record{Key: []byte(capturedPrefix + connector), Value: encodeCapture(c)})
}

func encodeCapture(c Capture) []byte {
	return encodeJSON(capturedRecord{capturedVersion, c.Until.UnixMilli(), c.Retention.Milliseconds()})
}

// Capture returns what was last written for a source. It is zero if there is no record.
func (s *Statuses) Capture(connector string) Capture {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.captured[connector]
}

func (s *Statuses) applyCaptured(connector string, value []byte) {
	var record capturedRecord
	isReadable := json.Unmarshal(value, &record) == nil && record.Version == capturedVersion

	s.mu.Lock()
	defer s.mu.Unlock()
	if isReadable {
		s.captured[connector] = Capture{time.UnixMilli(record.Until), time.Duration(record.RetentionMillis) * time.Millisecond}
	} else { // a tombstone, or a record of a later version
		delete(s.captured, connector)
	}
}
