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

// deadLetterCommands has the commands for the dead letters of connectors and of share groups.
type deadLetterCommands struct {
	*cluster

	// These are the flags of list.
	from  string
	limit int

	isDryRun bool // of replay and discard
}

func (d *deadLetterCommands) dlqCommand() *cobra.Command {
	return client.ParentCommand("dlq", "Show and replay the dead letters of a connector or a share group",
		d.listDeadLettersCommand(),
		d.showDeadLetterCommand(),
		d.replayCommand(),
		d.discardCommand(),
	)
}

// queueAction is the action of a command for the dead letters of a connector or a group. ids are its other arguments.
type queueAction func(ctx context.Context, owner string, ids []string) error

// onQueue gives a command its actions. It is for the share group in --group, or else for the connector that is its
// first argument. checkIDs checks the other arguments.
func (d *deadLetterCommands) onQueue(command *cobra.Command, checkIDs cobra.PositionalArgs, ofConnector, ofGroup queueAction) *cobra.Command {
	group := command.Flags().String("group", "", "a share group, in place of a connector")
	dataDir := client.AddDataDirFlag(command)
	command.ValidArgsFunction = d.completeConnectors()
	command.Args = func(command *cobra.Command, args []string) error {
		switch {
		case *group != "":
			return checkIDs(command, args)
		case *dataDir != "":
			return errors.New("name a share group with --group")
		case len(args) == 0:
			return errors.New("name a connector, or a share group with --group")
		}
		return checkIDs(command, args[1:])
	}

	d.AddServerFlags(command)
	return d.Local(command, func(ctx context.Context, args []string) error {
		if *group != "" {
			return d.RunAdministrative(command, *dataDir, func() error { return ofGroup(ctx, *group, args) })
		}
		return d.RunRemote(command, func() error {
			if err := d.requirePenstock(ctx, "dlq"); err != nil {
				return fmt.Errorf("%w; penstock topic consume can show the queue", err)
			}
			return ofConnector(ctx, args[0], args[1:])
		})
	})
}

func (d *deadLetterCommands) listDeadLettersCommand() *cobra.Command {
	command := &cobra.Command{Use: "list {CONNECTOR | --group GROUP}", Short: "List the records that failed, and why"}
	command.Flags().StringVar(&d.from, "from", "", "id of the first dead letter (default: the oldest)")
	command.Flags().IntVar(&d.limit, "limit", 50, "how many to list")

	return d.onQueue(command, cobra.ExactArgs(0), d.listDeadLetters, d.listGroupLetters)
}

func (d *deadLetterCommands) listDeadLetters(ctx context.Context, connector string, _ []string) error {
	page, err := d.Worker.ComparedDeadLetters(ctx, connector, d.from, d.limit)
	if err != nil {
		return err
	}

	if page.NotCompared != "" {
		defer d.Notef("Dead letters may be superseded without being marked: %s.", page.NotCompared)
	}
	if slices.ContainsFunc(page.Items, func(letter api.DeadLetter) bool { return letter.Superseded }) {
		defer d.Notef("To dismiss the superseded ones: penstock dlq discard %s --all --superseded", connector)
	}
	if page.Next != "" {
		defer d.Notef("There are more: go on with --from %s.", page.Next)
	}
	return d.Print(page, lettersTable(page.Items...))
}

func lettersTable(letters ...api.DeadLetter) *client.Table {
	t := client.NewTable("ID", "TIMESTAMP", "ORIGIN", "STAGE", "REPLAYED", "ERROR")
	for _, letter := range letters {
		origin := letter.Topic
		if letter.Partition != nil && letter.Offset != nil {
			origin = fmt.Sprintf("%s:%d:%d", letter.Topic, *letter.Partition, *letter.Offset)
		}
		t.Add(letter.ID, letter.Timestamp, origin, letter.Stage, replayedText(letter), client.Summary(letter.Error))

		if letter.Stage == "" {
			t.Footer = "\nWith errors.deadletterqueue.context.headers.enable=true, new dead letters say what failed.\n"
		}
	}
	return t
}

// replayedText returns whether a dead letter was replayed, or why it will not be.
func replayedText(letter api.DeadLetter) any {
	switch {
	case letter.Discarded:
		return "discarded"
	case letter.Superseded:
		return "superseded"
	}
	return letter.Replayed
}

func (d *deadLetterCommands) showDeadLetterCommand() *cobra.Command {
	command := &cobra.Command{Use: "show {CONNECTOR | --group GROUP} ID", Short: "Show a dead letter with its content"}
	return d.onQueue(command, cobra.ExactArgs(1), d.showDeadLetter, d.showGroupLetter)
}

func (d *deadLetterCommands) showDeadLetter(ctx context.Context, connector string, ids []string) error {
	record, err := d.Worker.DeadLetter(ctx, connector, ids[0])
	if err != nil {
		return err
	}

	t := lettersTable(record.DeadLetter)
	t.Footer += "\nerror:  " + record.Error + "\n" + describeContent(string(record.Key), string(record.Value), record.Headers)
	return d.Print(record, t)
}

func describeContent(key, value string, headers []api.RecordHeader) string {
	text := fmt.Sprintf("key:    %s\nvalue:  %s\n", key, value)
	for _, header := range headers {
		text += fmt.Sprintf("header: %s = %s\n", header.Name, header.Value)
	}
	return text
}

// addSelectionFlags adds --all and --dry-run. checkIDs wants either ids or --all.
func (d *deadLetterCommands) addSelectionFlags(command *cobra.Command) (checkIDs cobra.PositionalArgs) {
	isAll := command.Flags().Bool("all", false, "all dead letters that were not replayed yet")
	command.Flags().BoolVar(&d.isDryRun, "dry-run", false, "only show what would happen")
	d.AddYesFlag(command)

	return func(_ *cobra.Command, ids []string) error {
		if hasIDs := len(ids) > 0; hasIDs == *isAll {
			return errors.New("give either the ids of dead letters or --all")
		}
		return nil
	}
}

func (d *deadLetterCommands) discardCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "discard {CONNECTOR | --group GROUP} [ID...]",
		Short: "Dismiss dead letters without delivering them",
		Long: "Dismiss dead letters without delivering them.\n\n" +
			"Those of a connector stay in their topic, marked as discarded, and a replay leaves them out unless it has --again. " +
			"Those of a share group are removed for good.",
		Example: "  penstock dlq discard search --all --superseded\n  penstock dlq discard --group mailers mails:0:17",
	}
	checkIDs := d.addSelectionFlags(command)
	onlySuperseded := command.Flags().Bool("superseded", false, "with --all, only those that a later record or truncation has superseded")

	ofConnector := func(ctx context.Context, connector string, ids []string) error {
		if *onlySuperseded && len(ids) > 0 {
			return exit.UsageErrorf("--superseded needs --all in place of ids")
		}
		return d.discard(ctx, connector, ids, *onlySuperseded)
	}
	ofGroup := func(ctx context.Context, group string, ids []string) error {
		if *onlySuperseded {
			return exit.UsageErrorf("--superseded is only for the dead letters of a connector")
		}
		return d.changeGroupLetters(ctx, group, api.Discard, ids)
	}
	return d.onQueue(command, checkIDs, ofConnector, ofGroup)
}

// discard discards some dead letters. Without ids it takes all that wait, or only the superseded ones.
func (d *deadLetterCommands) discard(ctx context.Context, connector string, ids []string, onlySuperseded bool) (err error) {
	switch {
	case onlySuperseded:
		ids, err = d.listIDs(ctx, connector, d.Worker.ComparedDeadLetters, func(l api.DeadLetter) bool { return l.Superseded })
	case len(ids) == 0:
		ids, err = d.listIDs(ctx, connector, d.Worker.DeadLetters, api.DeadLetter.IsWaiting)
	}
	if err != nil {
		return err
	}

	deed := fmt.Sprintf("discard %d dead letter(s) of %s at %s", len(ids), connector, d.Worker.Base)
	return d.changeInParts(ctx, deed, ids, func(ids []string) (api.ReplayResult, error) {
		return d.Worker.Discard(ctx, connector, ids, d.isDryRun)
	})
}

func (d *deadLetterCommands) replayCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "replay {CONNECTOR | --group GROUP} [ID...]",
		Short: "Deliver dead letters again",
		Long: "Deliver dead letters again, after the cause of their failure was fixed.\n\n" +
			"Those of a connector are produced to their topics, and all consumers get them. So one is left out if its topic " +
			"has a later record with the same key. Those of a share group go to that group alone.",
		Example: "  penstock dlq replay search 0:17 0:18\n  penstock dlq replay search --all --dry-run\n" +
			"  penstock dlq replay --group mailers mails:0:17",
	}
	checkIDs := d.addSelectionFlags(command)
	var request api.ReplayRequest
	flags := command.Flags()
	flags.StringVar(&request.Topic, "topic", "", "topic to produce to (default: the original one)")
	flags.BoolVar(&request.Force, "force", false, "also superseded dead letters; they replace the later records with their keys")
	flags.BoolVar(&request.Again, "again", false, "also dead letters that were replayed or discarded before")

	ofConnector := func(ctx context.Context, connector string, ids []string) error {
		request.IDs = ids
		return d.replay(ctx, connector, request)
	}
	ofGroup := func(ctx context.Context, group string, ids []string) error {
		if request.Topic != "" || request.Force || request.Again {
			return exit.UsageErrorf("--topic, --force and --again are only for the dead letters of a connector")
		}
		return d.changeGroupLetters(ctx, group, api.Replay, ids)
	}
	return d.onQueue(command, checkIDs, ofConnector, ofGroup)
}

// replay replays the dead letters of a request, or all if it names none.
func (d *deadLetterCommands) replay(ctx context.Context, connector string, request api.ReplayRequest) (err error) {
	if len(request.IDs) == 0 {
		isWanted := func(letter api.DeadLetter) bool { return request.Again || letter.IsWaiting() }
		if request.IDs, err = d.listIDs(ctx, connector, d.Worker.DeadLetters, isWanted); err != nil {
			return err
		}
	}

	deed := fmt.Sprintf("replay %d dead letter(s) of %s at %s", len(request.IDs), connector, d.Worker.Base)
	return d.changeInParts(ctx, deed, request.IDs, func(ids []string) (api.ReplayResult, error) {
		request.IDs = ids
		return d.Worker.Replay(ctx, connector, request, d.isDryRun)
	})
}

// pageLister returns a page of a connector's dead letters.
type pageLister func(ctx context.Context, connector, cursor string, limit int) (api.DeadLetters, error)

// listIDs returns the ids for --all. They are listed before any is replayed, since one may fail again and come back.
func (d *deadLetterCommands) listIDs(
	ctx context.Context, connector string, list pageLister, isWanted func(api.DeadLetter) bool,
) (ids []string, err error) {
	var page api.DeadLetters
	for {
		page, err = list(ctx, connector, page.Next, api.MaxDeadLetters)
		if page.NotCompared != "" {
			d.Notef("Some superseded dead letters may be left out: %s.", page.NotCompared)
		}
		for _, letter := range page.Items {
			if isWanted(letter) {
				ids = append(ids, letter.ID)
			}
		}
		if err != nil || page.Next == "" {
			return ids, err
		}
	}
}

// changeInParts asks the user to confirm the change, makes as many calls as the ids need, and prints the outcomes.
// After an error it prints the outcomes so far.
func (d *deadLetterCommands) changeInParts(
	ctx context.Context, deed string, ids []string, change func(ids []string) (api.ReplayResult, error),
) error {
	if !d.isDryRun && len(ids) > 0 {
		if err := d.Confirm(ctx, deed); err != nil {
			return err
		}
	}

	all := api.ReplayResult{Items: []api.ReplayOutcome{}}
	for some := range slices.Chunk(ids, api.MaxDeadLetters) {
		part, err := change(some)
		if err != nil {
			return cmp.Or(err, d.printReplay(all))
		}
		all.Items = append(all.Items, part.Items...)
	}
	return d.printReplay(all)
}

// printReplay prints outcomes. It returns an error if one of them is a failure.
func (d *deadLetterCommands) printReplay(result api.ReplayResult) error {
	t := client.NewTable("ID", "RESULT", "TOPIC", "ERROR")
	failed := 0
	for _, item := range result.Items {
		t.Add(item.ID, item.Result, item.Topic, item.Error)
		if item.Result == "superseded" {
			t.Footer = "\nsuperseded: left out, since the topic has a later record with the same key, or a truncation; see --force\n"
		}
		if item.Error != "" {
			failed++
		}
	}

	if err := d.Print(result, t); err != nil || failed == 0 {
		return err
	}
	return exit.Errorf(exit.Failed, "%d of %d dead letters failed", failed, len(result.Items))
}
