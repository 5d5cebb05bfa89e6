package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/rest/api"
)

func (s *session) groupCommand() *cobra.Command {
	describe := s.commandForGroups("describe GROUP", "Show the offsets and the lag of a group", cobra.ExactArgs(1))
	return parentCommand("group", "Show and change consumer groups",
		s.withBrokers(&cobra.Command{Use: "list", Short: "List the groups", Args: cobra.NoArgs}, s.listGroups),
		s.withBrokers(describe, s.describeGroup),
		s.resetGroupCommand(),
		s.deleteGroupCommand(),
	)
}

// commandForGroups returns a command whose arguments are the names of groups.
func (s *session) commandForGroups(use, short string, args cobra.PositionalArgs) *cobra.Command {
	command := &cobra.Command{Use: use, Short: short, Args: args}
	command.ValidArgsFunction = s.completeFromBrokers(func(ctx context.Context) ([]string, error) {
		groups, err := s.brokers.ListGroups(ctx)
		return groups.Groups(), err
	})
	return command
}

type listedGroup struct {
	Name  string `json:"name"`
	Type  string `json:"type"`
	State string `json:"state"`
}

func (s *session) listGroups(ctx context.Context, _ []string) error {
	listed, err := s.brokers.ListGroups(ctx)
	if err != nil {
		return fmt.Errorf("listing the groups: %w", err)
	}

	groups := []listedGroup{}
	t := newTable("NAME", "TYPE", "STATE")
	for _, g := range listed.Sorted() {
		groups = append(groups, listedGroup{g.Group, g.ProtocolType, g.State})
		t.add(g.Group, g.ProtocolType, g.State)
	}
	return s.print(groups, t)
}

// group returns the members and the offsets of a group, or an error if it does not exist.
func (b brokers) group(ctx context.Context, name string) (kadm.DescribedGroupLag, error) {
	groups, err := b.Lag(ctx, name)
	group := groups[name]
	if err = cmp.Or(err, group.Error()); errors.Is(err, kerr.GroupIDNotFound) || group.State == "Dead" {
		return group, exitErrorf(exitNotFound, "there is no group %s: see penstock group list", name)
	}
	if err != nil {
		return group, fmt.Errorf("asking for group %s: %w", name, err)
	}
	return group, nil
}

type describedGroup struct {
	listedGroup
	Members    int            `json:"members"`
	Lag        int64          `json:"lag"`
	Partitions []partitionLag `json:"partitions"`
}

type partitionLag struct {
	Topic     string         `json:"topic"`
	Partition int32          `json:"partition"`
	Committed optionalNumber `json:"committed_offset"`
	End       optionalNumber `json:"end_offset"`
	Lag       optionalNumber `json:"lag"`
	Client    string         `json:"client,omitempty"`
}

// optionalNumber is -1 if there is none. Then a table leaves its cell empty.
type optionalNumber int64

func (n optionalNumber) String() string {
	if n < 0 {
		return ""
	}
	return strconv.FormatInt(int64(n), 10)
}

func (s *session) describeGroup(ctx context.Context, args []string) error {
	g, err := s.brokers.group(ctx, args[0])
	if err != nil {
		return err
	}

	group := describedGroup{
		listedGroup: listedGroup{g.Group, g.ProtocolType, g.State},
		Members:     len(g.Members),
		Lag:         g.Lag.Total(),
		Partitions:  []partitionLag{},
	}
	t := newTable("TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "CLIENT")
	for _, lag := range g.Lag.Sorted() {
		p := partitionLag{
			Topic:     lag.Topic,
			Partition: lag.Partition,
			Committed: optionalNumber(lag.Commit.At),
			End:       optionalNumber(lag.End.Offset),
			Lag:       optionalNumber(lag.Lag),
		}
		if lag.Member != nil {
			p.Client = lag.Member.ClientID
		}
		if lag.Err != nil {
			s.notef("warning: the lag of %s, partition %d, is not known: %v", p.Topic, p.Partition, lag.Err)
		}
		group.Partitions = append(group.Partitions, p)
		t.add(p.Topic, p.Partition, p.Committed, p.End, p.Lag, p.Client)
	}

	t.footer = fmt.Sprintf("\nState: %s, members: %d, lag: %d\n", group.State, group.Members, group.Lag)
	return s.print(group, t)
}

func (s *session) resetGroupCommand() *cobra.Command {
	command := s.commandForGroups("reset GROUP", "Move the offsets of a group that has no members", cobra.ExactArgs(1))
	command.Example = "  penstock group reset billing --to 2h --topic orders --dry-run"
	to := command.Flags().String("to", "", "earliest, latest, an offset, "+timeForms)
	topics := command.Flags().StringSlice("topic", nil, "topics to change (default: all for which the group has offsets)")
	isDryRun := command.Flags().Bool("dry-run", false, "only show what would change")
	_ = command.MarkFlagRequired("to")
	s.addYesFlag(command)

	return s.withBrokers(command, func(ctx context.Context, args []string) error {
		group, err := s.brokers.group(ctx, args[0])
		if err != nil {
			return err
		}
		if len(*topics) == 0 {
			*topics = slices.Sorted(maps.Keys(group.Lag))
		}
		if len(*topics) == 0 {
			return usageErrorf("group %s has no offsets: name its topics with --topic", group.Group)
		}
		offsets, err := s.brokers.offsetsAt(ctx, *to, *topics)
		if err != nil {
			return err
		}

		moves, t := describeMoves(group, offsets)
		if !*isDryRun {
			if !s.isConfirmed {
				s.notef("%s", t)
			}
			if err := s.commitGroupOffsets(ctx, group, offsets); err != nil {
				return err
			}
		}
		return s.print(moves, t)
	})
}

// offsetsAt returns the offsets that the value of --to stands for, in all partitions of the topics.
func (b brokers) offsetsAt(ctx context.Context, to string, topics []string) (kadm.Offsets, error) {
	if t, ok := parseTime(to); ok {
		listed, err := b.ListOffsetsAfterMilli(ctx, max(t.UnixMilli(), 0), topics...)
		return listed.Offsets(), cmp.Or(err, listed.Error())
	}

	starts, ends, err := b.offsetRanges(ctx, topics...)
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
		return nil, usageErrorf("--to must be earliest, latest, an offset, %s, not %q", timeForms, to)
	}
	var offsets kadm.Offsets
	for _, start := range starts.Offsets().Sorted() {
		if end := ends[start.Topic][start.Partition].Offset; offset < start.At || offset > end {
			return nil, exitErrorf(exitRefused, "--to %d is outside partition %d of %s, which goes from %d to %d",
				offset, start.Partition, start.Topic, start.At, end)
		}
		offsets.AddOffset(start.Topic, start.Partition, offset, -1)
	}
	return offsets, nil
}

// offsetMove is what `group reset` does in one partition.
type offsetMove struct {
	Topic     string         `json:"topic"`
	Partition int32          `json:"partition"`
	Old       optionalNumber `json:"old"`
	New       int64          `json:"new"`
}

func describeMoves(group kadm.DescribedGroupLag, offsets kadm.Offsets) (moves []offsetMove, t *table) {
	t = newTable("TOPIC", "PARTITION", "OLD", "NEW")
	for _, o := range offsets.Sorted() {
		old := optionalNumber(-1)
		if lag, exists := group.Lag.Lookup(o.Topic, o.Partition); exists {
			old = optionalNumber(lag.Commit.At)
		}
		moves = append(moves, offsetMove{o.Topic, o.Partition, old, o.At})
		t.add(o.Topic, o.Partition, old, o.At)
	}
	return moves, t
}

func (s *session) commitGroupOffsets(ctx context.Context, group kadm.DescribedGroupLag, offsets kadm.Offsets) error {
	if len(group.Members) > 0 {
		return exitErrorf(exitRefused, "nothing was changed: group %s has members. Stop them first; "+
			"for a sink, use penstock connector offsets set", group.Group)
	}
	if err := s.confirm(ctx, "change the offsets of "+group.Group+" at "+s.target.Brokers); err != nil {
		return err
	}
	if err := s.brokers.CommitAllOffsets(ctx, group.Group, offsets); err != nil {
		return fmt.Errorf("committing the offsets of group %s: %w", group.Group, err)
	}
	return nil
}

func (s *session) deleteGroupCommand() *cobra.Command {
	command := s.commandForGroups("delete GROUP...", "Delete groups that have no members", cobra.MinimumNArgs(1))
	s.addYesFlag(command)

	return s.withBrokers(command, func(ctx context.Context, names []string) error {
		if err := s.confirm(ctx, "delete "+strings.Join(names, ", ")+" with all offsets at "+s.target.Brokers); err != nil {
			return err
		}
		return s.changeEach(names, "deleted", func(name string) error {
			_, err := s.brokers.DeleteGroup(ctx, name)
			if errors.Is(err, kerr.NonEmptyGroup) {
				return explained(err, "the group has members: stop them first")
			}
			return err
		})
	})
}
