package plans

import "encoding/json"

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
