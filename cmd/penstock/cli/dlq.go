package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/rest/api"
)

func (s *session) dlqCommand() *cobra.Command {
	return parentCommand("dlq", "Show and replay the records in a connector's dead letter queue",
		s.listDeadLettersCommand(),
		s.showDeadLetterCommand(),
		s.replayCommand(),
	)
}

// onQueue makes run the action of a command whose first argument is a connector with a dead letter queue.
func (s *session) onQueue(command *cobra.Command, run action) *cobra.Command {
	command.ValidArgsFunction = s.completeConnectors()
	return s.remote(command, func(ctx context.Context, args []string) error {
		if err := s.requirePenstock(ctx, "dlq"); err != nil {
			return fmt.Errorf("%w; penstock topic consume can show the queue", err)
		}
		return run(ctx, args)
	})
}

func (s *session) listDeadLettersCommand() *cobra.Command {
	command := &cobra.Command{Use: "list CONNECTOR", Short: "List the records that failed, and why", Args: cobra.ExactArgs(1)}
	from := command.Flags().String("from", "", "id of the first dead letter (default: the oldest)")
	limit := command.Flags().Int("limit", 50, "how many to list")

	return s.onQueue(command, func(ctx context.Context, args []string) error {
		page, err := s.worker.DeadLetters(ctx, args[0], *from, *limit)
		if err != nil {
			return err
		}

		if page.Next != "" {
			defer s.notef("There are more: go on with --from %s.", page.Next)
		}
		return s.print(page, lettersTable(page.Items...))
	})
}

func lettersTable(letters ...api.DeadLetter) *table {
	t := newTable("ID", "TIMESTAMP", "ORIGIN", "STAGE", "REPLAYED", "ERROR")
	for _, letter := range letters {
		origin := letter.Topic
		if letter.Partition != nil && letter.Offset != nil {
			origin = fmt.Sprintf("%s:%d:%d", letter.Topic, *letter.Partition, *letter.Offset)
		}
		t.add(letter.ID, letter.Timestamp, origin, letter.Stage, letter.Replayed, summary(letter.Error))

		if letter.Stage == "" {
			t.footer = "\nWith errors.deadletterqueue.context.headers.enable=true, new dead letters say what failed.\n"
		}
	}
	return t
}

func (s *session) showDeadLetterCommand() *cobra.Command {
	command := &cobra.Command{Use: "show CONNECTOR ID", Short: "Show a dead letter with its content", Args: cobra.ExactArgs(2)}

	return s.onQueue(command, func(ctx context.Context, args []string) error {
		record, err := s.worker.DeadLetter(ctx, args[0], args[1])
		if err != nil {
			return err
		}

		t := lettersTable(record.DeadLetter)
		t.footer += fmt.Sprintf("\nerror:  %s\nkey:    %s\nvalue:  %s\n", record.Error, record.Key, record.Value)
		for _, header := range record.Headers {
			t.footer += fmt.Sprintf("header: %s = %s\n", header.Name, header.Value)
		}
		return s.print(record, t)
	})
}

func (s *session) replayCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "replay CONNECTOR [ID...]",
		Short: "Produce dead letters to their topics again",
		Long: "Produce dead letters to their topics again, after the cause of their failure was mended.\n\n" +
			"All consumers of a topic get them. So a dead letter is left out if its topic has a later record with the same key.",
		Example: "  penstock dlq replay search 0:17 0:18\n  penstock dlq replay search --all --dry-run",
		Args:    cobra.MinimumNArgs(1),
	}
	var request api.ReplayRequest
	flags := command.Flags()
	isAll := flags.Bool("all", false, "all dead letters that were not replayed yet")
	isDryRun := flags.Bool("dry-run", false, "only show what would happen")
	flags.StringVar(&request.Topic, "topic", "", "topic to produce to (default: the original one)")
	flags.BoolVar(&request.Force, "force", false, "also superseded dead letters; they replace the later records with their keys")
	flags.BoolVar(&request.Again, "again", false, "also dead letters that were replayed before")
	s.addYesFlag(command)

	return s.onQueue(command, func(ctx context.Context, args []string) (err error) {
		connector := args[0]
		request.IDs = args[1:]
		if hasIDs := len(request.IDs) > 0; hasIDs == *isAll {
			return usageErrorf("give either the ids of dead letters or --all")
		}
		if *isAll {
			if request.IDs, err = s.listReplayable(ctx, connector, request); err != nil {
				return err
			}
		}

		if !*isDryRun && len(request.IDs) > 0 {
			deed := fmt.Sprintf("replay %d dead letter(s) of %s at %s", len(request.IDs), connector, s.worker.Base)
			if err := s.confirm(ctx, deed); err != nil {
				return err
			}
		}

		result, err := s.replayInParts(ctx, connector, request, *isDryRun)
		return cmp.Or(err, s.printReplay(result))
	})
}

// listReplayable returns the ids for --all. They are listed before any is replayed, since one may fail again and come back.
func (s *session) listReplayable(ctx context.Context, connector string, request api.ReplayRequest) (ids []string, err error) {
	var page api.DeadLetters
	for {
		page, err = s.worker.DeadLetters(ctx, connector, page.Next, api.MaxDeadLetters)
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
func (s *session) replayInParts(
	ctx context.Context, connector string, request api.ReplayRequest, isDryRun bool,
) (api.ReplayResult, error) {
	all := api.ReplayResult{Items: []api.ReplayOutcome{}}
	for ids := range slices.Chunk(request.IDs, api.MaxDeadLetters) {
		request.IDs = ids
		part, err := s.worker.Replay(ctx, connector, request, isDryRun)
		if err != nil {
			return all, err
		}
		all.Items = append(all.Items, part.Items...)
	}
	return all, nil
}

// printReplay prints outcomes. It returns an error if one of them is a failure.
func (s *session) printReplay(result api.ReplayResult) error {
	t := newTable("ID", "RESULT", "TOPIC", "ERROR")
	failed := 0
	for _, item := range result.Items {
		t.add(item.ID, item.Result, item.Topic, item.Error)
		if item.Result == "superseded" {
			t.footer = "\nsuperseded: left out, since the topic has a later record with the same key; see --force\n"
		}
		if item.Error != "" {
			failed++
		}
	}

	if err := s.print(result, t); err != nil || failed == 0 {
		return err
	}
	return exitErrorf(exitFailed, "%d of %d dead letters failed", failed, len(result.Items))
}
