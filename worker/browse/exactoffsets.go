package browse

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
)

// CheckOffsets returns an error if SetOffsets would be refused now.
func (b *Browser) CheckOffsets(ctx context.Context, name string, wanted []api.GroupOffset) error {
	_, err := withClient(ctx, b, func(client *kgo.Client) (group, error) { return b.groupToMove(ctx, client, name, wanted) })
	return err
}

// SetOffsets moves a group without members to exact offsets. The caller checks the permissions.
func (b *Browser) SetOffsets(ctx context.Context, name string, wanted []api.GroupOffset) error {
	var offsets kadm.Offsets
	for _, o := range wanted {
		offsets.AddOffset(o.Topic, o.Partition, o.Offset, -1)
	}

	_, err := withClient(ctx, b, func(client *kgo.Client) (group, error) {
		g, err := b.groupToMove(ctx, client, name, wanted)
		if err != nil {
			return g, err
		}
		return g, g.commit(ctx, kadm.NewClient(client), offsets)
	})
	return err
}

func (g group) commit(ctx context.Context, admin *kadm.Client, offsets kadm.Offsets) error {
	if g.IsShared {
		return explain(kafka.ResetShareGroup(ctx, admin, g.Name, offsets), "group "+g.Name, "")
	}
	return explain(admin.CommitAllOffsets(ctx, g.Name, offsets), "group "+g.Name, "")
}

// groupToMove returns a group, or an error if it has members or an offset is outside its partition.
func (b *Browser) groupToMove(ctx context.Context, client *kgo.Client, name string, wanted []api.GroupOffset) (group, error) {
	g, err := findGroup(ctx, client, name)
	if err != nil {
		return g, err
	} else if g.Members > 0 {
		return g, hasMembersError(name)
	}

	var topics []string
	for _, o := range wanted {
		topics = append(topics, o.Topic)
	}
	topics = slices.Compact(slices.Sorted(slices.Values(topics)))
	starts, startErr := offsetsAt(ctx, kadm.NewClient(client), api.Earliest, topics)
	ends, endErr := offsetsAt(ctx, kadm.NewClient(client), api.Latest, topics)
	if err := cmp.Or(startErr, endErr); err != nil {
		return g, err
	}

	for _, o := range wanted {
		start, _ := starts.Lookup(o.Topic, o.Partition)
		if end, exists := ends.Lookup(o.Topic, o.Partition); !exists || o.Offset < start.At || o.Offset > end.At {
			return g, errs.Errorf(errs.Invalid, "topic %s has no offset %d in partition %d", o.Topic, o.Offset, o.Partition)
		}
	}
	return g, nil
}
