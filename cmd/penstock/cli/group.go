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
	"github.com/penstockio/penstock/runtime/kafka"
)

func (s *session) groupCommand() *cobra.Command {
	describe := s.commandForGroups("describe GROUP", "Show the offsets and the lag of a group", cobra.ExactArgs(1))
	return parentCommand("group", "Show and change consumer groups and share groups",
		s.withBrokers(&cobra.Command{Use: "list", Short: "List the groups", Args: cobra.NoArgs}, s.listGroups),
		s.withBrokers(describe, s.describeGroup),
		s.alterGroupCommand(),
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

// group returns the members and the offsets of a group of either type, or an error if it does not exist.
func (b brokers) group(ctx context.Context, name string) (describedGroup, error) {
	group, err := b.consumerGroup(ctx, name)
	if errors.Is(err, kerr.GroupIDNotFound) {
		group, err = b.shareGroup(ctx, name)
	}
	if errors.Is(err, kerr.GroupIDNotFound) {
		return group, exitErrorf(exitNotFound, "there is no group %s: see penstock group list", name)
	}
	if err != nil {
		return group, fmt.Errorf("asking for group %s: %w", name, err)
	}
	return group, nil
}

func (b brokers) consumerGroup(ctx context.Context, name string) (describedGroup, error) {
	groups, err := b.Lag(ctx, name)
	g := groups[name]
	if g.State == "Dead" {
		return describedGroup{}, kerr.GroupIDNotFound
	}

	group := describedGroup{
		listedGroup: listedGroup{name, g.ProtocolType, g.State},
		Members:     len(g.Members),
		Lag:         g.Lag.Total(),
		Partitions:  []partitionLag{},
	}
	for _, lag := range g.Lag.Sorted() {
		p := partitionLag{
			Topic:     lag.Topic,
			Partition: lag.Partition,
			Committed: optionalNumber(lag.Commit.At),
			End:       optionalNumber(lag.End.Offset),
			Lag:       optionalNumber(lag.Lag),
			logStart:  lag.Start.Offset,
			err:       lag.Err,
		}
		if lag.Member != nil {
			p.Client = lag.Member.ClientID
		}
		group.Partitions = append(group.Partitions, p)
	}
	return group, cmp.Or(err, g.Error())
}

type describedGroup struct {
	listedGroup
	Members    int               `json:"members"`
	Lag        int64             `json:"lag"`
	Partitions []partitionLag    `json:"partitions"`
	Config     map[string]string `json:"config,omitempty"` // of a share group
}

func (g describedGroup) isShared() bool { return g.Type == kafka.ShareGroupType }

func (g describedGroup) topics() (topics []string) {
	for _, p := range g.Partitions {
		topics = append(topics, p.Topic)
	}
	return slices.Compact(topics)
}

type partitionLag struct {
	Topic     string         `json:"topic"`
	Partition int32          `json:"partition"`
	Committed optionalNumber `json:"committed_offset"` // of a share group: the first one that is not done
	End       optionalNumber `json:"end_offset"`
	Lag       optionalNumber `json:"lag"`
	Client    string         `json:"client,omitempty"`

	logStart int64
	err      error // why the lag is not known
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
	group, err := s.brokers.group(ctx, args[0])
	if err != nil {
		return err
	}

	t := newTable("TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "CLIENT")
	if group.isShared() {
		t = newTable("TOPIC", "PARTITION", "START", "END", "LAG")
	}
	for _, p := range group.Partitions {
		if p.err != nil {
			s.notef("warning: the lag of %s, partition %d, is not known: %v", p.Topic, p.Partition, p.err)
		}
		t.add([]any{p.Topic, p.Partition, p.Committed, p.End, p.Lag, p.Client}[:len(t.header)]...)
	}
	t.footer = fmt.Sprintf("\nState: %s, members: %d, lag: %d\n", group.State, group.Members, group.Lag)

	if group.isShared() {
		if group.Config, err = s.brokers.groupConfig(ctx, group.Name); err != nil {
			s.notef("warning: the settings of the group are not known: %v", err)
			return s.print(group, t)
		}
		settings := newTable("SETTING", "VALUE")
		for _, key := range slices.Sorted(maps.Keys(group.Config)) {
			settings.add(key, group.Config[key])
		}
		t.footer += "\n" + settings.String()
	}
	return s.print(group, t)
}

func (s *session) resetGroupCommand() *cobra.Command {
	command := s.commandForGroups("reset GROUP",
		"Move the offsets of a group that has no members, or only gRPC consumers of RocketMQ", cobra.ExactArgs(1))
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
			*topics = group.topics()
		}
		if len(*topics) == 0 {
			return usageErrorf("group %s has no offsets: name its topics with --topic", group.Name)
		}
		offsets, err := s.brokers.offsetsAt(ctx, *to, *topics)
		if err != nil {
			return err
		}

		moves, t := describeMoves(group, offsets)
		if group.isShared() {
			t.footer = "\nThe group will get every message from NEW on, done or not. " +
				"Below it, only dead letters stay, and delayed messages that the group has already seen. " +
				"Unread messages there are skipped, even those for a later time.\n"
		}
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

func describeMoves(group describedGroup, offsets kadm.Offsets) (moves []offsetMove, t *table) {
	var committed kadm.Offsets
	for _, p := range group.Partitions {
		committed.AddOffset(p.Topic, p.Partition, int64(p.Committed), -1)
	}

	t = newTable("TOPIC", "PARTITION", "OLD", "NEW")
	for _, o := range offsets.Sorted() {
		old := optionalNumber(-1)
		if offset, exists := committed.Lookup(o.Topic, o.Partition); exists {
			old = optionalNumber(offset.At)
		}
		moves = append(moves, offsetMove{o.Topic, o.Partition, old, o.At})
		t.add(o.Topic, o.Partition, old, o.At)
	}
	return moves, t
}

func (s *session) commitGroupOffsets(ctx context.Context, group describedGroup, offsets kadm.Offsets) error {
	if group.Members > 0 && !group.isShared() { // the broker knows whether those of a share group have to stop
		return exitErrorf(exitRefused, "nothing was changed: group %s has members. Stop them first; "+
			"for a sink, use penstock connector offsets set", group.Name)
	}
	err := s.confirm(ctx, "change the offsets of "+group.Name+" at "+s.target.Brokers)
	if err != nil {
		return err
	}

	if group.isShared() {
		err = kafka.ResetShareGroup(ctx, s.brokers.Client, group.Name, offsets)
	} else {
		err = s.brokers.CommitAllOffsets(ctx, group.Name, offsets)
	}
	if errors.Is(err, kerr.NonEmptyGroup) {
		return exitErrorf(exitRefused, "nothing was changed: group %s has members. Stop them first", group.Name)
	}
	if err != nil {
		return fmt.Errorf("changing the offsets of group %s: %w", group.Name, err)
	}
	return nil
}

var errGroupHasMembers = explained(kerr.NonEmptyGroup, "the group has members: stop them first")

func (s *session) deleteGroupCommand() *cobra.Command {
	command := s.commandForGroups("delete GROUP...", "Delete groups that have no members", cobra.MinimumNArgs(1))
	isDryRun := command.Flags().Bool("dry-run", false, "only say what would be lost")
	s.addYesFlag(command)

	return s.withBrokers(command, func(ctx context.Context, names []string) error {
		if *isDryRun {
			return s.changeEach(names, "would be deleted", func(name string) error { return s.checkGroupDeletion(ctx, name) })
		}

		deed := "delete " + strings.Join(names, ", ") + " with all offsets and dead letters at " + s.target.Brokers
		if err := s.confirm(ctx, deed); err != nil {
			return err
		}
		return s.changeEach(names, "deleted", func(name string) error {
			_, err := s.brokers.DeleteGroup(ctx, name)
			if errors.Is(err, kerr.NonEmptyGroup) {
				return errGroupHasMembers
			}
			return err
		})
	})
}

// checkGroupDeletion says what is lost with a group. It returns an error if the group can't be deleted.
func (s *session) checkGroupDeletion(ctx context.Context, name string) error {
	group, err := s.brokers.group(ctx, name)
	if err != nil {
		return err
	}
	if group.Members > 0 {
		return errGroupHasMembers
	}

	if group.Lag > 0 {
		s.notef("warning: %s has not finished %d records", name, group.Lag)
	}
	if group.isShared() {
		s.notef("note: the dead letters of %s go with it: see penstock dlq list --group", name)
	}
	return nil
}
