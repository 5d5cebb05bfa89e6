package eventwriter

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/namestyle"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

func hidingOf(rule streamspec.Rule) *streamspec.Hiding {
	rule.Match = "t"
	return &streamspec.Hiding{ID: "new", Rules: []streamspec.Rule{rule}}
}

func newQueueFixture(t *testing.T) *fixture {
	f := newFixture(t)
	f.cfg.Spec.Follower, f.cfg.QueueBytes = "follower", 1<<20
	return f
}

// redefine gives the table a copy of its definition with some changes.
func (f *fixture) redefine(change func(*tablestream.Definition)) {
	old := f.definition
	f.definition = &tablestream.Definition{Name: old.Name, Key: old.Key, Columns: append([]tablestream.Column{}, old.Columns...)}
	change(f.definition)
	f.must(f.definition.Seal())
}

// deliver waits for some records in the queue, and returns what a follower with some rules would get of each.
func (f *fixture) deliver(count int, hiding *streamspec.Hiding) (events []string) {
	mask := NewMask(hiding, f.cfg.Clients, f.cfg.MayRead)
	f.await("the events are queued", func() bool {
		events = nil
		f.must(f.task.readTopic(f.Context(), f.cfg.Spec.TopicOf(f.definition.Name), func(r *kgo.Record) error {
			gap, err := mask.Screen(f.Context(), r)
			if gap != "" {
				events = append(events, "gap: "+gap)
				return err
			}

			event := string(r.Key) + string(r.Value)
			for _, h := range r.Headers {
				event += " " + h.Key
			}
			events = append(events, event)
			return err
		}))
		return len(events) == count
	})
	return events
}

func TestQueuedEventsLoseNewlyHiddenValues(t *testing.T) {
	for name, c := range map[string]struct {
		hasSchemas, sendsRows bool
		names                 namestyle.Style
		want                  string
	}{
		"webhook":    {want: `"before":{"id":1,"MyNote":null},"after":{"id":1,"MyNote":null}`},
		"connector":  {hasSchemas: true, want: `"before":{"id":1,"MyNote":null},"after":{"id":1,"MyNote":null}`},
		"rows":       {hasSchemas: true, sendsRows: true, want: `"payload":{"id":1,"MyNote":null}}`},
		"snake_case": {names: namestyle.SnakeCase, want: `"after":{"id":1,"my_note":null}`},
	} {
		t.Run(name, func(t *testing.T) {
			f := newQueueFixture(t)
			f.hasSchemas, f.cfg.Spec.SendsRows, f.cfg.Spec.Names, f.cfg.Spec.HasOldValues = c.hasSchemas, c.sendsRows, c.names, true
			f.redefine(func(d *tablestream.Definition) { d.Columns[1].Name, d.Columns[1].RenamedFrom = "MyNote", "note" })
			change := &streamformat.Change{Op: streamformat.Update, Position: streamformat.Position{1}, Row: rowOf(1, `"secret"`)}
			detail := &streamformat.Detail{Position: change.Position, Op: change.Op, Before: rowOf(1, "old secret")}
			header := streamformat.Header{Kind: streamformat.Changes, Details: streamformat.Details{}.Append(detail)}
			f.send(header, streamformat.AppendChange(nil, change))
			f.start()

			unmasked := f.deliver(1, nil)[0]
			masked := f.deliver(1, hidingOf(streamspec.Rule{Mask: map[string]string{"note": "hash"}}))[0]

			if !strings.Contains(unmasked, "secret") || strings.Contains(masked, "secret") || !strings.Contains(masked, c.want) {
				t.Errorf("the event is %s, and under the mask %s", unmasked, masked)
			}
			if strings.Contains(unmasked+masked, layoutHeader) {
				t.Errorf("consumers get the header %s", layoutHeader)
			}
		})
	}
}

func TestOnlyEventsFromBeforeAMaskAreChanged(t *testing.T) {
	f := newQueueFixture(t)
	f.mark(streamformat.StepBegin, 1)
	f.start()
	f.must(f.write(f.openRange(1, 0), 1, "secret"))
	f.mark(streamformat.StepEnd, 1)
	f.deliver(1, nil)
	f.stop()
	f.cfg.Hiding, f.hidingID = hidingOf(streamspec.Rule{Mask: map[string]string{"note": "hash"}}), "new"
	f.update(2, "a1b2")
	f.start()

	events := f.deliver(2, f.cfg.Hiding)

	if !strings.Contains(events[0], `"note":null`) || !strings.Contains(events[1], `"note":"a1b2"`) {
		t.Errorf("the events are %q", events)
	}
}

func TestQueuedEventsWithAHiddenKeyAreAGap(t *testing.T) {
	f := newQueueFixture(t)
	c := &streamformat.Change{Op: streamformat.Delete, Position: streamformat.Position{1}, Row: connectapi.AppendInt(nil, 1)}
	f.send(streamformat.Header{Kind: streamformat.Changes}, streamformat.AppendChange(nil, c))
	f.start()

	for _, event := range f.deliver(2, hidingOf(streamspec.Rule{Mask: map[string]string{"id": "hash"}})) {
		if !strings.HasPrefix(event, "gap: the events of table shop.t lack changes") {
			t.Errorf("the follower gets %s", event)
		}
	}
}

func TestAQueuedEventWithoutALayoutIsNotDeliveredAfterANewMask(t *testing.T) {
	f := newQueueFixture(t)
	r := &kgo.Record{Topic: f.cfg.Spec.TopicOf(f.definition.Name), Value: []byte(`{"after":{"note":"secret"}}`)}

	_, err := NewMask(nil, f.cfg.Clients, f.cfg.MayRead).Screen(t.Context(), r)
	_, refusal := NewMask(hidingOf(streamspec.Rule{Exclude: []string{"note"}}), f.cfg.Clients, f.cfg.MayRead).Screen(t.Context(), r)

	if err != nil || !strings.Contains(fmt.Sprint(refusal), "resync p TABLE --target bus --skip-waiting") {
		t.Errorf("without a mask the error is %v, and with one %v", err, refusal)
	}
}

func TestAKeyThatIsHiddenLaterGetsNoDeletes(t *testing.T) {
	f := newFixture(t)
	f.redefine(func(d *tablestream.Definition) { d.Key = []int{1} })
	f.start()
	f.update(1, "secret")
	f.expect("usecretsecret")
	f.stop()

	f.cfg.Hiding, f.hidingID = hidingOf(streamspec.Rule{Mask: map[string]string{"note": "hash"}}), "new"
	f.redefine(func(d *tablestream.Definition) { d.Epoch, d.SecretID = "next", "s" })
	f.start()
	f.mark(streamformat.StepBegin, 1)
	f.must(f.write(f.openRange(1, 0), 1, "a1b2"))
	f.mark(streamformat.StepEnd, 1)

	f.expect("usecretsecret ra1b2a1b2")
	if conditions := fmt.Sprint(f.task.Report().Status.Conditions); !strings.Contains(conditions, "lack the deletes") {
		t.Errorf("the conditions are %s", conditions)
	}
}
