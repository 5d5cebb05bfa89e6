package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// ShareGroupType is the type with which brokers list a share group.
const ShareGroupType = "share"

// ShareGroup is a group whose members take messages from the same partitions.
type ShareGroup struct {
	State   string
	Members int
	Offsets kadm.ShareOffsets
}

// FindShareGroup describes a share group. The error is kerr.GroupIDNotFound if there is none with the name.
func FindShareGroup(ctx context.Context, admin *kadm.Client, name string) (ShareGroup, error) {
	groups, err := admin.DescribeShareGroups(ctx, name)
	if err = cmp.Or(err, groups.Error()); err != nil {
		if !errors.Is(err, kerr.GroupIDNotFound) && isNoShareGroup(ctx, admin, name) { // older brokers lack the request
			err = kerr.GroupIDNotFound
		}
		return ShareGroup{}, err
	}

	offsets, err := admin.DescribeShareGroupOffsets(ctx, name)
	group := ShareGroup{State: groups[name].GroupState, Members: len(groups[name].Members), Offsets: offsets[name].Offsets}
	return group, cmp.Or(err, offsets.Error(), group.Offsets.Error())
}

func isNoShareGroup(ctx context.Context, admin *kadm.Client, name string) bool {
	listed, err := admin.ListGroups(ctx)
	return err == nil && listed[name].GroupType != ShareGroupType
}

// ResetShareGroup makes a share group without members begin at other offsets.
func ResetShareGroup(ctx context.Context, admin *kadm.Client, name string, offsets kadm.Offsets) error {
	results, err := admin.AlterShareGroupOffsets(ctx, name, offsets)
	results.EachError(func(topic string, partition int32, refusal error) {
		err = cmp.Or(err, fmt.Errorf("partition %d of topic %s: %w", partition, topic, refusal))
	})
	return err
}
