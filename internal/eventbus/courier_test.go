package eventbus

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/eventbus/cloudevent"
	"github.com/penstockio/penstock/rest/api"
)

var (
	start    = time.UnixMilli(1_700_000_000_000)
	defaults = withDefaults(api.WebhookTarget{})
)

// failFor lets a courier work on a clock of its own, while every call fails. It returns the calls and the dead letters.
func failFor(c *courier, events int64, span time.Duration) (calls, dead int) {
	for now := start; now.Before(start.Add(span)); {
		if c.head == nil && c.read < events {
			c.head, c.read = &delivery{offset: c.read, queuedAt: start}, c.read+1
		}
		d, pause := c.next(defaults, now)
		if now = now.Add(pause); d == nil {
			continue
		}

		o := outcome{delivery: d, problem: errors.New("down"), isUnavailable: !d.isTooOld(defaults, now)}
		if o.isUnavailable {
			calls, d.attempts = calls+1, d.attempts+1
			d.plan(defaults, now, 0)
		}
		if o.isRetried = o.isUnavailable && d.attempts < defaults.Attempts; !o.isRetried {
			dead++
		}
		c.finish(o, now)
	}
	return calls, dead
}

func TestOneEventIsRetriedForAboutADay(t *testing.T) {
	if calls, dead := failFor(&courier{inFlight: map[int64]bool{}}, 1, 18*time.Hour); calls < 100 || dead > 0 {
		t.Errorf("after 18 hours there are %d calls and %d dead letters", calls, dead)
	}
	if calls, dead := failFor(&courier{inFlight: map[int64]bool{}}, 1, 25*time.Hour); calls > 176 || dead != 1 {
		t.Errorf("after 25 hours there are %d calls and %d dead letters", calls, dead)
	}
}

func TestDeadWebhookIsOnlyProbedAndLosesNoEvent(t *testing.T) {
	const events, probes = 100_000, 24 * 3600 / 5
	early, late := &courier{inFlight: map[int64]bool{}}, &courier{inFlight: map[int64]bool{}}

	failFor(early, events, 23*time.Hour)
	calls, dead := failFor(late, events, 25*time.Hour)

	if early.retries.Len() > maxLedgerEntries || calls > probes+failuresUntilProbing || dead != events {
		t.Errorf("got %d entries, %d calls and %d dead letters", early.retries.Len(), calls, dead)
	}
}

func TestOffsetWaitsOnlyForEventsThatAreNotInTheLedger(t *testing.T) {
	c := &courier{read: 9, head: &delivery{offset: 8}, inFlight: map[int64]bool{2: true, 5: false}}

	var p position
	if c.report(&p); p.next != 5 || p.note.Retrying != 1 {
		t.Errorf("got %+v", p)
	}
}

func TestRetryAfterPausesTheWebhook(t *testing.T) {
	c := &courier{head: &delivery{offset: 1, queuedAt: start}, inFlight: map[int64]bool{}}
	c.finish(outcome{delivery: &delivery{}, problem: errors.New("429"), isUnavailable: true, retryAfter: time.Minute}, start)

	early, _ := c.next(defaults, start.Add(59*time.Second))
	late, _ := c.next(defaults, start.Add(time.Minute))
	if early != nil || late == nil {
		t.Errorf("got %v before the time, and %v at it", early, late)
	}
}

func TestEntryOfAnEventWithoutDataIsNoTombstone(t *testing.T) {
	d := &delivery{event: cloudevent.New("1", "/s", "t"), offset: 7, queuedAt: start, attempts: 3, due: start.Add(time.Hour)}

	_, read := parseEntry(d.entry("q"))
	offset, removed := parseEntry(d.removal("q"))

	if d.entry("q").Value == nil || read.event.Data != nil || read.attempts != 3 || !read.due.Equal(d.due) || offset != 7 || removed != nil {
		t.Errorf("the entry is read as %+v, and the tombstone as %d, %+v", read, offset, removed)
	}
}

func TestRecordsOfATopicThatWasCreatedAgainHaveOtherMessageIDs(t *testing.T) {
	idAt := func(at time.Time) string {
		return messageID("q", cloudevent.Wrap(&kgo.Record{Topic: "t", Offset: 7, Timestamp: at}, nil, nil))
	}

	first, repeated, recreated := idAt(start), idAt(start), idAt(start.Add(time.Second))

	if first != repeated || first == recreated {
		t.Errorf("the ids are %s, %s and %s", first, repeated, recreated)
	}
}
