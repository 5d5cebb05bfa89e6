package host

import "github.com/penstockio/penstock/connect-api"

// SinkEvent is what [Sink.Recv] returns: a pointer to one of the types below.
type SinkEvent interface{ isSinkEvent() }

// Assigned answers Assign. It contains the offset at which to begin for each of the partitions.
type Assigned struct{ From connectapi.Offsets }

// Durable contains offsets below which all records are durable, except for those that have failed.
type Durable struct{ Offsets connectapi.Offsets }

// Failed is sent for a single record that could not be written. It comes before any Durable whose offsets include
// the record.
type Failed struct {
	Record connectapi.TopicPartition // from which the record was consumed
	Offset int64
	Err    error // a *connectapi.Error
}

// Flushed answers Flush. If there are durable offsets, a Durable with them comes first.
type Flushed struct{}

// Revoked answers Revoke and Lost.
type Revoked struct{ Partitions []connectapi.TopicPartition }

// Seek asks for records from other offsets. The caller assigns the partitions again, with these offsets. Package serve
// never sends it; plugins that implement the protocol themselves may.
type Seek struct{ To connectapi.Offsets }

// CommitRequested asks for a Flush before the commit interval is over.
type CommitRequested struct{}

// confirmationRequested asks whether the Failed before it are dealt with. Recv answers it, and does not return it.
type confirmationRequested struct{}

func (*confirmationRequested) isSinkEvent() {}

func (*Assigned) isSinkEvent()        {}
func (*Durable) isSinkEvent()         {}
func (*Failed) isSinkEvent()          {}
func (*Flushed) isSinkEvent()         {}
func (*Revoked) isSinkEvent()         {}
func (*Seek) isSinkEvent()            {}
func (*CommitRequested) isSinkEvent() {}
