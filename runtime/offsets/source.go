package offsets

import (
	"context"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
)

// Source is a source connector whose offsets are to be changed.
type Source struct {
	Process   *host.Process
	Class     string
	Config    map[string]string // with references resolved
	Committed []connectapi.Position
}

// Plan returns the changes that a request stands for.
func (s *Source) Plan(ctx context.Context, request Request) ([]Change, error) {
	positions, err := s.positionsFor(ctx, request)
	if err != nil {
		return nil, err
	}

	committed := map[connectapi.Partition]connectapi.Offset{}
	for _, position := range s.Committed {
		committed[position.Partition] = position.Offset
	}

	changes := make([]Change, len(positions))
	for i, position := range positions {
		changes[i] = Change{Partition: position.Partition, Old: committed[position.Partition], New: position.Offset}
		changes[i].Effect = sourceEffect(changes[i])
	}
	return changes, nil
}

func (s *Source) positionsFor(ctx context.Context, request Request) ([]connectapi.Position, error) {
	if request.Topic != "" {
		return nil, refusef("only the offsets of a sink belong to a topic, and this connector is a source")
	}

	switch request.To {
	case Given:
		return request.Positions, nil

	case Latest, AtTime:
		positions, err := s.Process.OffsetsAt(ctx, s.Class, s.Config, request.Time)
		return positions, explainRefusal(err)
	}

	deleted := make([]connectapi.Position, len(s.Committed))
	for i, position := range s.Committed {
		deleted[i].Partition = position.Partition
	}
	return deleted, nil
}

func sourceEffect(change Change) string {
	switch {
	case change.Old == change.New:
		return noEffect
	case change.New == "":
		return "the partition is read as at the connector's first start"
	case change.Old == "":
		return "the partition had no offset so far; if the connector reads it, it begins at the new one"
	case isInSnapshot(change.Old) && !isInSnapshot(change.New):
		return "an unfinished snapshot is given up, so its remaining rows are not sent; reading goes on at the new offset"
	}
	return "reading goes on at the new offset"
}

// isInSnapshot reports whether an offset has the fields by which Debezium, and our connectors for change data capture,
// note an unfinished snapshot.
func isInSnapshot(offset connectapi.Offset) bool {
	fields, _ := offset.Fields() // an offset that can't be read has none
	isSet := func(name string) bool { return fields[name] != nil && fmt.Sprint(fields[name]) != "false" }

	hasJobs := isSet("penstock_snapshot") || isSet("penstock_incremental") || isSet("incremental_snapshot_collections")
	return hasJobs || isSet("snapshot") && !isSet("snapshot_completed")
}

// Announce sends changes to the connector, which may refuse them. Unless this is a dry run, it also changes offsets that it
// keeps in the other system. isConfirmed is false if the connector does not say whether it keeps any.
func (s *Source) Announce(ctx context.Context, changes []Change, isDryRun bool) (isConfirmed bool, err error) {
	isConfirmed, err = s.Process.AlterOffsets(ctx, s.Class, s.Config, Positions(changes), isDryRun)
	return isConfirmed, explainRefusal(err)
}

// explainRefusal blames the request for an error of the connector, unless the same request may succeed later.
func explainRefusal(err error) error {
	if err == nil {
		return nil
	}
	if kind := connectapi.KindOf(err); kind == connectapi.NotConnected || kind == connectapi.Transient {
		return fmt.Errorf("asking the connector about the new offsets: %w", err)
	}
	return refusef("the connector refuses the change of its offsets: %w", err)
}
