package topics

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/penstockio/penstock/runtime/kafka/table"
)

// A lasting warning says that data is missing or wrong. A restart does not mend that, so it has a record of its own in the
// status topic, until a user acknowledges it or a task withdraws it.
// The key is "status-warning-<id>:connector-<connector>". Java's workers ignore it.
const warningPrefix = "status-warning-"

// maxWarnings limits the lasting warnings of a connector. With so many, further ones would tell nothing new.
const maxWarnings = 20

// Warning is a lasting warning.
type Warning struct {
	Text string `json:"text"`
	Task int    `json:"task"`
	At   int64  `json:"at_ms"` // when it was last reported, in Unix ms
}

// IsPartOf reports whether a text has the warning. Numbers do not matter, since warnings count things.
func (w Warning) IsPartOf(text string) bool {
	return strings.Contains(withoutNumbers(text), withoutNumbers(w.Text))
}

// withoutNumbers removes the words that consist of digits.
func withoutNumbers(text string) string {
	isNumber := func(word string) bool { return strings.TrimFunc(word, unicode.IsDigit) == "" }
	return strings.Join(slices.DeleteFunc(strings.Fields(text), isNumber), " ")
}

// WarningID returns the same id for warnings that differ only in their numbers.
func WarningID(text string) string {
	sum := sha256.Sum256([]byte(withoutNumbers(text)))
	return hex.EncodeToString(sum[:8])
}

func warningKey(connector, id string) []byte {
	return []byte(warningPrefix + id + activeTopicSeparator + connector)
}

// Warnings returns the lasting warnings of a connector, the oldest first.
func (s *Statuses) Warnings(connector string) []Warning {
	s.mu.Lock()
	defer s.mu.Unlock()

	return slices.SortedFunc(maps.Values(s.warnings[connector]), func(a, b Warning) int {
		return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Text, b.Text))
	})
}

// PutWarning stores a lasting warning, unless the connector has too many.
func (s *Statuses) PutWarning(ctx context.Context, connector string, task int, text string) error {
	id := WarningID(text)
	s.mu.Lock()
	_, exists := s.warnings[connector][id]
	isFull := len(s.warnings[connector]) >= maxWarnings
	s.mu.Unlock()
	if isFull && !exists {
		return nil
	}

	value := encodeJSON(Warning{Text: text, Task: task, At: time.Now().UnixMilli()})
	return s.table.WriteApplied(ctx, table.Record{Key: warningKey(connector, id), Value: value})
}

// DeleteWarnings deletes the lasting warnings of a connector that begin with a text. With "" it deletes all.
func (s *Statuses) DeleteWarnings(ctx context.Context, connector, beginning string) error {
	records := s.warningTombstones(connector, beginning)
	if len(records) == 0 {
		return nil
	}
	return s.table.WriteApplied(ctx, records...)
}

func (s *Statuses) warningTombstones(connector, beginning string) (records []table.Record) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for id, warning := range s.warnings[connector] {
		if strings.HasPrefix(warning.Text, beginning) {
			records = append(records, table.Record{Key: warningKey(connector, id)})
		}
	}
	return records
}

// applyWarning takes the record of a warning into the view. key is the record's key without the prefix.
func (s *Statuses) applyWarning(key string, value []byte) {
	id, connector, _ := strings.Cut(key, activeTopicSeparator)

	s.mu.Lock()
	defer s.mu.Unlock()

	var warning Warning
	if json.Unmarshal(value, &warning) != nil { // a tombstone, mostly
		delete(s.warnings[connector], id)
		if len(s.warnings[connector]) == 0 {
			delete(s.warnings, connector)
		}
		return
	}

	if s.warnings[connector] == nil {
		s.warnings[connector] = map[string]Warning{}
	}
	s.warnings[connector][id] = warning
}
