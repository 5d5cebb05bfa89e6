package topics

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/runtime/kafka"
)

func (s *session) groupCommand() *cobra.Command {
	describe := s.commandForGroups("describe GROUP", "Show the offsets and the lag of a group", cobra.ExactArgs(1))
	return client.ParentCommand("group", "Show and change consumer groups and share groups",
		s.WithBrokers(&cobra.Command{Use: "list", Short: "List the groups", Args: cobra.NoArgs}, s.listGroups),
		s.WithBrokers(describe, s.describeGroup),
		s.alterGroupCommand(),
		s.resetGroupCommand(),
		s.deleteGroupCommand(),
	)
}

// commandForGroups returns a command whose arguments are the names of groups.
func (s *session) commandForGroups(use, short string, args cobra.PositionalArgs) *cobra.Command {
	command := &cobra.Command{Use: use, Short: short, Args: args}
	command.ValidArgsFunction = s.CompleteFromBrokers(func(ctx context.Context) ([]string, error) {
		groups, err := s.Brokers.ListGroups(ctx)
		return groups.Groups(), err
	})
	return command
}

func (s *session) listGroups(ctx context.Context, _ []string) error {
	listed, err := s.Brokers.ListGroups(ctx)
	if err != nil {
		return fmt.Errorf("listing the groups: %w", err)
	}

	groups := []client.ListedGroup{}
	t := client.NewTable("NAME", "TYPE", "STATE")
	for _, g := range listed.Sorted() {
		groups = append(groups, client.ListedGroup{Name: g.Group, Type: g.ProtocolType, State: g.State})
		t.Add(g.Group, g.ProtocolType, g.State)
	}
	return s.Print(groups, t)
}

func (s *session) describeGroup(ctx context.Context, args []string) error {
	group, err := s.Brokers.Group(ctx, args[0])
	if err != nil {
		return err
	}

	t := client.NewTable("TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "CLIENT")
	if group.IsShared() {
		t = client.NewTable("TOPIC", "PARTITION", "START", "END", "LAG")
	}
	for _, p := range group.Partitions {
		if p.Err != nil {
			s.Notef("warning: the lag of %s, partition %d, is not known: %v", p.Topic, p.Partition, p.Err)
		}
		t.Add([]any{p.Topic, p.Partition, p.Committed, p.End, p.Lag, p.Client}[:len(t.Header)]...)
	}
	t.Footer = fmt.Sprintf("\nState: %s, members: %d, lag: %d\n", group.State, group.Members, group.Lag)

	if group.IsShared() {
		if group.Config, err = s.Brokers.GroupConfig(ctx, group.Name); err != nil {
			s.Notef("warning: the settings of the group are not known: %v", err)
			return s.Print(group, t)
		}
		settings := client.NewTable("SETTING", "VALUE")
		for _, key := range slices.Sorted(maps.Keys(group.Config)) {
			settings.Add(key, group.Config[key])
		}
		t.Footer += "\n" + settings.String()
	}
	return s.Print(group, t)
}

func (s *session) resetGroupCommand() *cobra.Command {
	command := s.commandForGroups("reset GROUP",
		"Move the offsets of a group that has no members, or only gRPC consumers of RocketMQ", cobra.ExactArgs(1))
	command.Example = "  penstock group reset billing --to 2h --topic orders --dry-run"
	to := command.Flags().String("to", "", "earliest, latest, an offset, "+client.TimeForms)
	topics := command.Flags().StringSlice("topic", nil, "topics to change (default: all for which the group has offsets)")
	isDryRun := command.Flags().Bool("dry-run", false, "only show what would change")
	_ = command.MarkFlagRequired("to")
	s.AddYesFlag(command)

	return s.WithBrokers(command, func(ctx context.Context, args []string) error {
		group, err := s.Brokers.Group(ctx, args[0])
		if err != nil {
			return err
		}
		if len(*topics) == 0 {
			*topics = group.Topics()
		}
		if len(*topics) == 0 {
			return exit.UsageErrorf("group %s has no offsets: name its topics with --topic", group.Name)
		}
		offsets, err := s.Brokers.OffsetsAt(ctx, *to, *topics)
		if err != nil {
			return err
		}

		moves, t := describeMoves(group, offsets)
		if group.IsShared() {
			t.Footer = "\nThe group will get every message from NEW on, done or not. " +
				"Below it, only dead letters stay, and delayed messages that the group has already seen. " +
				"Unread messages there are skipped, even those for a later time.\n"
		}
		if !*isDryRun {
			if !s.IsConfirmed {
				s.Notef("%s", t)
			}
			if err := s.commitGroupOffsets(ctx, group, offsets); err != nil {
				return err
			}
		}
		return s.Print(moves, t)
	})
}

// offsetMove is what `group reset` does in one partition.
type offsetMove struct {
	Topic     string                `json:"topic"`
	Partition int32                 `json:"partition"`
	Old       client.OptionalNumber `json:"old"`
	New       int64                 `json:"new"`
}

func describeMoves(group client.DescribedGroup, offsets kadm.Offsets) (moves []offsetMove, t *client.Table) {
	var committed kadm.Offsets
	for _, p := range group.Partitions {
		committed.AddOffset(p.Topic, p.Partition, int64(p.Committed), -1)
	}

	t = client.NewTable("TOPIC", "PARTITION", "OLD", "NEW")
	for _, o := range offsets.Sorted() {
		old := client.OptionalNumber(-1)
		if offset, exists := committed.Lookup(o.Topic, o.Partition); exists {
			old = client.OptionalNumber(offset.At)
		}
		moves = append(moves, offsetMove{o.Topic, o.Partition, old, o.At})
		t.Add(o.Topic, o.Partition, old, o.At)
	}
	return moves, t
}

func (s *session) commitGroupOffsets(ctx context.Context, group client.DescribedGroup, offsets kadm.Offsets) error {
	if group.Members > 0 && !group.IsShared() { // the broker knows whether those of a share group have to stop
		return exit.Errorf(exit.Refused, "nothing was changed: group %s has members. Stop them first; "+
			"for a sink, use penstock connector offsets set", group.Name)
	}
	err := s.Confirm(ctx, "change the offsets of "+group.Name+" at "+s.Target.Brokers)
	if err != nil {
		return err
	}

	if group.IsShared() {
		err = kafka.ResetShareGroup(ctx, s.Brokers.Client, group.Name, offsets)
	} else {
		err = s.Brokers.CommitAllOffsets(ctx, group.Name, offsets)
	}
	if errors.Is(err, kerr.NonEmptyGroup) {
		return exit.Errorf(exit.Refused, "nothing was changed: group %s has members. Stop them first", group.Name)
	}
	if err != nil {
		return fmt.Errorf("changing the offsets of group %s: %w", group.Name, err)
	}
	return nil
}

var errGroupHasMembers = client.Explained(kerr.NonEmptyGroup, "the group has members: stop them first")

func (s *session) deleteGroupCommand() *cobra.Command {
	command := s.commandForGroups("delete GROUP...", "Delete groups that have no members", cobra.MinimumNArgs(1))
	isDryRun := command.Flags().Bool("dry-run", false, "only say what would be lost")
	s.AddYesFlag(command)

	return s.WithBrokers(command, func(ctx context.Context, names []string) error {
		if *isDryRun {
			return s.ChangeEach(names, "would be deleted", func(name string) error { return s.checkGroupDeletion(ctx, name) })
		}

		deed := "delete " + strings.Join(names, ", ") + " with all offsets and dead letters at " + s.Target.Brokers
		if err := s.Confirm(ctx, deed); err != nil {
			return err
		}
		return s.ChangeEach(names, "deleted", func(name string) error {
			_, err := s.Brokers.DeleteGroup(ctx, name)
			if errors.Is(err, kerr.NonEmptyGroup) {
				return errGroupHasMembers
			}
			return err
		})
	})
}

// checkGroupDeletion says what is lost with a group. It returns an error if the group can't be deleted.
func (s *session) checkGroupDeletion(ctx context.Context, name string) error {
	group, err := s.Brokers.Group(ctx, name)
	if err != nil {
		return err
	}
	if group.Members > 0 {
		return errGroupHasMembers
	}

	if group.Lag > 0 {
		s.Notef("warning: %s has not finished %d records", name, group.Lag)
	}
	if group.IsShared() {
		s.Notef("note: the dead letters of %s go with it: see penstock dlq list --group", name)
	}
	return nil
}
