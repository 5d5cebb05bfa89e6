package topics

import (
	"context"
	"encoding/json"
	"time"

	"github.com/penstockio/penstock/runtime/kafka/table"
)

// The last time at which the source of a pipeline was known to have captured all changes is a record of the status topic. The key is
// "status-captured-connector-<source>". Java's workers ignore it. See docs/formats/pipelines.md.
const (
	capturedPrefix  = "status-captured-connector-"
	capturedVersion = 1
)

type capturedRecord struct {
	Version         int   `json:"version"`
	Until           int64 `json:"until_ms"`
	RetentionMillis int64 `json:"retention_ms,omitempty"`
}

// Capture is what is known of a source while it has no task.
type Capture struct {
	Until     time.Time     // it has captured all changes before this time
	Retention time.Duration // for how long its database keeps the log; 0: it does not say
}

// PutCapture writes the record of a source.
func (s *Statuses) PutCapture(ctx context.Context, connector string, c Capture) error {
	value := encodeJSON(capturedRecord{capturedVersion, c.Until.UnixMilli(), c.Retention.Milliseconds()})
	return s.table.WriteApplied(ctx, table.Record{Key: []byte(capturedPrefix + connector), Value: value})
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
	} else { // a tombstone, mostly
		delete(s.captured, connector)
	}
}
