package topics

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/rest/api"
)

func (s *session) busCommand() *cobra.Command {
	simple := func(use, short string, args int, run client.Action) *cobra.Command {
		return s.Administrative(&cobra.Command{Use: use, Short: short, Args: cobra.ExactArgs(args)}, run)
	}

	return client.ParentCommand("bus", "Route CloudEvents through rules to webhooks, topics and sinks",
		s.applyBusCommand(),
		simple("list", "List the event buses", 0, s.listBuses),
		simple("get BUS", "Print a bus and its rules as a file for apply", 1, s.getBus),
		simple("rules BUS", "List the rules of a bus", 1, s.listBusRules),
		simple("status BUS RULE", "Show the backlog and the retries of a rule's targets", 2, s.showBusRule),
		s.deleteBusCommand(),
		s.publishCommand(),
		s.testBusCommand(),
		s.traceEventCommand(),
		s.busDeadLettersCommand(),
		s.replayBusCommand(),
		simple("replays BUS", "List the replays of a bus", 1, s.listBusReplays),
		simple("cancel BUS REPLAY", "Cancel a replay, or forget one that has ended", 2, s.cancelBusReplay),
		simple("types BUS", "List the types of events that have a schema", 1, s.listEventTypes),
		simple("register BUS TYPE FILE", "Register a JSON Schema for the data of a type of events", 3, s.registerEventType),
	)
}

// busFile is a bus with its rules.
type busFile struct {
	api.Bus
	Rules []api.BusRule `json:"rules"`
}

// keepOmitted takes the settings that the file leaves out from the present ones. Masks stand for the stored secrets.
func (f *busFile) keepOmitted(present api.Bus) {
	f.Schemas, f.Trace = cmp.Or(f.Schemas, present.Schemas), cmp.Or(f.Trace, present.Trace)
	if f.Sources == nil {
		f.Sources = present.Sources
	}
	if f.Webhooks == nil {
		f.Webhooks = present.Webhooks
	}
}

func (s *session) applyBusCommand() *cobra.Command {
	command := &cobra.Command{Use: "apply -f FILE", Short: "Create or change a bus and its rules", Args: cobra.NoArgs}
	path := command.Flags().StringP("file", "f", "", "`file` in YAML or JSON, or - for standard input")
	prunes := command.Flags().Bool("prune", false,
		"remove the settings and rules that the file does not have, and what waits for their targets")
	_ = command.MarkFlagRequired("file") // it exists
	s.AddYesFlag(command)

	return s.Administrative(command, func(ctx context.Context, _ []string) error {
		var file busFile
		if err := s.decodeFile(ctx, *path, &file); err != nil {
			return err
		}
		if file.Name == "" {
			return exit.UsageErrorf("%s needs the name of the bus", *path)
		}

		// The settings come last, so that the rules are there for the first record of a new source.
		result := "updated"
		present, err := s.Worker.Bus(ctx, file.Name)
		if !*prunes {
			file.keepOmitted(present.Bus)
		}
		if e, ok := errors.AsType[*api.Error](err); ok && e.ErrorCode == http.StatusNotFound {
			result, err = "created", s.Worker.PutBus(ctx, api.Bus{Name: file.Name, Partitions: file.Partitions})
		}
		if err == nil {
			err = s.confirmDroppedTargets(ctx, file)
		}
		if err == nil && len(file.Rules) > 0 {
			err = s.Worker.PutBusRules(ctx, file.Name, file.Rules...)
		}
		if err == nil && *prunes {
			err = s.pruneRules(ctx, file)
		}
		if err == nil {
			err = s.Worker.PutBus(ctx, file.Bus)
		}
		if err != nil {
			return err
		}
		return s.PrintOutcomes(client.Outcome{Name: file.Name, Result: result})
	})
}

// confirmDroppedTargets asks before a rule loses a target for which events wait, as it does when that is renamed.
func (s *session) confirmDroppedTargets(ctx context.Context, file busFile) error {
	targetsOf := map[string]map[string]api.BusTarget{}
	for _, rule := range file.Rules {
		targetsOf[rule.Name] = rule.Targets
	}
	rules, err := s.allBusRules(ctx, file.Name)
	if err != nil {
		return err
	}

	for _, rule := range rules {
		for name, old := range rule.Targets {
			targets, isChanged := targetsOf[rule.Name]
			if t := targets[name]; !isChanged || (t.Webhook != nil) == (old.Webhook != nil) && (t.Sink != nil) == (old.Sink != nil) {
				continue
			}

			status, err := s.Worker.BusRule(ctx, file.Name, rule.Name)
			if waiting := status.States[name].Backlog + int64(status.States[name].Retrying); waiting > 0 {
				err = s.Confirm(ctx, fmt.Sprintf("drop the %d events that wait for target %s of rule %s", waiting, name, rule.Name))
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *session) pruneRules(ctx context.Context, file busFile) error {
	stays := map[string]bool{}
	for _, rule := range file.Rules {
		stays[rule.Name] = true
	}

	rules, err := s.allBusRules(ctx, file.Name)
	for _, rule := range rules {
		if err == nil && !stays[rule.Name] {
			err = s.Worker.DeleteBusRule(ctx, file.Name, rule.Name)
		}
	}
	return err
}

func (s *session) allBusRules(ctx context.Context, bus string) (rules []api.BusRule, _ error) {
	for after := ""; ; {
		page, err := s.Worker.BusRules(ctx, bus, after)
		if rules, after = append(rules, page.Rules...), page.Next; err != nil || after == "" {
			return rules, err
		}
	}
}

func (s *session) listBuses(ctx context.Context, _ []string) error {
	buses, err := s.Worker.Buses(ctx)
	if err != nil {
		return err
	}

	t := client.NewTable("NAME", "RULES", "LAG", "DEAD LETTERS", "SOURCES", "PROBLEM")
	for _, b := range buses {
		t.Add(b.Name, fmt.Sprint(b.Rules), fmt.Sprint(b.Lag), fmt.Sprint(b.DeadLetters), strings.Join(b.Sources, ", "), b.Problem)
	}
	return s.Print(buses, t)
}

func (s *session) getBus(ctx context.Context, args []string) error {
	status, err := s.Worker.Bus(ctx, args[0])
	if err != nil {
		return err
	}
	rules, err := s.allBusRules(ctx, args[0])
	if err != nil {
		return err
	}

	if s.Format == client.TableFormat {
		s.Format = client.YAMLFormat
	}
	return s.Print(busFile{status.Bus, rules}, &client.Table{Rows: [][]string{{status.Name}}})
}

func (s *session) listBusRules(ctx context.Context, args []string) error {
	rules, err := s.allBusRules(ctx, args[0])
	if err != nil {
		return err
	}

	t := client.NewTable("NAME", "ENABLED", "TARGETS", "PATTERN")
	for _, r := range rules {
		t.Add(r.Name, fmt.Sprint(!r.IsDisabled), strings.Join(slices.Sorted(maps.Keys(r.Targets)), ", "), client.Summary(string(r.Pattern)))
	}
	return s.Print(append([]api.BusRule{}, rules...), t)
}

func (s *session) showBusRule(ctx context.Context, args []string) error {
	status, err := s.Worker.BusRule(ctx, args[0], args[1])
	if err != nil {
		return err
	}

	t := client.NewTable("TARGET", "TO", "BACKLOG", "RETRYING", "PROBLEM")
	for _, name := range slices.Sorted(maps.Keys(status.Targets)) {
		target, state := status.Targets[name], status.States[name]
		to := "connector " + state.Connector
		switch {
		case target.Webhook != nil:
			to = target.Webhook.URL
		case target.Topic != "":
			to = "topic " + target.Topic
		case target.Bus != "":
			to = "bus " + target.Bus
		}
		t.Add(name, to, fmt.Sprint(state.Backlog), fmt.Sprint(state.Retrying), state.Problem)
	}
	return s.Print(status, t)
}

func (s *session) deleteBusCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "delete BUS [RULE]",
		Short: "Delete a rule, or a bus with its rules and its events",
		Args:  cobra.RangeArgs(1, 2),
	}
	s.AddYesFlag(command)

	return s.Administrative(command, func(ctx context.Context, args []string) error {
		deed, remove := "delete bus "+args[0]+" with its events", func() error { return s.Worker.DeleteBus(ctx, args[0]) }
		if len(args) == 2 {
			deed = "delete rule " + args[1] + " and what waits for its targets"
			remove = func() error { return s.Worker.DeleteBusRule(ctx, args[0], args[1]) }
		}

		if err := s.Confirm(ctx, deed); err != nil {
			return err
		}
		if err := remove(); err != nil {
			return err
		}
		return s.PrintOutcomes(client.Outcome{Name: args[len(args)-1], Result: "deleted"})
	})
}

func (s *session) listEventTypes(ctx context.Context, args []string) error {
	types, err := s.Worker.EventTypes(ctx, args[0])
	if err != nil {
		return err
	}

	t := client.NewTable("TYPE", "VERSION", "SUBJECT")
	for _, e := range types {
		t.Add(e.Type, fmt.Sprint(e.Version), e.Subject)
	}
	return s.Print(types, t)
}

func (s *session) registerEventType(ctx context.Context, args []string) error {
	var schema json.RawMessage
	if err := s.decodeFile(ctx, args[2], &schema); err != nil {
		return err
	}
	if _, err := s.Worker.Bus(ctx, args[0]); err != nil {
		return err
	}
	if err := s.Worker.RegisterEventType(ctx, args[0], args[1], string(schema)); err != nil {
		return err
	}
	return s.PrintOutcomes(client.Outcome{Name: args[1], Result: "registered"})
}
