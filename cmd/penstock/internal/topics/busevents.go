package topics

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v4"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/format/textfile/yamlfile"
	"github.com/penstockio/penstock/rest/api"
)

// decodeFile decodes a file in YAML or JSON by the names that v has in JSON. It replaces ${ENV:X} in strings.
func (s *session) decodeFile(ctx context.Context, path string, v any) error {
	text, err := s.ReadFile(ctx, path)
	if err != nil {
		return err
	}

	if text, err = asJSON(text); err == nil {
		decoder := json.NewDecoder(bytes.NewReader(text))
		decoder.DisallowUnknownFields()
		err = decoder.Decode(v)
	}
	if err != nil {
		return exit.UsageErrorf("reading %s: %v", path, err)
	}
	return nil
}

func asJSON(text []byte) ([]byte, error) {
	if json.Valid(text) && !bytes.Contains(text, []byte("${ENV:")) {
		return text, nil
	}

	file, err := yamlfile.Parse(text)
	switch {
	case err != nil:
		return nil, err
	case len(file.Warnings) > 0:
		return nil, errors.New(file.Warnings[0])
	case len(file.Documents) != 1:
		return nil, errors.New("it must have exactly one document")
	}

	if err := expandStrings(file.Documents[0]); err != nil {
		return nil, err
	}
	var value any
	if err := file.Documents[0].Decode(&value); err != nil {
		return nil, err
	}
	return json.Marshal(value)
}

// expandStrings replaces variables, and keeps names and dates as the strings that they are in JSON.
func expandStrings(n *yaml.Node) (err error) {
	if n.Tag == "!!timestamp" {
		n.Tag = "!!str"
	}
	if n.Kind == yaml.ScalarNode {
		n.Value, _, err = client.ExpandEnvironment(n.Value)
	}

	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 && child.Tag != "!!merge" {
			child.Tag = "!!str"
		}
		err = errors.Join(err, expandStrings(child))
	}
	return err
}

func (s *session) publishCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "publish BUS FILE",
		Short: "Publish the CloudEvents in a file, or in standard input with -, as JSON objects one after the other",
		Args:  cobra.ExactArgs(2),
	}

	return s.Administrative(command, func(ctx context.Context, args []string) error {
		text, err := s.ReadFile(ctx, args[1])
		if err != nil {
			return err
		}
		var events []json.RawMessage
		for decoder := json.NewDecoder(bytes.NewReader(text)); ; {
			var event json.RawMessage
			if err := decoder.Decode(&event); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				return exit.UsageErrorf("reading event %d of %s: %v", len(events)+1, args[1], err)
			}
			events = append(events, event)
		}

		result, err := s.Worker.Publish(ctx, args[0], events...)
		if err != nil {
			return err
		}
		for _, f := range result.Failures {
			s.Notef("event %d is refused: %s", f.Index+1, f.Message)
		}
		if refused := len(result.Failures); refused > 0 {
			return exit.Errorf(exit.Refused, "%d of %d events were refused; the others are stored", refused, len(events))
		}
		return s.PrintOutcomes(client.Outcome{Name: args[0], Result: fmt.Sprint(len(events), " published")})
	})
}

func (s *session) testBusCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "test BUS EVENT-FILE",
		Short: "Show which rules a sample event matches, and what their targets would get",
		Args:  cobra.ExactArgs(2),
	}
	rulePath := command.Flags().String("rule", "", "try the rule in this `file` instead of the stored ones")

	return s.Administrative(command, func(ctx context.Context, args []string) error {
		var test api.BusTest
		err := s.decodeFile(ctx, args[1], &test.Event)
		if err == nil && *rulePath != "" {
			err = s.decodeFile(ctx, *rulePath, &test.Rule)
		}
		if err != nil {
			return err
		}
		result, err := s.Worker.TestBus(ctx, args[0], test)
		if err != nil {
			return err
		}

		t := client.NewTable("RULE", "TARGET", "EVENT")
		for _, m := range result.Matches {
			for _, target := range slices.Sorted(maps.Keys(m.Events)) {
				t.Add(m.Rule, target, string(m.Events[target]))
			}
			if len(m.Events) == 0 {
				t.Add(m.Rule, "", "")
			}
		}
		if len(result.Matches) == 0 {
			s.Notef("No rule matches.")
		}
		if len(result.FailedFields) > 0 {
			s.Notef("These fields do not fit: %s", strings.Join(result.FailedFields, ", "))
		}
		return s.Print(result, t)
	})
}

func (s *session) traceEventCommand() *cobra.Command {
	command := &cobra.Command{Use: "trace BUS ID", Short: "Follow an event through rules and targets", Args: cobra.ExactArgs(2)}
	fromText := command.Flags().String("from", "", "look from this time on, instead of a day ago: "+client.TimeForms)

	return s.Administrative(command, func(ctx context.Context, args []string) error {
		from, err := parseTimeFlag("from", *fromText)
		if err != nil {
			return err
		}
		steps, err := s.Worker.BusTrace(ctx, args[0], args[1], from)
		if err != nil {
			return err
		}

		t := client.NewTable("TIME", "STEP", "RULE", "TARGET", "ATTEMPT", "REPLAY", "MESSAGE")
		for _, e := range steps {
			t.Add(e.Time.Format(client.PreciseTime), e.Step, e.Rule, e.Target, unlessZero(int(e.Attempt)), e.Replay, e.Message)
		}
		return s.Print(steps, t)
	})
}

func (s *session) busDeadLettersCommand() *cobra.Command {
	command := &cobra.Command{Use: "dlq BUS", Short: "List the last dead letters of a bus", Args: cobra.ExactArgs(1)}
	limit := command.Flags().Int("limit", 50, "how many to list")

	return s.Administrative(command, func(ctx context.Context, args []string) error {
		letters, err := s.Worker.BusDeadLetters(ctx, args[0], *limit)
		if err != nil {
			return err
		}

		t := client.NewTable("OFFSET", "TIME", "ID", "RULE", "TARGET", "MESSAGE")
		for _, l := range letters {
			var event struct{ ID string }
			_ = json.Unmarshal(l.Event, &event) // a malformed event is left out
			t.Add(fmt.Sprint(l.Offset), l.Time.Format(client.PreciseTime), event.ID, l.Rule, l.Target, l.Message)
		}
		return s.Print(letters, t)
	})
}

func (s *session) replayBusCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "replay BUS --from TIME --rule RULE",
		Short: "Send the events or the dead letters of a time range through some rules again",
		Args:  cobra.ExactArgs(1),
	}
	var replay api.BusReplay
	flags := command.Flags()
	from := flags.String("from", "", "the start of the range: "+client.TimeForms)
	to := flags.String("to", "", "its end, instead of now")
	flags.StringSliceVar(&replay.Rules, "rule", nil, "the rules whose targets get the events again")
	flags.BoolVar(&replay.OfDeadLetters, "dead-letters", false, "replay dead letters, each to the target at which it failed")
	flags.IntVar(&replay.Rate, "rate", 0, "events a second at most")
	flags.StringVar(&replay.Name, "name", "", "the name of the replay, instead of the present time")

	return s.Administrative(command, func(ctx context.Context, args []string) (err error) {
		if replay.From, err = parseTimeFlag("from", *from); err != nil {
			return err
		}
		if replay.To, err = parseTimeFlag("to", *to); err != nil {
			return err
		}
		if replay.Name == "" {
			replay.Name = time.Now().UTC().Format("20060102-150405-") + strings.ToLower(rand.Text()[:4])
		}

		if err := s.Worker.StartBusReplay(ctx, args[0], replay); err != nil {
			return err
		}
		return s.PrintOutcomes(client.Outcome{Name: replay.Name, Result: "started"})
	})
}

func (s *session) listBusReplays(ctx context.Context, args []string) error {
	replays, err := s.Worker.BusReplays(ctx, args[0])
	if err != nil {
		return err
	}

	t := client.NewTable("NAME", "FROM", "TO", "RULES", "REMAINING")
	for _, r := range replays {
		t.Add(r.Name, r.From.Format(client.PreciseTime), r.To.Format(client.PreciseTime), strings.Join(r.Rules, ", "), fmt.Sprint(r.Remaining))
	}
	return s.Print(replays, t)
}

func (s *session) cancelBusReplay(ctx context.Context, args []string) error {
	if err := s.Worker.DeleteBusReplay(ctx, args[0], args[1]); err != nil {
		return err
	}
	return s.PrintOutcomes(client.Outcome{Name: args[1], Result: "deleted"})
}
