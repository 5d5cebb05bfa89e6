package tablescan

import (
	"context"
	"encoding/json"
	"errors"
)

// MaxSamples is how many documents of each kind a preview may have.
const MaxSamples = 20

// Preview shows the joined documents that a source would send.
type Preview struct {
	Samples  []Sample `json:"samples"`
	Warnings []string `json:"warnings,omitempty"`
}

// Sample has the first documents of one kind, as JSON.
type Sample struct {
	Name      string            `json:"name"`
	Topic     string            `json:"topic"` // to which they would be sent
	Documents []json.RawMessage `json:"documents"`
}

// Preview returns up to so many documents of each kind, from a source without a task.
func (c Client) Preview(ctx context.Context, count int) (*Preview, error) {
	result, err := c.do(ctx, Request{Op: OpPreview, Count: count}, nil)
	if err == nil && result.Preview == nil {
		err = errors.New("the plugin has sent no preview")
	}
	return result.Preview, err
}

// Committed tells a source which barrier all targets have committed, for each of some topics. It needs that to send the documents
// of a large fan-out no faster than they are written. The session needs no table.
func (c Client) Committed(ctx context.Context, barriers map[string]int64) error {
	_, err := c.do(ctx, Request{Op: OpCommitted, Barriers: barriers}, nil)
	return err
}
