package cli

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

	"github.com/penstockio/penstock/internal/brokerinfo/messages"
)

// preciseTime is RFC 3339 with milliseconds.
const preciseTime = "2006-01-02T15:04:05.000Z07:00"

func (s *session) messageCommand() *cobra.Command {
	return parentCommand("message", "Find and trace the messages of the bundled broker, and decide on parked ones",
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
	from := command.Flags().String("from", "", "the earliest store time: "+timeForms)
	to := command.Flags().String("to", "", "the latest store time, in the same forms")
	partition := command.Flags().Int32("partition", 0, "only this partition")
	addMessagePageFlags(command, &q)
	command.MarkFlagsMutuallyExclusive("id", "key")

	return s.administrative(command, func(ctx context.Context, args []string) (err error) {
		if (command.Flags().Changed("id") || command.Flags().Changed("key")) && q.ID+q.Key == "" {
			return usageErrorf("the id or the key is empty")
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

		page, err := s.worker.FindMessages(ctx, args[0], q)
		if err != nil {
			return err
		}
		t := newTable("LOCATION", "STORED", "STATE", "ID", "TAG", "KEYS", "BODY")
		for _, m := range page.Items {
			t.add(m.Location, m.StoreTime.Format(preciseTime), m.State, m.ID, m.Tag, strings.Join(m.Keys, " "), summary(m.Body))
		}
		return s.printMessagePage(page, t)
	})
}

// parseTimeFlag returns the zero time for a flag that is not given.
func parseTimeFlag(name, text string) (time.Time, error) {
	t, ok := parseTime(text)
	if !ok && text != "" {
		return t, usageErrorf("--%s must be %s, not %q", name, timeForms, text)
	}
	return t, nil
}

func (s *session) printMessagePage(page messages.Page, t *table) error {
	if len(page.Trace) > 0 {
		t.footer = "\nNo message has this id now. Its trace:\n" + traceTable(page.Trace).String()
	}
	err := s.print(page, t)

	if page.Unindexed > 0 {
		s.notef("warning: %d records are not indexed yet, and were left out: search again later", page.Unindexed)
	}
	if page.Next != "" {
		s.notef("There are more: go on with --cursor %s.", page.Next)
	}
	return err
}

func traceTable(events []messages.Event) *table {
	t := newTable("TIME", "EVENT", "GROUP", "LANE", "ATTEMPT", "CLIENT", "USER", "ADDRESS")
	for _, e := range events {
		t.add(e.Time.Format(preciseTime), e.Event, e.Group, e.Lane, unlessZero(e.Attempt), e.Client, e.User, e.Address)
	}
	return t
}

func unlessZero(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprint(n)
}

func timeUnlessZero(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Format(preciseTime)
}

// messageLocation matches partition:offset, and the handle of a parked message.
var messageLocation = regexp.MustCompile(`^(\d+:\d+|AQAA[\w-]{19})$`)

func (s *session) showMessageCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "show TOPIC {ID | LOCATION}",
		Short: "Show a message with its properties, its body and its trace",
		Args:  cobra.ExactArgs(2),
	}

	return s.administrative(command, func(ctx context.Context, args []string) error {
		at, err := s.locateMessage(ctx, args[0], args[1])
		if err != nil {
			return err
		}
		details, err := s.worker.Message(ctx, args[0], at)
		if err != nil {
			return err
		}

		t := newTable("LOCATION", "STORED", "STATE", "ID", "TYPE")
		t.add(details.Location, details.StoreTime.Format(preciseTime), details.State, details.ID, details.Type)
		t.footer = "\n" + describeMessage(&details.Message) + "\n" + describeTrace(&details)
		return s.print(details, t)
	})
}

// locateMessage returns the location of the one message that an id or a location stands for.
func (s *session) locateMessage(ctx context.Context, topic, given string) (string, error) {
	if messageLocation.MatchString(given) {
		return given, nil
	}

	page, err := s.worker.FindMessages(ctx, topic, messages.Query{ID: given, Limit: 2})
	switch {
	case err != nil:
		return "", err
	case len(page.Items) == 1:
		return page.Items[0].Location, nil
	case len(page.Items) > 1:
		return "", exitErrorf(exitRefused,
			"several messages have the id %s: name a location from penstock message find %s --id %[1]s", given, topic)
	case page.Unindexed > 0:
		return "", exitErrorf(exitTimedOut, "%d records are not indexed yet, and no other has the id %s: try again later",
			page.Unindexed, given)
	case len(page.Trace) > 0:
		last := page.Trace[len(page.Trace)-1]
		return "", exitErrorf(exitNotFound, "topic %s has no message %s; it was %s at %s",
			topic, given, last.Event, last.Time.Format(preciseTime))
	}
	return "", exitErrorf(exitNotFound, "topic %s has no message %s", topic, given)
}

func describeMessage(m *messages.Message) string {
	var text strings.Builder
	add := func(name, value string) {
		if value != "" {
			fmt.Fprintf(&text, "%-15s%s\n", name+":", oneLine(value))
		}
	}

	add("tag", m.Tag)
	add("keys", strings.Join(m.Keys, " "))
	add("group", m.Group)
	add("born", strings.TrimSpace(m.BornTime.Format(preciseTime)+" "+m.BornHost))
	add("deliver at", timeUnlessZero(m.DeliverAt))
	add("checks", unlessZero(m.Checks))
	add("next check", timeUnlessZero(m.NextCheck))
	add("dropped at", timeUnlessZero(m.DropAt))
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

	return s.administrative(command, func(ctx context.Context, args []string) error {
		page, err := s.worker.ParkedMessages(ctx, cmp.Or(args...), q)
		if err != nil {
			return err
		}

		t := newTable("LOCATION", "TOPIC", "STATE", "UNTIL", "CHECKS", "ID", "KEYS")
		for _, m := range page.Items {
			until := timeUnlessZero(cmp.Or(m.DropAt, m.NextCheck, m.DeliverAt))
			t.add(m.Location, m.Topic, m.State, until, unlessZero(m.Checks), m.ID, strings.Join(m.Keys, " "))
		}
		return s.printMessagePage(page, t)
	})
}

// decideMessagesCommand returns the command for a decision. done is what it prints for each message.
func (s *session) decideMessagesCommand(d messages.Decision, done, short string) *cobra.Command {
	command := &cobra.Command{Use: string(d) + " TOPIC {ID | LOCATION}...", Short: short, Args: cobra.MinimumNArgs(2)}
	s.addYesFlag(command)

	return s.administrative(command, func(ctx context.Context, args []string) (err error) {
		topic, given := args[0], args[1:]
		locations := make([]string, len(given))
		for i := range given {
			if locations[i], err = s.locateMessage(ctx, topic, given[i]); err != nil {
				return err
			}
		}
		if err := s.confirm(ctx, fmt.Sprintf("%s %d message(s) of topic %s", d, len(given), topic)); err != nil {
			return err
		}

		var outcomes []outcome
		for i, at := range locations {
			if err = s.worker.DecideMessage(ctx, topic, at, d); err != nil {
				break
			}
			outcomes = append(outcomes, outcome{given[i], done})
		}
		if len(outcomes) == 0 {
			return err
		}
		return cmp.Or(err, s.printOutcomes(outcomes...))
	})
}
