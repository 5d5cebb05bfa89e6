package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
)

// ListedGroup is a group as penstock group list prints it.
type ListedGroup struct {
	Name  string `json:"name"`
	Type  string `json:"type"`
	State string `json:"state"`
}

// Group returns the members and the offsets of a group of either type, or an error if it does not exist.
func (b Brokers) Group(ctx context.Context, name string) (DescribedGroup, error) {
	group, err := b.consumerGroup(ctx, name)
	if errors.Is(err, kerr.GroupIDNotFound) {
		group, err = b.shareGroup(ctx, name)
	}
	if errors.Is(err, kerr.GroupIDNotFound) {
		return group, exit.Errorf(exit.NotFound, "there is no group %s: see penstock group list", name)
	}
	if err != nil {
		return group, fmt.Errorf("asking for group %s: %w", name, err)
	}
	return group, nil
}

// hidesMissingGroup reports whether an error of Lag stands for a missing group. Lag asks for such a group again in the consumer
// protocol of Kafka 4, and returns the client's own error if the broker does not serve that.
func (b Brokers) hidesMissingGroup(ctx context.Context, name string, err error) bool {
	if _, isOfBroker := errors.AsType[*kerr.Error](err); err == nil || isOfBroker {
		return false
	}

	groups, _ := b.DescribeGroups(ctx, name)
	return errors.Is(groups[name].Err, kerr.GroupIDNotFound)
}

func (b Brokers) consumerGroup(ctx context.Context, name string) (DescribedGroup, error) {
	groups, err := b.Lag(ctx, name)
	g := groups[name]
	if g.State == "Dead" || b.hidesMissingGroup(ctx, name, g.DescribeErr) {
		return DescribedGroup{}, kerr.GroupIDNotFound
	}

	group := DescribedGroup{
		ListedGroup: ListedGroup{name, g.ProtocolType, g.State},
		Members:     len(g.Members),
		Lag:         g.Lag.Total(),
		Partitions:  []PartitionLag{},
	}
	for _, lag := range g.Lag.Sorted() {
		p := PartitionLag{
			Topic:     lag.Topic,
			Partition: lag.Partition,
			Committed: OptionalNumber(lag.Commit.At),
			End:       OptionalNumber(lag.End.Offset),
			Lag:       OptionalNumber(lag.Lag),
			LogStart:  lag.Start.Offset,
			Err:       lag.Err,
		}
		if lag.Member != nil {
			p.Client = lag.Member.ClientID
		}
		group.Partitions = append(group.Partitions, p)
	}
	return group, cmp.Or(err, g.Error())
}

// DescribedGroup is a group with its members and its lag.
type DescribedGroup struct {
	ListedGroup
	Members    int               `json:"members"`
	Lag        int64             `json:"lag"`
	Partitions []PartitionLag    `json:"partitions"`
	Config     map[string]string `json:"config,omitempty"` // of a share group
}

// IsShared reports whether the group is a share group.
func (g DescribedGroup) IsShared() bool { return g.Type == kafka.ShareGroupType }

// Topics returns the topics of the group's partitions.
func (g DescribedGroup) Topics() (topics []string) {
	for _, p := range g.Partitions {
		topics = append(topics, p.Topic)
	}
	return slices.Compact(topics)
}

// PartitionLag is the position of a group in one partition.
type PartitionLag struct {
	Topic     string         `json:"topic"`
	Partition int32          `json:"partition"`
	Committed OptionalNumber `json:"committed_offset"` // of a share group: the first one that is not done
	End       OptionalNumber `json:"end_offset"`
	Lag       OptionalNumber `json:"lag"`
	Client    string         `json:"client,omitempty"`

	LogStart int64 `json:"-"`
	Err      error `json:"-"` // why the lag is not known
}

// OptionalNumber is -1 if there is none. Then a table leaves its cell empty.
type OptionalNumber int64

func (n OptionalNumber) String() string {
	if n < 0 {
		return ""
	}
	return strconv.FormatInt(int64(n), 10)
}

// OffsetsAt returns the offsets that the value of --to stands for, in all partitions of the topics.
func (b Brokers) OffsetsAt(ctx context.Context, to string, topics []string) (kadm.Offsets, error) {
	if t, ok := ParseTime(to); ok {
		listed, err := b.ListOffsetsAfterMilli(ctx, max(t.UnixMilli(), 0), topics...)
		return listed.Offsets(), cmp.Or(err, listed.Error())
	}

	starts, ends, err := b.OffsetRanges(ctx, topics...)
	switch {
	case err != nil:
		return nil, err
	case to == api.Earliest:
		return starts.Offsets(), nil
	case to == api.Latest:
		return ends.Offsets(), nil
	}

	offset, err := strconv.ParseInt(to, 10, 64)
	if err != nil {
		return nil, exit.UsageErrorf("--to must be earliest, latest, an offset, %s, not %q", TimeForms, to)
	}
	var offsets kadm.Offsets
	for _, start := range starts.Offsets().Sorted() {
		if end := ends[start.Topic][start.Partition].Offset; offset < start.At || offset > end {
			return nil, exit.Errorf(exit.Refused, "--to %d is outside partition %d of %s, which goes from %d to %d",
				offset, start.Partition, start.Topic, start.At, end)
		}
		offsets.AddOffset(start.Topic, start.Partition, offset, -1)
	}
	return offsets, nil
}
