package offsets

import (
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Target is the place to which offsets are moved.
type Target int

// The targets. All but Given concern all partitions.
const (
	Given    Target = iota // to Request.Positions
	Deleted                // the connector begins as a new one does
	Earliest               // for a source, this is the same as Deleted
	Latest
	AtTime // to the first record at or after Request.Time
)

// Request is a user's wish to change offsets.
type Request struct {
	To        Target
	Positions []connectapi.Position // an empty offset is deleted
	Time      time.Time
	Topic     string // of a sink: Earliest, Latest and AtTime only concern this one, unless it is empty
}

// Change is what happens to the offset of one partition. Old and New are empty if there is no offset.
type Change struct {
	Partition connectapi.Partition
	Old, New  connectapi.Offset
	Effect    string

	// IsIncomplete is set if a sink will read the partition from its start, but its first records were removed.
	IsIncomplete bool

	// RereadTopic is the topic of the partition if a sink will read records of it again.
	RereadTopic string
}

const noEffect = "nothing changes"

// Positions returns the new offsets.
func Positions(changes []Change) []connectapi.Position {
	positions := make([]connectapi.Position, len(changes))
	for i, change := range changes {
		positions[i] = connectapi.Position{Partition: change.Partition, Offset: change.New}
	}
	return positions
}

// refusef returns the error for a request that is wrong. Its kind is [connectapi.Config].
func refusef(format string, args ...any) error {
	return &connectapi.Error{Kind: connectapi.Config, Err: fmt.Errorf(format, args...)}
}
