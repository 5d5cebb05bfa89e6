package topics

import (
	"context"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/legacy"
)

// Warning is the text of a stored condition.
//
// Deprecated: Use [StoredCondition].
type Warning struct {
	Text string `json:"text"`
	Task int    `json:"task"`
	At   int64  `json:"at_ms"` // when it was last reported, in Unix ms
}

// IsPartOf reports whether a text has the warning. Numbers do not matter, since warnings count things.
func (w Warning) IsPartOf(text string) bool {
	return strings.Contains(legacy.WithoutNumbers(text), legacy.WithoutNumbers(w.Text))
}

// WarningID returns the same id for warnings that differ only in their numbers.
//
// Deprecated: A condition is identified by its code and its subject.
func WarningID(text string) string { return hashOf(legacy.WithoutNumbers(text)) }

// Warnings returns the stored conditions of a connector as texts, the oldest first.
//
// Deprecated: Use [Statuses.StoredConditions].
func (s *Statuses) Warnings(connector string) (warnings []Warning) {
	for _, c := range s.StoredConditions(connector) {
		warnings = append(warnings, Warning{Text: c.Message, Task: c.Task, At: c.At})
	}
	return warnings
}

// PutWarning stores a text as a condition.
//
// Deprecated: Use [Statuses.PutCondition].
func (s *Statuses) PutWarning(ctx context.Context, connector string, task int, text string) error {
	return s.PutCondition(ctx, connector, task, legacy.Classify(text, connectapi.SeverityDataLoss))
}

// DeleteWarnings deletes the stored conditions of a connector whose messages begin with a text. With "" it deletes all.
//
// Deprecated: Use [Statuses.DeleteConditions].
func (s *Statuses) DeleteWarnings(ctx context.Context, connector, beginning string) error {
	return s.DeleteConditions(ctx, connector, func(c StoredCondition) bool { return strings.HasPrefix(c.Message, beginning) })
}
