package connectors

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/rest/api"
)

func (s *Session) dlqCommand() *cobra.Command {
	return client.ParentCommand("dlq", "Show and replay the dead letters of a connector or a share group",
		s.listDeadLettersCommand(),
		s.showDeadLetterCommand(),
		s.replayCommand(),
		s.discardCommand(),
	)
}

// queueAction is the action of a command for the dead letters of a connector or a group. ids are its other arguments.
type queueAction func(ctx context.Context, owner string, ids []string) error

// onQueue gives a command its actions. It is for the share group in --group, or else for the connector that is its
// first argument. checkIDs checks the other arguments.
func (s *Session) onQueue(command *cobra.Command, checkIDs cobra.PositionalArgs, ofConnector, ofGroup queueAction) *cobra.Command {
	group := command.Flags().String("group", "", "a share group, in place of a connector")
	dataDir := client.AddDataDirFlag(command)
	command.ValidArgsFunction = s.completeConnectors()
	command.Args = func(command *cobra.Command, args []string) error {
		switch {
		case *group != "":
			return checkIDs(command, args)
		case ofConnector == nil || *dataDir != "":
			return errors.New("name a share group with --group")
		case len(args) == 0:
			return errors.New("name a connector, or a share group with --group")
		}
		return checkIDs(command, args[1:])
	}

	s.AddServerFlags(command)
	return s.Local(command, func(ctx context.Context, args []string) error {
		if *group != "" {
			return s.RunAdministrative(command, *dataDir, func() error { return ofGroup(ctx, *group, args) })
		}
		return s.RunRemote(command, func() error {
			if err := s.requirePenstock(ctx, "dlq"); err != nil {
				return fmt.Errorf("%w; penstock topic consume can show the queue", err)
			}
			return ofConnector(ctx, args[0], args[1:])
		})
	})
}

func (s *Session) listDeadLettersCommand() *cobra.Command {
	command := &cobra.Command{Use: "list {CONNECTOR | --group GROUP}", Short: "List the records that failed, and why"}
	from := command.Flags().String("from", "", "id of the first dead letter (default: the oldest)")
	limit := command.Flags().Int("limit", 50, "how many to list")

	return s.onQueue(command, cobra.ExactArgs(0),
		func(ctx context.Context, connector string, _ []string) error {
			return s.listDeadLetters(ctx, connector, *from, *limit)
		},
		func(ctx context.Context, group string, _ []string) error {
			return s.listGroupLetters(ctx, group, *from, *limit)
		},
	)
}

func (s *Session) listDeadLetters(ctx context.Context, connector, from string, limit int) error {
	page, err := s.Worker.DeadLetters(ctx, connector, from, limit)
	if err != nil {
		return err
	}

	if page.Next != "" {
		defer s.Notef("There are more: go on with --from %s.", page.Next)
	}
	return s.Print(page, lettersTable(page.Items...))
}

func lettersTable(letters ...api.DeadLetter) *client.Table {
	t := client.NewTable("ID", "TIMESTAMP", "ORIGIN", "STAGE", "REPLAYED", "ERROR")
	for _, letter := range letters {
		origin := letter.Topic
		if letter.Partition != nil && letter.Offset != nil {
			origin = fmt.Sprintf("%s:%d:%d", letter.Topic, *letter.Partition, *letter.Offset)
		}
		t.Add(letter.ID, letter.Timestamp, origin, letter.Stage, letter.Replayed, client.Summary(letter.Error))

		if letter.Stage == "" {
			t.Footer = "\nWith errors.deadletterqueue.context.headers.enable=true, new dead letters say what failed.\n"
		}
	}
	return t
}

func (s *Session) showDeadLetterCommand() *cobra.Command {
	command := &cobra.Command{Use: "show {CONNECTOR | --group GROUP} ID", Short: "Show a dead letter with its content"}
	return s.onQueue(command, cobra.ExactArgs(1), s.showDeadLetter, s.showGroupLetter)
}

func (s *Session) showDeadLetter(ctx context.Context, connector string, ids []string) error {
	record, err := s.Worker.DeadLetter(ctx, connector, ids[0])
	if err != nil {
		return err
	}

	t := lettersTable(record.DeadLetter)
	t.Footer += "\nerror:  " + record.Error + "\n" + describeContent(string(record.Key), string(record.Value), record.Headers)
	return s.Print(record, t)
}

func describeContent(key, value string, headers []api.RecordHeader) string {
	text := fmt.Sprintf("key:    %s\nvalue:  %s\n", key, value)
	for _, header := range headers {
		text += fmt.Sprintf("header: %s = %s\n", header.Name, header.Value)
	}
	return text
}

// addSelectionFlags adds --all and --dry-run. checkIDs wants either ids or --all.
func (s *Session) addSelectionFlags(command *cobra.Command) (isDryRun *bool, checkIDs cobra.PositionalArgs) {
	isAll := command.Flags().Bool("all", false, "all dead letters that were not replayed yet")
	isDryRun = command.Flags().Bool("dry-run", false, "only show what would happen")
	s.AddYesFlag(command)

	return isDryRun, func(_ *cobra.Command, ids []string) error {
		if hasIDs := len(ids) > 0; hasIDs == *isAll {
			return errors.New("give either the ids of dead letters or --all")
		}
		return nil
	}
}

func (s *Session) discardCommand() *cobra.Command {
	command := &cobra.Command{Use: "discard --group GROUP [ID...]", Short: "Remove dead letters of a share group for good"}
	isDryRun, checkIDs := s.addSelectionFlags(command)

	return s.onQueue(command, checkIDs, nil, func(ctx context.Context, group string, ids []string) error {
		return s.changeGroupLetters(ctx, group, letterChange{api.Discard, ids, *isDryRun})
	})
}

func (s *Session) replayCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "replay {CONNECTOR | --group GROUP} [ID...]",
		Short: "Deliver dead letters again",
		Long: "Deliver dead letters again, after the cause of their failure was fixed.\n\n" +
			"Those of a connector are produced to their topics, and all consumers get them. So one is left out if its topic " +
			"has a later record with the same key. Those of a share group go to that group alone.",
		Example: "  penstock dlq replay search 0:17 0:18\n  penstock dlq replay search --all --dry-run\n" +
			"  penstock dlq replay --group mailers mails:0:17",
	}
	isDryRun, checkIDs := s.addSelectionFlags(command)
	var request api.ReplayRequest
	flags := command.Flags()
	flags.StringVar(&request.Topic, "topic", "", "topic to produce to (default: the original one)")
	flags.BoolVar(&request.Force, "force", false, "also superseded dead letters; they replace the later records with their keys")
	flags.BoolVar(&request.Again, "again", false, "also dead letters that were replayed before")

	ofConnector := func(ctx context.Context, connector string, ids []string) error {
		request.IDs = ids
		return s.replay(ctx, connector, request, *isDryRun)
	}
	ofGroup := func(ctx context.Context, group string, ids []string) error {
		if request.Topic != "" || request.Force || request.Again {
			return exit.UsageErrorf("--topic, --force and --again are only for the dead letters of a connector")
		}
		return s.changeGroupLetters(ctx, group, letterChange{api.Replay, ids, *isDryRun})
	}
	return s.onQueue(command, checkIDs, ofConnector, ofGroup)
}

// replay replays the dead letters of a request, or all if it names none.
func (s *Session) replay(ctx context.Context, connector string, request api.ReplayRequest, isDryRun bool) (err error) {
	if len(request.IDs) == 0 {
		if request.IDs, err = s.listReplayable(ctx, connector, request); err != nil {
			return err
		}
	}

	if !isDryRun && len(request.IDs) > 0 {
		deed := fmt.Sprintf("replay %d dead letter(s) of %s at %s", len(request.IDs), connector, s.Worker.Base)
		if err := s.Confirm(ctx, deed); err != nil {
			return err
		}
	}

	result, err := s.replayInParts(ctx, connector, request, isDryRun)
	return cmp.Or(err, s.printReplay(result))
}

// listReplayable returns the ids for --all. They are listed before any is replayed, since one may fail again and come back.
func (s *Session) listReplayable(ctx context.Context, connector string, request api.ReplayRequest) (ids []string, err error) {
	var page api.DeadLetters
	for {
		page, err = s.Worker.DeadLetters(ctx, connector, page.Next, api.MaxDeadLetters)
		for _, letter := range page.Items {
			if request.Again || !letter.Replayed {
				ids = append(ids, letter.ID)
			}
		}
		if err != nil || page.Next == "" {
			return ids, err
		}
	}
}

// replayInParts makes as many calls as a request needs. After an error it returns the outcomes so far.
func (s *Session) replayInParts(
	ctx context.Context, connector string, request api.ReplayRequest, isDryRun bool,
) (api.ReplayResult, error) {
	all := api.ReplayResult{Items: []api.ReplayOutcome{}}
	for ids := range slices.Chunk(request.IDs, api.MaxDeadLetters) {
		request.IDs = ids
		part, err := s.Worker.Replay(ctx, connector, request, isDryRun)
		if err != nil {
			return all, err
		}
		all.Items = append(all.Items, part.Items...)
	}
	return all, nil
}

// printReplay prints outcomes. It returns an error if one of them is a failure.
func (s *Session) printReplay(result api.ReplayResult) error {
	t := client.NewTable("ID", "RESULT", "TOPIC", "ERROR")
	failed := 0
	for _, item := range result.Items {
		t.Add(item.ID, item.Result, item.Topic, item.Error)
		if item.Result == "superseded" {
			t.Footer = "\nsuperseded: left out, since the topic has a later record with the same key; see --force\n"
		}
		if item.Error != "" {
			failed++
		}
	}

	if err := s.Print(result, t); err != nil || failed == 0 {
		return err
	}
	return exit.Errorf(exit.Failed, "%d of %d dead letters failed", failed, len(result.Items))
}
