package browse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/rest/api"
)

// Groups returns the consumer groups and share groups that the caller may see.
func (b *Browser) Groups(ctx context.Context, s Selection) (api.Page[api.GroupSummary], error) {
	return withClient(ctx, b, func(client *kgo.Client) (page api.Page[api.GroupSummary], err error) {
		listed, err := kadm.NewClient(client).ListGroups(ctx)
		if err != nil {
			return page, fmt.Errorf("listing the groups: %w", err)
		}
		names := slices.DeleteFunc(listed.Groups(), func(name string) bool {
			return listed[name].ProtocolType == "connect" || !s.Matches(name) || !maySee(ctx, access.Group, name)
		})

		page = api.Page[api.GroupSummary]{Items: []api.GroupSummary{}, Total: len(names)}
		known := newKnownRanges()
		for _, name := range Cut(s, names) {
			details, err := describeGroup(ctx, client, known, name)
			if err != nil {
				page.Warnings = append(page.Warnings, fmt.Sprintf("the lag of %s is not known: %v", name, err))
				details.Name, details.State, details.Lag = name, listed[name].State, -1
			}
			page.Items = append(page.Items, details.GroupSummary)
		}
		if known.missing >= maxMissingTopics {
			page.Warnings = append(page.Warnings, "a group claims very many topics that don't exist, "+
				"so the lag of later groups counts only the partitions with a committed offset")
		}
		return page, ctx.Err()
	})
}

// Group returns the offsets of a group.
func (b *Browser) Group(ctx context.Context, name string) (api.GroupDetails, error) {
	return withClient(ctx, b, func(client *kgo.Client) (api.GroupDetails, error) {
		return describeGroup(ctx, client, newKnownRanges(), name)
	})
}

func describeGroup(ctx context.Context, client *kgo.Client, known *knownRanges, name string) (api.GroupDetails, error) {
	g, err := findGroup(ctx, client, name)
	if err != nil {
		return api.GroupDetails{}, err
	}

	details, err := known.describe(ctx, kadm.NewClient(client), g)
	if errors.Is(err, kerr.UnknownTopicOrPartition) { // it was deleted, and has no lag
		return details, nil
	}
	return details, err
}

// ResetGroup moves the offsets of a group without members, in all topics for which it has some.
func (b *Browser) ResetGroup(ctx context.Context, name string, reset api.GroupReset) ([]api.OffsetMove, error) {
	return withClient(ctx, b, func(client *kgo.Client) ([]api.OffsetMove, error) {
		admin := kadm.NewClient(client)
		group, err := findGroup(ctx, client, name)
		switch {
		case err != nil:
			return nil, err
		case group.Members > 0:
			return nil, hasMembersError(name)
		case len(group.committed) == 0:
			return nil, errs.Errorf(errs.Invalid, "group %s has no offsets", name)
		}

		var topics []string
		for topic := range group.committed {
			if !access.FromContext(ctx).Check("", access.Read, access.Topic, topic) {
				return nil, errs.Errorf(errs.Forbidden, "that needs the right to read all topics of group %s", name)
			}
			topics = append(topics, topic)
		}
		offsets, err := offsetsAt(ctx, admin, reset.To, topics)
		if err != nil {
			return nil, err
		}

		moves := []api.OffsetMove{}
		for _, o := range offsets.Sorted() {
			move := api.OffsetMove{Topic: o.Topic, Partition: o.Partition, Old: -1, New: o.At}
			if old, exists := group.committed.Lookup(o.Topic, o.Partition); exists {
				move.Old = old.At
			}
			moves = append(moves, move)
		}
		if reset.IsDryRun {
			return moves, nil
		}
		return moves, group.commit(ctx, admin, offsets)
	})
}

func hasMembersError(group string) error {
	return errs.Errorf(errs.Invalid, "group %s has members: stop them first. If it is that of a sink, "+
		"change the offsets of the connector instead", group)
}

// offsetsAt returns the offsets at the beginning of topics, at their end, or at a time.
func offsetsAt(ctx context.Context, admin *kadm.Client, to string, topics []string) (kadm.Offsets, error) {
	var listed kadm.ListedOffsets
	at, err := time.Parse(time.RFC3339, to)
	switch {
	case to == api.Earliest:
		listed, err = admin.ListStartOffsets(ctx, topics...)
	case to == api.Latest:
		listed, err = admin.ListCommittedOffsets(ctx, topics...)
	case err != nil:
		return nil, errs.Errorf(errs.Invalid, "%.100q is not earliest, latest, or a time such as 2026-01-31T10:00:00Z", to)
	default:
		listed, err = admin.ListOffsetsAfterMilli(ctx, max(at.UnixMilli(), 0), topics...)
	}
	return listed.Offsets(), explain(cmp.Or(err, listed.Error()), "topic "+strings.Join(topics, " or "), "")
}

// RefuseWorkerGroup returns an error for the group of the workers, whose members can run any connector and read its secrets.
func (b *Browser) RefuseWorkerGroup(name string) error {
	if name != "" && name == b.cfg.WorkerGroup {
		return errs.Errorf(errs.Forbidden, "%s is the group of the workers, which can't be used or changed here", name)
	}
	return nil
}

// DeleteGroup deletes a group without members.
func (b *Browser) DeleteGroup(ctx context.Context, name string) error {
	if err := b.RefuseWorkerGroup(name); err != nil {
		return err
	}

	answer, err := withAdmin(ctx, b, func(admin *kadm.Client) (kadm.DeleteGroupResponse, error) {
		return admin.DeleteGroup(ctx, name)
	})
	if err = cmp.Or(err, answer.Err); errors.Is(err, kerr.NonEmptyGroup) {
		return hasMembersError(name)
	}
	return explain(err, "group "+name, "")
}

// Workers returns the URLs of the members of the worker group.
func (b *Browser) Workers(ctx context.Context) ([]string, error) {
	return withAdmin(ctx, b, func(admin *kadm.Client) (urls []string, err error) {
		groups, err := admin.DescribeGroups(ctx, b.cfg.WorkerGroup)
		for _, member := range groups[b.cfg.WorkerGroup].Members {
			if metadata, isWorker := member.Join.AsConnect(); isWorker && metadata.URL != "" {
				urls = append(urls, metadata.URL)
			}
		}
		return urls, explain(cmp.Or(err, groups.Error()), "group "+b.cfg.WorkerGroup, "")
	})
}
