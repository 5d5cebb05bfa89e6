package topics

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/brokerinfo/messages"
)

func (s *session) messageCommand() *cobra.Command {
	return client.ParentCommand("message", "Find and trace the messages of the bundled broker, and decide on parked ones",
		s.findMessagesCommand(),
		s.showMessageCommand(),
		s.parkedMessagesCommand(),
		s.decideMessagesCommand(messages.Commit, "committed", "Publish transactional messages that are undecided or abandoned"),
		s.decideMessagesCommand(messages.Rollback, "rolled back", "Drop transactional messages that are undecided or abandoned"),
		s.decideMessagesCommand(messages.Recall, "recalled", "Drop delayed messages before their time"),
	)
}

func addMessagePageFlags(command *cobra.Command, q *messages.Query) {
	command.Flags().IntVar(&q.Limit, "limit", 50, "how many to list")
	command.Flags().StringVar(&q.Cursor, "cursor", "", "where the page before has ended")
}

func (s *session) findMessagesCommand() *cobra.Command {
	command := &cobra.Command{Use: "find TOPIC", Short: "Find messages by id, key or time", Args: cobra.ExactArgs(1)}
	var q messages.Query
	command.Flags().StringVar(&q.ID, "id", "", "a message id")
	command.Flags().StringVar(&q.Key, "key", "", "a key of the messages, or their message group")
	from := command.Flags().String("from", "", "the earliest store time: "+client.TimeForms)
	to := command.Flags().String("to", "", "the latest store time, in the same forms")
	partition := command.Flags().Int32("partition", 0, "only this partition")
	addMessagePageFlags(command, &q)
	command.MarkFlagsMutuallyExclusive("id", "key")

	return s.Administrative(command, func(ctx context.Context, args []string) (err error) {
		if (command.Flags().Changed("id") || command.Flags().Changed("key")) && q.ID+q.Key == "" {
			return exit.UsageErrorf("the id or the key is empty")
		}
		if q.From, err = parseTimeFlag("from", *from); err != nil {
			return err
		}
		if q.To, err = parseTimeFlag("to", *to); err != nil {
			return err
		}
		if command.Flags().Changed("partition") {
			q.Partition = partition
		}

		page, err := s.Worker.FindMessages(ctx, args[0], q)
		if err != nil {
			return err
		}
		t := client.NewTable("LOCATION", "STORED", "STATE", "ID", "TAG", "KEYS", "BODY")
		for _, m := range page.Items {
			t.Add(m.Location, m.StoreTime.Format(client.PreciseTime), m.State, m.ID, m.Tag, strings.Join(m.Keys, " "), client.Summary(m.Body))
		}
		return s.printMessagePage(page, t)
	})
}

// parseTimeFlag returns the zero time for a flag that is not given.
func parseTimeFlag(name, text string) (time.Time, error) {
	t, ok := client.ParseTime(text)
	if !ok && text != "" {
		return t, exit.UsageErrorf("--%s must be %s, not %q", name, client.TimeForms, text)
	}
	return t, nil
}

func (s *session) printMessagePage(page messages.Page, t *client.Table) error {
	if len(page.Trace) > 0 {
		t.Footer = "\nNo message has this id now. Its trace:\n" + traceTable(page.Trace).String()
	}
	err := s.Print(page, t)

	if page.Unindexed > 0 {
		s.Notef("warning: %d records are not indexed yet, and were left out: search again later", page.Unindexed)
	}
	if page.Next != "" {
		s.Notef("There are more: go on with --cursor %s.", page.Next)
	}
	return err
}

func traceTable(events []messages.Event) *client.Table {
	t := client.NewTable("TIME", "EVENT", "GROUP", "LANE", "ATTEMPT", "CLIENT", "USER", "ADDRESS")
	for _, e := range events {
		t.Add(e.Time.Format(client.PreciseTime), e.Event, e.Group, e.Lane, unlessZero(e.Attempt), e.Client, e.User, e.Address)
	}
	return t
}

func unlessZero(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprint(n)
}

// messageLocation matches partition:offset, and the handle of a parked message.
var messageLocation = regexp.MustCompile(`^(\d+:\d+|AQAA[\w-]{19})$`)

func (s *session) showMessageCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "show TOPIC {ID | LOCATION}",
		Short: "Show a message with its properties, its body and its trace",
		Args:  cobra.ExactArgs(2),
	}

	return s.Administrative(command, func(ctx context.Context, args []string) error {
		at, err := s.locateMessage(ctx, args[0], args[1])
		if err != nil {
			return err
		}
		details, err := s.Worker.Message(ctx, args[0], at)
		if err != nil {
			return err
		}

		t := client.NewTable("LOCATION", "STORED", "STATE", "ID", "TYPE")
		t.Add(details.Location, details.StoreTime.Format(client.PreciseTime), details.State, details.ID, details.Type)
		t.Footer = "\n" + describeMessage(&details.Message) + "\n" + describeTrace(&details)
		return s.Print(details, t)
	})
}

// locateMessage returns the location of the one message that an id or a location stands for.
func (s *session) locateMessage(ctx context.Context, topic, given string) (string, error) {
	if messageLocation.MatchString(given) {
		return given, nil
	}

	page, err := s.Worker.FindMessages(ctx, topic, messages.Query{ID: given, Limit: 2})
	switch {
	case err != nil:
		return "", err
	case len(page.Items) == 1:
		return page.Items[0].Location, nil
	case len(page.Items) > 1:
		return "", exit.Errorf(exit.Refused,
			"several messages have the id %s: name a location from penstock message find %s --id %[1]s", given, topic)
	case page.Unindexed > 0:
		return "", exit.Errorf(exit.TimedOut, "%d records are not indexed yet, and no other has the id %s: try again later",
			page.Unindexed, given)
	case len(page.Trace) > 0:
		last := page.Trace[len(page.Trace)-1]
		return "", exit.Errorf(exit.NotFound, "topic %s has no message %s; it was %s at %s",
			topic, given, last.Event, last.Time.Format(client.PreciseTime))
	}
	return "", exit.Errorf(exit.NotFound, "topic %s has no message %s", topic, given)
}

func describeMessage(m *messages.Message) string {
	var text strings.Builder
	add := func(name, value string) {
		if value != "" {
			fmt.Fprintf(&text, "%-15s%s\n", name+":", client.OneLine(value))
		}
	}

	add("tag", m.Tag)
	add("keys", strings.Join(m.Keys, " "))
	add("group", m.Group)
	add("born", strings.TrimSpace(m.BornTime.Format(client.PreciseTime)+" "+m.BornHost))
	add("deliver at", client.TimeUnlessZero(m.DeliverAt))
	add("checks", unlessZero(m.Checks))
	add("next check", client.TimeUnlessZero(m.NextCheck))
	add("dropped at", client.TimeUnlessZero(m.DropAt))
	add("trace context", m.TraceContext)
	for _, name := range slices.Sorted(maps.Keys(m.Properties)) {
		add("property", name+" = "+m.Properties[name])
	}

	if m.IsBase64 {
		add("body (base64)", m.Body)
	} else {
		add("body", m.Body)
	}
	if m.IsCut {
		add("note", fmt.Sprintf("only a part of the message is shown; its body has %d bytes", m.Bytes))
	}
	return text.String()
}

func describeTrace(d *messages.Details) string {
	switch {
	case len(d.Trace) == 0 && !d.IsTraced:
		return "There is no trace, since the topic does not have rocketmq.trace=true.\n"
	case len(d.Trace) == 0:
		return "The trace has no events.\n"
	case d.IsTraceCut:
		return "Only the newest events are shown.\n" + traceTable(d.Trace).String()
	}
	return traceTable(d.Trace).String()
}

func (s *session) parkedMessagesCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "parked [TOPIC]",
		Short: "List the delayed and transactional messages that wait",
		Args:  cobra.MaximumNArgs(1),
	}
	var q messages.Query
	command.Flags().StringVar(&q.State, "state", "", "delayed, undecided or abandoned")
	addMessagePageFlags(command, &q)

	return s.Administrative(command, func(ctx context.Context, args []string) error {
		page, err := s.Worker.ParkedMessages(ctx, cmp.Or(args...), q)
		if err != nil {
			return err
		}

		t := client.NewTable("LOCATION", "TOPIC", "STATE", "UNTIL", "CHECKS", "ID", "KEYS")
		for _, m := range page.Items {
			until := client.TimeUnlessZero(cmp.Or(m.DropAt, m.NextCheck, m.DeliverAt))
			t.Add(m.Location, m.Topic, m.State, until, unlessZero(m.Checks), m.ID, strings.Join(m.Keys, " "))
		}
		return s.printMessagePage(page, t)
	})
}

// decideMessagesCommand returns the command for a decision. done is what it prints for each message.
func (s *session) decideMessagesCommand(d messages.Decision, done, short string) *cobra.Command {
	command := &cobra.Command{Use: string(d) + " TOPIC {ID | LOCATION}...", Short: short, Args: cobra.MinimumNArgs(2)}
	s.AddYesFlag(command)

	return s.Administrative(command, func(ctx context.Context, args []string) (err error) {
		topic, given := args[0], args[1:]
		locations := make([]string, len(given))
		for i := range given {
			if locations[i], err = s.locateMessage(ctx, topic, given[i]); err != nil {
				return err
			}
		}
		if err := s.Confirm(ctx, fmt.Sprintf("%s %d message(s) of topic %s", d, len(given), topic)); err != nil {
			return err
		}

		var outcomes []client.Outcome
		for i, at := range locations {
			if err = s.Worker.DecideMessage(ctx, topic, at, d); err != nil {
				break
			}
			outcomes = append(outcomes, client.Outcome{Name: given[i], Result: done})
		}
		if len(outcomes) == 0 {
			return err
		}
		return cmp.Or(err, s.PrintOutcomes(outcomes...))
	})
}
