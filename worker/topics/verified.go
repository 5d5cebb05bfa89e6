package topics

import (
	"context"
	"encoding/json"
	"maps"
	"strings"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

// The last verification of a table in a target is a record of the status topic. The key is
// "status-verified-<topic>:connector-<sink>". Java's workers ignore it. See docs/internals/formats/pipelines.md.
const (
	verifiedPrefix  = "status-verified-"
	verifiedVersion = 1
)

type verifiedRecord struct {
	Version int `json:"version"`
	api.LastVerified
}

func verifiedKey(connector, topic string) []byte {
	return []byte(verifiedPrefix + topic + activeTopicSeparator + connector)
}

// PutVerified writes the last verification of a sink's table.
func (s *Statuses) PutVerified(ctx context.Context, connector, topic string, last api.LastVerified) error {
	value := encodeJSON(verifiedRecord{verifiedVersion, last})
	return s.table.WriteApplied(ctx, table.Record{Key: verifiedKey(connector, topic), Value: value})
}

// Verified returns the last verifications of a sink's tables, by their topics.
func (s *Statuses) Verified(connector string) map[string]api.LastVerified {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.verified[connector])
}

// LastVerified returns that of one table. It is zero if there has been none.
func (s *Statuses) LastVerified(connector, topic string) api.LastVerified {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.verified[connector][topic]
}

// applyVerified takes a record into the view. key is the record's key without the prefix.
func (s *Statuses) applyVerified(key string, value []byte) {
	topic, connector, _ := strings.Cut(key, activeTopicSeparator)
	var record verifiedRecord
	isReadable := json.Unmarshal(value, &record) == nil && record.Version == verifiedVersion

	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case !isReadable: // a tombstone, mostly
		if delete(s.verified[connector], topic); len(s.verified[connector]) == 0 {
			delete(s.verified, connector)
		}
	case s.verified[connector] == nil:
		s.verified[connector] = map[string]api.LastVerified{topic: record.LastVerified}
	default:
		s.verified[connector][topic] = record.LastVerified
	}
}
