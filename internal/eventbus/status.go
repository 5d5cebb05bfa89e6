package eventbus

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/rest/api"
)

const rulesPerPage = 200

// Buses returns the buses that the caller may see, sorted by name.
func (s *Service) Buses(ctx context.Context) ([]api.BusStatus, error) {
	if err := s.host.CatchUp(ctx); err != nil {
		return nil, err
	}
	s.mu.RLock()
	names := slices.Sorted(maps.Keys(s.buses))
	s.mu.RUnlock()

	statuses, caller := []api.BusStatus{}, limitedCaller(ctx)
	for _, name := range names {
		if b, record := s.lookUp(name); record != nil && (caller == nil || caller.IsAllowed(access.Describe, access.Bus, name)) {
			statuses = append(statuses, s.describeBus(ctx, b, record))
		}
	}
	return statuses, nil
}

// Bus returns a bus with its state, and with masks in place of its secrets.
func (s *Service) Bus(ctx context.Context, name string) (api.BusStatus, error) {
	b, record, err := s.find(ctx, name)
	if err != nil {
		return api.BusStatus{}, err
	}
	return s.describeBus(ctx, b, record), nil
}

func (s *Service) describeBus(ctx context.Context, b *bus, record *busRecord) api.BusStatus {
	b.mu.RLock()
	status := api.BusStatus{Bus: record.Bus, Rules: len(b.rules)}
	b.mu.RUnlock()

	positions, inputsErr := s.locate(ctx, record.group(), record.inputs()...)
	letters, lettersErr := s.locate(ctx, "", deadTopicOf(b.name))
	problem := cmp.Or(b.problem(), inputsErr, lettersErr)
	status.Lag, status.DeadLetters = lagOf(positions), lagOf(letters)

	status.Webhooks = maps.Clone(status.Webhooks)
	for name, w := range status.Webhooks {
		h := record.holder(name)
		status.Webhooks[name] = api.InboundWebhook{Scheme: w.Scheme, Secrets: masked(h.stored).Secrets}
		if _, err := record.secrets[name].get(s, h); err != nil {
			problem = cmp.Or(problem, refusal("webhook "+name, err))
		}
	}

	if i := slices.IndexFunc(positions, func(p position) bool { return p.topic == topicOf(b.name) }); i >= 0 {
		status.Problem = positions[i].note.Problem
	} else {
		status.Problem = "its topic is missing: store the bus again to create it"
	}
	for _, topic := range record.Bus.Sources {
		if status.Problem == "" && !slices.Contains(topicsOf(positions), topic) {
			status.Problem = "the source " + topic + " does not exist yet"
		}
	}
	if problem != nil {
		status.Problem = problem.Error()
	}
	return status
}

// Rules returns a page of the rules whose names follow after one.
func (s *Service) Rules(ctx context.Context, name, after string) (api.BusRules, error) {
	b, _, err := s.find(ctx, name)
	if err != nil {
		return api.BusRules{}, err
	}

	b.mu.RLock()
	rules := slices.Collect(maps.Values(b.rules))
	b.mu.RUnlock()
	rules = slices.DeleteFunc(rules, func(r *rule) bool { return r.name <= after })
	slices.SortFunc(rules, func(a, b *rule) int { return cmp.Compare(a.name, b.name) })

	page := api.BusRules{Rules: []api.BusRule{}}
	if len(rules) > rulesPerPage {
		rules, page.Next = rules[:rulesPerPage], rules[rulesPerPage-1].name
	}
	for _, r := range rules {
		page.Rules = append(page.Rules, s.showRule(ctx, name, r))
	}
	return page, nil
}

// showRule returns a rule as the caller may see it.
func (s *Service) showRule(ctx context.Context, bus string, r *rule) api.BusRule {
	shown := api.BusRule{Name: r.name, Pattern: json.RawMessage(cmp.Or(r.pattern, "{}")), IsDisabled: r.isDisabled}
	shown.Targets = map[string]api.BusTarget{}
	for _, t := range r.targets {
		target := t.BusTarget
		if t.Webhook != nil {
			target.Webhook = new(masked(*t.Webhook))
		}
		if config, _ := s.visibleSink(ctx, bus, t); config != nil {
			delete(config, "name")
			delete(config, "topics")
			target.Sink = config
		}
		shown.Targets[t.name] = target
	}
	return shown
}

// visibleSink is like Host.Sink for the connector of a target. It returns nothing unless the caller may see that.
func (s *Service) visibleSink(ctx context.Context, bus string, t *target) (config map[string]string, problem string) {
	name, caller := nameOfTarget(bus, t.rule.name, t.name), limitedCaller(ctx)
	if len(t.Sink) == 0 || caller != nil && !caller.IsAllowed(access.Describe, access.Connector, name) {
		return nil, ""
	}
	return s.host.Sink(name)
}

// Rule returns a rule with the state of its webhooks and sinks.
func (s *Service) Rule(ctx context.Context, bus, name string) (status api.BusRuleStatus, _ error) {
	b, _, err := s.find(ctx, bus)
	if err != nil {
		return status, err
	}
	r := b.rule(name)
	if r == nil {
		return status, ruleNotFound(name)
	}

	status.BusRule, status.States = s.showRule(ctx, bus, r), map[string]api.BusTargetState{}
	for _, t := range r.targets {
		if t.queue != "" {
			status.States[t.name] = s.describeTarget(ctx, bus, t)
		}
	}
	return status, nil
}

func (s *Service) describeTarget(ctx context.Context, bus string, t *target) api.BusTargetState {
	state, group := api.BusTargetState{Queue: t.queue}, t.queue
	if t.Webhook == nil {
		state.Connector = nameOfTarget(bus, t.rule.name, t.name)
		_, state.Problem = s.visibleSink(ctx, bus, t)
		group = "connect-" + state.Connector
		if letters, _ := s.locate(ctx, "", sinkDeadTopicOf(t.queue)); lagOf(letters) > 0 && state.Problem == "" {
			state.Problem = fmt.Sprintf("%d events are in the connector's dead letter queue: see `penstock dlq list`", lagOf(letters))
		}
	}

	switch positions, err := s.locate(ctx, group, t.queue); {
	case err != nil:
		state.Problem = err.Error()
	case len(positions) == 0:
		state.Problem = "its queue is missing: store the rule again to create it"
	default:
		state.Backlog, state.Retrying = lagOf(positions), positions[0].note.Retrying
		state.Problem = cmp.Or(state.Problem, positions[0].note.Problem)
	}
	return state
}
