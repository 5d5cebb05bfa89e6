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
	Version int   `json:"version"`
	Until   int64 `json:"until_ms"`
}

// PutCapturedUntil writes the time before which a source has captured all changes.
func (s *Statuses) PutCapturedUntil(ctx context.Context, connector string, until time.Time) error {
	value := encodeJSON(capturedRecord{capturedVersion, until.UnixMilli()})
	return s.table.WriteApplied(ctx, table.Record{Key: []byte(capturedPrefix + connector), Value: value})
}

// CapturedUntil returns the time that was last written for a source. It is zero if there is none.
func (s *Statuses) CapturedUntil(connector string) time.Time {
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
		s.captured[connector] = time.UnixMilli(record.Until)
	} else { // a tombstone, mostly
		delete(s.captured, connector)
	}
}
