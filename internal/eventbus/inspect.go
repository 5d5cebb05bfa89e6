package eventbus

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/eventbus/cloudevent"
	"github.com/penstockio/penstock/internal/eventbus/pattern"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
)

// Limits of responses.
const (
	maxTraceSteps     = 2000
	maxShownDataBytes = 16 << 10 // of a dead letter
	maxTestBytes      = 8 << 20
)

// Test returns what the stored rules, or a given one, would send for an event.
func (s *Service) Test(ctx context.Context, name string, test api.BusTest) (api.BusTestResult, error) {
	result := api.BusTestResult{Matches: []api.BusMatch{}}
	b, _, err := s.find(ctx, name)
	if err != nil {
		return result, err
	}
	e, err := cloudevent.ParseJSON(test.Event)
	if err != nil {
		return result, refusal("event", err)
	}

	var matches []pattern.Result[*rule]
	if test.Rule == nil {
		matches = b.match(e.AppendJSON(nil), &pattern.Search[*rule]{})
	} else if matches, result.FailedFields, err = tryRule(*test.Rule, e); err != nil {
		return result, refusal("rule", err)
	}

	size := 0
	for _, m := range matches {
		match := api.BusMatch{Rule: m.Value.name, Events: map[string]json.RawMessage{}}
		for _, t := range m.Value.targets {
			rendered, err := t.render(name, e)
			if err = errors.Join(m.Err, err); err != nil {
				return result, refusal("rule "+m.Value.name+", target "+t.name, err)
			}

			match.Events[t.name] = rendered.AppendJSON(nil)
			if size += len(match.Events[t.name]); size > maxTestBytes {
				return result, invalidf("the targets would get more than %d MiB: try a smaller event, or one rule", maxTestBytes>>20)
			}
		}
		result.Matches = append(result.Matches, match)
	}
	return result, nil
}

func tryRule(given api.BusRule, e cloudevent.Event) (matches []pattern.Result[*rule], failedFields []string, _ error) {
	r, _, err := compileRule(ruleRecord{Rule: given})
	if err != nil {
		return nil, nil, err
	}
	single, err := pattern.NewSingle(given.Pattern)
	if err != nil {
		return nil, nil, err
	}

	if isMatch, err := single.Matches(e.AppendJSON(nil)); !isMatch {
		return nil, single.FailedFields(), err
	}
	return []pattern.Result[*rule]{{Value: r}}, nil, nil
}

// Trace returns the last steps of the events with an id, from a time on. It reads the whole trace since then.
func (s *Service) Trace(ctx context.Context, name, id string, from time.Time) ([]api.BusStep, error) {
	if _, _, err := s.find(ctx, name); err != nil {
		return nil, err
	}
	positions, err := s.locateRange(ctx, []string{traceTopicOf(name)}, from, time.Now().Add(maxAge))
	if err != nil {
		return nil, err
	}

	steps := []api.BusStep{}
	err = s.read(ctx, positions, func(r *kgo.Record) {
		var step api.BusStep
		if string(r.Key) == id && json.Unmarshal(r.Value, &step) == nil {
			steps = append(steps[max(len(steps)+1-maxTraceSteps, 0):], step)
		}
	})
	slices.SortStableFunc(steps, func(a, b api.BusStep) int { return a.Time.Compare(b.Time) })
	return steps, err
}

// DeadLetters returns the last dead letters, the newest first.
func (s *Service) DeadLetters(ctx context.Context, name string, limit int) ([]api.BusDeadLetter, error) {
	if _, _, err := s.find(ctx, name); err != nil {
		return nil, err
	}
	positions, err := s.locate(ctx, "", deadTopicOf(name))
	if err != nil {
		return nil, err
	}
	for i, p := range positions {
		positions[i].next = max(p.next, p.end-int64(limit))
	}

	letters := []api.BusDeadLetter{}
	err = s.read(ctx, positions, func(r *kgo.Record) { letters = append(letters, showDeadLetter(r)) })
	slices.Reverse(letters)
	return letters, err
}

func showDeadLetter(r *kgo.Record) api.BusDeadLetter {
	letter := api.BusDeadLetter{
		Offset:  r.Offset,
		Time:    r.Timestamp.UTC(),
		Rule:    headerOf(r, ruleHeader),
		Target:  headerOf(r, targetHeader),
		Message: headerOf(r, messageHeader),
	}

	if e, isEvent, err := cloudevent.ParseRecord(r); isEvent && err == nil {
		if len(e.Data) > maxShownDataBytes {
			e.Data = nil
		}
		letter.Event = e.AppendJSON(nil)
	}
	return letter
}

// read calls each with the records from some positions to their ends.
func (s *Service) read(ctx context.Context, positions []position, each func(*kgo.Record)) error {
	for _, p := range positions {
		if p.next >= p.end {
			continue
		}

		part := kafka.TopicPart{Topic: p.topic, Partition: p.partition, Start: p.next, End: p.end}
		err := s.cfg.Clients.ReadParts(ctx, p.topic, []kafka.TopicPart{part}, func(r *kgo.Record) error {
			each(r)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
