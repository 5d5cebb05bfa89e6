package sink

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/internal/removal"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/transform"
)

const (
	maxRoutes = 1 << 14 // that a task remembers
	routeSize = 200     // bytes, without its names and schemas
)

// Screen removes from records what must not leave the task, whether for the plugin, the dead letter queue or the log. It must be
// safe for concurrent use.
type Screen interface {
	// Screen changes a record that was just read. If the record has to be left out, it returns a message about that loss. An error
	// fails the task, whatever its error policy.
	Screen(ctx context.Context, r *kgo.Record) (gap string, err error)
}

// recordConverter is what a task keeps between the records that it converts.
type recordConverter struct {
	// record is the one that is being converted. Transforms take a pointer to it, so each would be allocated if it were
	// not reused.
	record transform.Record

	topicIDs map[string][16]byte // by topic; they never change, since a task fails if its topic is created again

	routes       map[routeKey]*connectapi.Route
	schemas      map[*connectapi.Schema]bool // of the routes
	memory       *budget.Cache
	lastRouteKey routeKey // of the previous record, which mostly has the same route
	lastRoute    *connectapi.Route
}

// routeKey is what the records of a route have in common.
type routeKey struct {
	topic        string // after transforms
	readFrom     string // the topic that was read, if a transform changed it
	partition    int32
	restoreEpoch int32 // changes when the broker is restored from a backup, see kafka.RestoreEpoch
	key          *connectapi.Schema
	value        *connectapi.Schema
}

func newRecordConverter(account *budget.Account) *recordConverter {
	c := &recordConverter{
		topicIDs: map[string][16]byte{},
		routes:   map[routeKey]*connectapi.Route{},
		schemas:  map[*connectapi.Schema]bool{},
	}
	c.memory = account.NewCache(func() { c.routes, c.schemas = map[routeKey]*connectapi.Route{}, map[*connectapi.Schema]bool{} })
	return c
}

// convert adds a record to the batch. One that can't be converted goes to the dead letter queue and the error policy. While
// a schema registry can't be reached, convert waits, until ctx ends or the policy's time is over.
func (t *Task) convert(ctx context.Context, batch *host.SinkBatch, r *kgo.Record) error {
	if t.cfg.ErrorPolicy.SkipIfListed(r) {
		return nil
	}
	if err := ctx.Err(); err != nil { // each record may have a schema that takes long to read
		return err
	}

	if isKept, err := t.screen(ctx, r); err != nil || !isKept {
		return err
	}

	err := t.tryConvert(ctx, batch, r)
	if !convert.IsRegistryUnavailable(err) {
		return err
	}

	t.endTurn()
	t.cfg.Log.Warn("waiting for the schema registry", "error", err)
	defer t.waits.Begin("the schema registry: " + err.Error())()
	return convert.Retry(ctx, t.cfg.ErrorPolicy.Retry, err, func() error {
		defer t.endTurn()
		return t.tryConvert(ctx, batch, r)
	})
}

// screen passes a record through the task's [Screen], and reports whether it stays.
func (t *Task) screen(ctx context.Context, r *kgo.Record) (isKept bool, _ error) {
	if t.cfg.Screen == nil {
		return true, nil
	}

	gap, err := t.cfg.Screen.Screen(ctx, r)
	if gap != "" {
		t.noteMissedRecords(streamspec.CodeChangesMissing, r.Topic, connectapi.ActionResync, gap)
	}
	return gap == "" && err == nil, err
}

func (t *Task) tryConvert(ctx context.Context, batch *host.SinkBatch, r *kgo.Record) (err error) {
	defer policy.RecoverPanic(&err)

	if err := t.cfg.Account.TakeTurn(ctx); err != nil {
		return err
	}

	// The fields are set one by one, because a literal would be built elsewhere and copied. That was the most expensive
	// part of this function.
	record := &t.converter.record
	record.Topic, record.Partition = r.Topic, r.Partition
	record.Origin.Topic, record.Origin.Partition, record.Origin.Offset = r.Topic, r.Partition, r.Offset
	record.ClearHeaders()
	record.Millis = connectapi.NoTime
	if !r.Timestamp.IsZero() {
		record.Millis = r.Timestamp.UnixMilli()
	}

	if record.Key, err = t.cfg.KeyConverter.Decode(ctx, r, r.Key); err != nil {
		return t.handleUnconverted(policy.KeyConverter, r, err)
	}
	if record.Value, err = t.cfg.ValueConverter.Decode(ctx, r, r.Value); err != nil {
		return t.handleUnconverted(policy.ValueConverter, r, err)
	}
	if len(r.Headers) > 0 {
		err := t.decodeHeaders(ctx, record, r)
		if err != nil && ctx.Err() != nil {
			return ctx.Err() // the next task gets the record again
		}
		if err != nil {
			return t.handleUnconverted(policy.HeaderConverter, r, err)
		}
	}

	keep, err := t.gate.Apply(ctx, record)
	if err != nil && ctx.Err() != nil {
		return ctx.Err() // the next task gets the record again
	}
	if err != nil {
		if _, isUndecided := errors.AsType[*removal.StopError](err); isUndecided {
			return &policy.RecordError{Record: policy.IDOf(r), Err: connectapi.DataError(err)}
		}
		return t.handleUnconverted(policy.Transformation, r, err)
	}
	if !keep {
		return nil
	}

	route := t.converter.route(kafka.RestoreEpoch(r.LeaderEpoch))
	err = batch.Append(route, record.Millis, r.Offset, record.Key.Encoded(), record.Value.Encoded(), record.Headers...)
	if err != nil {
		return t.handleUnconverted(policy.TaskPut, r, err)
	}
	return nil
}

// decodeHeaders adds the headers of r to a record that has its key and value. It stops when they take too much
// memory, or when ctx ends: each header may have a schema that takes long to read.
func (t *Task) decodeHeaders(ctx context.Context, record *transform.Record, r *kgo.Record) error {
	totals := transform.NewTotals(record)
	for _, h := range r.Headers {
		if convert.OwnsHeader(t.cfg.ValueConverter, h.Key) || convert.OwnsHeader(t.cfg.KeyConverter, h.Key) {
			continue
		}

		value := convert.ForHeader(h.Key, t.cfg.HeaderConverter).Decode(ctx, r, h.Value)
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := totals.AddHeader(value); err != nil {
			return err
		}
		record.AddHeader(h.Key, value)
	}
	return nil
}

// route returns the route of the current record. Records with the same topics, partition, schemas and topic
// history share one. The history lets a plugin tell a recreated topic from the old one, see [kafka.TopicHistory].
func (c *recordConverter) route(restoreEpoch int32) *connectapi.Route {
	r := &c.record
	key := routeKey{
		topic:        r.Topic,
		partition:    r.Origin.Partition,
		restoreEpoch: restoreEpoch,
		key:          r.Key.Schema(),
		value:        r.Value.Schema(),
	}
	if r.Topic != r.Origin.Topic {
		key.readFrom = r.Origin.Topic
	}
	if key == c.lastRouteKey && c.lastRoute != nil {
		return c.lastRoute
	}

	route, ok := c.routes[key]
	if !ok {
		// The names may point into a fetch, whose memory must not be kept.
		key.topic, key.readFrom = strings.Clone(key.topic), strings.Clone(key.readFrom)
		route = &connectapi.Route{
			Topic:     key.topic,
			Partition: key.partition,
			Key:       key.key,
			Value:     key.value,
			ReadFrom:  key.readFrom,
			History:   kafka.TopicHistory(kafka.TopicID(c.topicIDs[r.Origin.Topic]), restoreEpoch),
		}
		c.remember(key, route)
	}

	c.lastRouteKey, c.lastRoute = key, route
	return route
}

// remember keeps a route. It forgets all others if they are too many, or their schemas too large.
func (c *recordConverter) remember(key routeKey, route *connectapi.Route) {
	if len(c.routes) >= maxRoutes {
		c.memory.Empty()
	}

	size := routeSize + len(key.topic) + len(key.readFrom)
	for _, s := range []*connectapi.Schema{key.key, key.value} {
		if !c.schemas[s] {
			size += s.MemorySize()
		}
	}
	c.memory.Grow(size)
	c.routes[key], c.schemas[key.key], c.schemas[key.value] = route, true, true
}

// noteTopicIDs keeps the ids of the topics that were fetched. It returns an error if a topic has another id than before.
// The client reports that for a topic that is listed by name. One that matches a pattern, it forgets and finds again.
func (c *recordConverter) noteTopicIDs(fetches kgo.Fetches) error {
	for i := range fetches {
		for j := range fetches[i].Topics {
			topic := &fetches[i].Topics[j]
			switch known, isKnown := c.topicIDs[topic.Topic]; {
			case topic.TopicID == [16]byte{}:
			case !isKnown:
				c.topicIDs[strings.Clone(topic.Topic)] = topic.TopicID
			case topic.TopicID != known:
				return recreatedError(topic.Topic, kerr.UnknownTopicID)
			}
		}
	}
	return nil
}
