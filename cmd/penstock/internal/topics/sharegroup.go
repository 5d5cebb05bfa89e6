package topics

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
)

func (s *session) alterGroupCommand() *cobra.Command {
	command := s.commandForGroups("alter GROUP...", "Change the settings of share groups, even before they exist", cobra.MinimumNArgs(1))
	command.Example = "  penstock group alter mailers --config share.auto.offset.reset=earliest\n" +
		"  penstock group alter mailers --config penstock.share.retry.delays=1s,30s,10m"
	set := command.Flags().StringArray("config", nil, "a setting of the group as `key=value`; may be repeated")
	deleted := command.Flags().StringArray("delete-config", nil, "a `key` that gets its default back; may be repeated")
	isDryRun := command.Flags().Bool("dry-run", false, "only have the broker check the change")
	command.MarkFlagsOneRequired("config", "delete-config")
	s.AddYesFlag(command)

	return s.WithBrokers(command, func(ctx context.Context, names []string) error {
		settings, err := parseTopicSettings(*set)
		if err != nil {
			return err
		}
		for _, key := range *deleted {
			if settings[key] != nil {
				return exit.UsageErrorf("%s is both set and deleted", key)
			}
			settings[key] = nil
		}

		alter := func(name string) error { return s.Brokers.AlterGroup(ctx, name, settings, *isDryRun) }
		if *isDryRun {
			return s.ChangeEach(names, "would be altered", alter)
		}
		if err := s.Confirm(ctx, fmt.Sprintf("alter %d group(s) at %s", len(names), s.Target.Brokers)); err != nil {
			return err
		}
		return s.ChangeEach(names, "altered", alter)
	})
}
