package eventbus

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/time/rate"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/eventbus/cloudevent"
	"github.com/penstockio/penstock/internal/eventbus/pattern"
	"github.com/penstockio/penstock/internal/eventbus/rawjson"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/schemas"
)

const (
	// A router waits for what it has sent when that reaches one of these, since one event can have many targets.
	maxUnsettled      = 5000
	maxUnsettledBytes = 16 << 20

	// missingTopicPause is how long events for a topic that does not exist become dead letters at once. Each attempt
	// holds up the other targets for a second or so.
	missingTopicPause = 30 * time.Second
)

var errExpired = errors.New("the event's expirytime has passed")

// router matches events against the rules, and hands them to targets. It is for one goroutine.
type router struct {
	*runner
	replaying *replayRecord // nil: it routes new events
	pace      *rate.Limiter // nil: no limit

	sessions map[string]*access.Session // by the owner of a rule
	reader   *convert.Reader
	search   pattern.Search[*rule]
	json     []byte

	writes         writes
	unsettled      []*handover
	unsettledBytes int
	failures       []failure
	missingSince   map[string]time.Time // by topic
}

// handover is an event on its way to a target's topic or queue.
type handover struct {
	event  cloudevent.Event
	target *target
	record *kgo.Record
	began  time.Time
	err    error
}

func (r *runner) newRouter(ctx context.Context, record *busRecord, replay *replayRecord) *router {
	owner := r.sessionOf(r.bus.name, record.Owner)
	return &router{
		runner:       r,
		replaying:    replay,
		sessions:     map[string]*access.Session{},
		reader:       r.host.NewReader(access.NewContext(ctx, owner)),
		missingSince: map[string]time.Time{},
	}
}

// routeAll returns nil when all records are durable wherever they belong (I1).
func (r *router) routeAll(ctx context.Context, fetches kgo.Fetches) error {
	if fetches.NumRecords() == 0 {
		return nil
	}
	if err := r.host.CatchUp(ctx); err != nil { // I3
		return err
	}
	if err := r.bus.problem(); err != nil {
		return err
	}

	for record := range fetches.RecordsAll() {
		if record.Attrs.IsControl() || !r.isInRange(record) {
			continue
		}
		if r.pace != nil {
			if err := r.pace.Wait(ctx); err != nil {
				return err
			}
		}
		if err := r.routeRecord(ctx, record); err != nil {
			return err
		}
	}
	return r.settle(ctx)
}

func (r *router) isPastEnd(record *kgo.Record) bool {
	return r.replaying != nil && record.Offset >= r.replaying.Ends[record.Topic][record.Partition]
}

func (r *router) isInRange(record *kgo.Record) bool {
	if r.replaying == nil {
		return true
	}
	from, to := r.replaying.Replay.From.Truncate(time.Millisecond), r.replaying.Replay.To
	return !r.isPastEnd(record) && !record.Timestamp.Before(from) && !record.Timestamp.After(to)
}

func (r *router) routeRecord(ctx context.Context, record *kgo.Record) error {
	e, isEvent, malformed := cloudevent.ParseRecord(record)
	if !isEvent {
		var err error
		if e, err = r.wrap(ctx, record); err != nil {
			return err
		}
	}

	f := failure{event: e, cause: checkVia(r.bus.name, e)}
	if malformed != nil {
		f.raw, f.cause = record, malformed
	}
	switch {
	case f.cause != nil && r.replaying != nil: // it is a dead letter already
		return nil
	case f.cause != nil:
		r.failures = append(r.failures, f)
		return nil
	case r.replaying == nil:
		return r.match(ctx, e)
	}

	e = e.With(replayAttribute, r.replaying.Replay.Name)
	if !r.replaying.Replay.OfDeadLetters {
		return r.match(ctx, e)
	}
	if t := r.bus.rule(headerOf(record, ruleHeader)).target(headerOf(record, targetHeader)); t != nil && r.uses(t.rule) {
		return r.handOver(ctx, e, t, nil)
	}
	return nil
}

// uses reports whether the router applies a rule.
func (r *router) uses(rule *rule) bool {
	return r.replaying == nil || slices.Contains(r.replaying.Replay.Rules, rule.name)
}

// wrap returns the event for a record that is none. Its data is JSON, whichever converter has written the record.
func (r *router) wrap(ctx context.Context, record *kgo.Record) (cloudevent.Event, error) {
	key, keyErr := r.decode(ctx, record, convert.Key, record.Key)
	value, valueErr := r.decode(ctx, record, convert.Value, record.Value)
	if rawjson.Check(key) == nil {
		key = rawjson.Text(rawjson.Trim(key))
	}
	return cloudevent.Wrap(record, key, value), errors.Join(keyErr, valueErr)
}

// decode returns a key or a value as JSON, or as it is if it has no such form. It returns an error only if that might
// be because the schema registry is away.
func (r *router) decode(ctx context.Context, record *kgo.Record, kind convert.Kind, data []byte) ([]byte, error) {
	if data == nil {
		return nil, nil
	}
	decoded := r.reader.JSON(ctx, record, kind, data)
	if !bytes.HasPrefix(decoded, []byte(`{"base64":"`)) || bytes.Contains(data, []byte("base64")) {
		return decoded, nil
	}

	if hasSchemaID := len(data) >= 5 && data[0] == 0; hasSchemaID {
		_, err := r.cfg.Schemas.ByID(ctx, int(binary.BigEndian.Uint32(data[1:])), "")
		if code := schemas.CodeOf(err); code == schemas.StoreTimedOut || code == schemas.RegistryNotReady {
			return nil, fmt.Errorf("decoding a record of topic %s: %w", record.Topic, err)
		}
	}
	return data, ctx.Err()
}

func (r *router) match(ctx context.Context, e cloudevent.Event) error {
	r.json = e.AppendJSON(r.json[:0])
	results := r.bus.match(r.json, &r.search)
	if len(results) == 0 && r.replaying == nil {
		r.trace(e, nil, api.BusStep{Step: stepUnmatched})
	}

	for _, result := range results {
		if !r.uses(result.Value) {
			continue
		}
		r.trace(e, nil, api.BusStep{Step: stepMatched, Rule: result.Value.name})
		for _, t := range result.Value.targets {
			if err := r.handOver(ctx, e, t, result.Err); err != nil {
				return err
			}
		}
	}
	return nil
}

// handOver begins to write an event for a target. With a cause, or if that fails, the event becomes a dead letter.
func (r *router) handOver(ctx context.Context, e cloudevent.Event, t *target, cause error) error {
	var record *kgo.Record
	if cause == nil {
		record, cause = r.recordFor(e, t)
	}

	if cause != nil {
		r.failures = append(r.failures, failure{event: e, target: t, cause: cause})
	} else {
		h := &handover{event: e, target: t, record: record, began: time.Now()}
		r.unsettled, r.unsettledBytes = append(r.unsettled, h), r.unsettledBytes+len(record.Value)
		r.writes.start(r.producing, r.clientFor(t), record, &h.err)
	}

	if len(r.unsettled)+len(r.failures) >= maxUnsettled || r.unsettledBytes >= maxUnsettledBytes {
		return r.settle(ctx)
	}
	return nil
}

func (r *router) clientFor(t *target) *kgo.Client {
	if t.Topic != "" {
		return r.foreign
	}
	return r.own
}

// recordFor returns the record for a target. A webhook's queue gets the original, since its dead letters have that.
func (r *router) recordFor(e cloudevent.Event, t *target) (_ *kgo.Record, err error) {
	topic := t.queue + t.Topic
	if t.Bus != "" {
		topic = topicOf(t.Bus)
		if _, record := r.lookUp(t.Bus); record == nil {
			return nil, NotFound(t.Bus)
		}
	}

	if err := r.checkOwner(t); err != nil {
		return nil, err
	}
	if since, isMissing := r.missingSince[topic]; isMissing && time.Since(since) < missingTopicPause {
		return nil, fmt.Errorf("topic %s does not exist: store the rule again to create it", topic)
	}
	if e.IsExpired(time.Now()) {
		return nil, errExpired
	}

	if t.Webhook == nil {
		e, err = t.render(r.bus.name, e)
	}
	return e.Record(topic), err
}

// checkOwner returns an error if the owner of a rule has lost a right that a target needs (I6).
func (r *router) checkOwner(t *target) error {
	session := r.sessions[t.rule.owner]
	if session == nil {
		session = r.sessionOf(r.bus.name, t.rule.owner)
		r.sessions[t.rule.owner] = session
	}

	var lack string
	switch {
	case t.rule.owner != "" && !session.IsAllowed(access.Read, access.Bus, r.bus.name):
		lack = "read on bus " + r.bus.name
	case t.Topic != "" && !session.IsAllowed(access.Write, access.Topic, t.Topic):
		lack = "write on topic " + t.Topic
	case t.Bus != "" && !session.IsAllowed(access.Write, access.Bus, t.Bus):
		lack = "write on bus " + t.Bus
	default:
		return nil
	}
	return fmt.Errorf("the owner of the rule lacks the right %s", lack)
}

// settle waits for all that was handed over, and writes the dead letters.
func (r *router) settle(ctx context.Context) error {
	if err := r.writes.await(ctx); err != nil {
		return err
	}

	for _, h := range r.unsettled {
		if isRefusalOfBatch(h.err) { // perhaps because of another record
			r.writes.start(r.producing, r.clientFor(h.target), h.record, &h.err)
			if err := r.writes.await(ctx); err != nil {
				return err
			}
		}

		switch {
		case h.err == nil && h.target.queue != "":
			r.trace(h.event, h.target, api.BusStep{Step: stepQueued, Time: h.began})
		case h.err == nil:
			r.trace(h.event, h.target, api.BusStep{Step: stepDelivered})
		default:
			r.noteFailure(h)
		}
	}
	err := r.bury(ctx, r.failures...)

	clear(r.unsettled)
	r.unsettled, r.unsettledBytes, r.failures = r.unsettled[:0], 0, nil
	return err
}

// isRefusalOfBatch reports whether a broker has refused a record batch for its size or for one of its records. The client
// then also fails the later records for that partition.
func isRefusalOfBatch(err error) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) || errors.Is(err, kerr.InvalidRecord)
}

func (r *router) noteFailure(h *handover) {
	topic := h.record.Topic
	cause := fmt.Errorf("writing to topic %s: %w", topic, h.err)
	r.failures = append(r.failures, failure{event: h.event, target: h.target, attempts: 1, cause: cause})

	if isTopicMissing(h.err) && r.missingSince[topic].Before(h.began) {
		r.missingSince[topic] = time.Now()
		r.clientFor(h.target).PurgeTopicsFromProducing(topic) // or it would not accept a new topic of this name
	}
}
