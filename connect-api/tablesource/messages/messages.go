// Package messages makes tables of the messages in topics.
//
// Deprecated: Only Penstock's own source for topics can use it, which has moved into internal/pipeline/topicreader/topictables.
package messages

import (
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/topicspec"
	"github.com/penstockio/penstock/internal/pipeline/topicreader/topictables"
)

// These are the constants of package topictables.
const (
	CodeColumnSplit      = topictables.CodeColumnSplit
	CodeSnapshotRepeated = topictables.CodeSnapshotRepeated
	RememberedEvents     = topictables.RememberedEvents
)

// These are its errors.
var (
	ErrNeedsRecall = topictables.ErrNeedsRecall
	ErrNoTable     = topictables.ErrNoTable
)

// These are its types.
type (
	Event    = topictables.Event
	Obstacle = topictables.Obstacle
	Parser   = topictables.Parser
	Settings = topictables.Settings
	Stamp    = topictables.Stamp
	Stream   = topictables.Stream
	Table    = topictables.Table
	Trail    = topictables.Trail
)

// IsObstacle reports whether an error is an [Obstacle].
func IsObstacle(err error) bool { return topictables.IsObstacle(err) }

// NameOfTopic returns the name of the table for a topic whose messages name none.
func NameOfTopic(topic string) tablestream.Name { return topictables.NameOfTopic(topic) }

// NewSettings compiles the rules of a configuration.
func NewSettings(cfg topicspec.Config) (*Settings, error) { return topictables.NewSettings(cfg) }
