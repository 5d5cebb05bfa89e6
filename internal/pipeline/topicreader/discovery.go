package topicreader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/topicspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/pipeline/topicreader/topictables"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/kafka"
)

const (
	refreshInterval = 2 * time.Second
	listTimeout     = 15 * time.Second

	// A new table gets its name and its first columns from so many messages, or bytes.
	sampleMessages = 1000
	sampleBytes    = 8 << 20
)

// listing is what the cluster says about a topic.
type listing struct {
	id     string
	policy string            // its cleanup.policy; "" if that can't be read
	parts  []kafka.TopicPart // by partition

	tombstoneRetention time.Duration // its delete.retention.ms
}

// leftOut is a selected topic that has no table.
type leftOut struct {
	listing // when it was last looked at
	name    tablestream.Name
	reason  string

	isFinal   bool // later messages would not change that
	isPaused  bool // it is shown as a paused table
	isWarning bool

	// sampled is set while unreadable messages wait for a readable one. It has the offset at which the search goes on in
	// each partition, since reading the whole topic at each refresh would hold up the other tables.
	sampled map[int32]int64
}

// refresh follows the topics and their partitions, and notes where they begin and end.
func (k *Task) refresh(ctx context.Context) error {
	defer k.serverWaits.Begin("the Kafka cluster of the topics to respond")()

	began := time.Now()
	listings, err := k.listWithRetries(ctx)
	if err != nil {
		return connectapi.NotConnectedError(
			fmt.Errorf("listing the topics: %w. Check the source's URL and its security settings", err))
	}
	k.refreshAt = time.Now().Add(max(refreshInterval, min(20*time.Since(began), time.Minute)))

	for topic, in := range k.inputs {
		in.follow(listings[topic])
	}
	maps.DeleteFunc(k.unused, func(topic string, u *leftOut) bool {
		return listings[topic] == nil || listings[topic].id != u.id
	})
	for _, topic := range slices.Sorted(maps.Keys(listings)) {
		if k.inputs[topic] == nil && !k.isOutput(topic) {
			if err := k.discover(ctx, topic, listings[topic]); err != nil {
				return err
			}
		}
	}

	for _, s := range k.streams {
		s.resumeUnlessLeaking()
		if s.isUndefined {
			s.define()
		}
	}
	if !k.own.HasBegun && len(k.streams) > 0 {
		k.own.HasBegun, k.store.isOwnStateDirty = true, true
	}
	k.warnOfTopics(listings)
	return nil
}

// listWithRetries outlasts the errors of a topic that is being created, or whose leader changes.
func (k *Task) listWithRetries(ctx context.Context) (map[string]*listing, error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()

	var first error
	for backoff := (wait.Backoff{First: 50 * time.Millisecond, Max: time.Second}); ; {
		listings, err := k.list(ctx)
		if err == nil {
			return listings, nil
		}
		if first = cmp.Or(first, err); !kafka.IsTransient(err) || !wait.Sleep(ctx, backoff.Next()) {
			return nil, first
		}
	}
}

// list returns the topics that the source selects and may read.
func (k *Task) list(ctx context.Context) (map[string]*listing, error) {
	details, err := k.admin.ListTopics(ctx)
	if err == nil {
		err = k.findDenials(ctx, details)
	}
	if err != nil {
		return nil, err
	}

	names := slices.DeleteFunc(k.Spec.Select(k.Settings.Patterns, details.Names()), k.IsInternal)
	selected := len(names)
	var denials []string
	if names = slices.DeleteFunc(names, func(topic string) bool { return !k.MayRead(topic) }); len(names) < selected {
		denials = []string{fmt.Sprintf("%d of the topics are left out, since the pipeline's owner lacks the ACL read on them",
			selected-len(names))}
	}
	if k.warn(codeTopicsDenied, denials); len(names) == 0 {
		return nil, nil
	}

	starts, startsErr := k.admin.ListStartOffsets(ctx, names...)
	ends, endsErr := k.admin.ListEndOffsets(ctx, names...)
	if err := cmp.Or(startsErr, endsErr, starts.Error(), ends.Error()); err != nil {
		return nil, err
	}

	listings := map[string]*listing{}
	for _, topic := range names {
		l := &listing{id: kafka.TopicID(details[topic].ID), tombstoneRetention: defaultTombstoneRetention}
		for i := range int32(min(len(starts[topic]), len(ends[topic]))) {
			l.parts = append(l.parts, kafka.TopicPart{
				Topic:     topic,
				Partition: i,
				Start:     starts[topic][i].Offset,
				End:       ends[topic][i].Offset,
			})
		}
		listings[topic] = l
	}
	return listings, k.addPolicies(ctx, listings)
}

func (k *Task) addPolicies(ctx context.Context, listings map[string]*listing) error {
	const policyKey, retentionKey = "cleanup.policy", "delete.retention.ms"
	request := kmsg.NewPtrDescribeConfigsRequest()
	for topic := range listings {
		request.Resources = append(request.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{policyKey, retentionKey},
		})
	}

	response, err := request.RequestWith(ctx, k.client)
	if err != nil {
		return err
	}
	for _, resource := range response.Resources { // one that is denied has no settings
		for _, c := range resource.Configs {
			switch l := listings[resource.ResourceName]; {
			case l == nil || c.Value == nil:
			case c.Name == policyKey:
				l.policy = *c.Value
			case c.Name == retentionKey:
				if millis, err := strconv.ParseInt(*c.Value, 10, 64); err == nil {
					l.tombstoneRetention = time.Duration(min(millis, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
				}
			}
		}
	}
	return nil
}

// isOutput reports whether the pipeline writes change events to a topic.
func (k *Task) isOutput(topic string) bool {
	return slices.ContainsFunc(k.streams, func(s *stream) bool { return slices.Contains(s.outputs, topic) })
}

// discover makes a table of a topic that has none, or notes why it can't.
func (k *Task) discover(ctx context.Context, topic string, l *listing) error {
	last, sampled := cmp.Or(k.unused[topic], &leftOut{}), map[int32]int64{}
	if last.listing = *l; last.sampled != nil {
		sampled = last.sampled
	} else if last.isFinal || last.isPaused || last.isWarning {
		return nil
	}

	shown := strings.TrimPrefix(topic, topicspec.ConnectorPrefix(k.Spec.Prefix))
	u := &leftOut{listing: *l, name: topictables.NameOfTopic(shown), reason: "it has no messages with rows yet"}
	k.unused[topic] = u
	events, unreadable, err := k.sample(ctx, l, sampled)
	switch {
	case err != nil:
		return err
	case len(events) > 0:
	case unreadable == nil:
		if last.sampled != nil {
			k.unused[topic] = last
		}
		return nil
	case streamformat.IsRecord(unreadable.record.Value):
		u.reason, u.isFinal = "it is a table stream", true
		return nil
	default:
		cause := explain(unreadable.record, unreadable.problem)
		if k.Spec.DeadLetterTopic != "" {
			u.sampled = sampled
			cause = fmt.Errorf("it waits for its first readable message: %w", locate(unreadable.record, unreadable.problem))
		}
		u.reason = fmt.Sprintf("%.900s. To store messages as they are, add format=text or format=bytes to the URL", cause)
		_, u.isPaused = k.Settings.StreamOf(u.name)
		u.isWarning = !u.isPaused
		return nil
	}

	t, err := k.Settings.NewTable(shown, events)
	if err != nil {
		u.reason, u.isFinal = err.Error(), true
		return nil
	}
	k.adopt(t, events, u)
	return nil
}

// adopt adds a new table to its stream. If it can't, it notes why in u.
func (k *Task) adopt(t *topictables.Table, sample []*topictables.Event, u *leftOut) {
	name, isReplicated := k.Settings.StreamOf(t.Name)
	if !isReplicated {
		u.name, u.reason, u.isFinal = t.Name, k.Settings.WhyLeftOut(t.Name), true
		return
	}
	for _, other := range k.inputs {
		if other.table.Name == t.Name {
			u.reason = explainCollision(t, other.table)
			u.name, u.isPaused = tablestream.Name{Namespace: "topics", Table: t.ShownTopic}, true
			return
		}
	}

	s := k.newStream(streamState{Stream: topictables.Stream{Name: name}})
	known := slices.IndexFunc(k.streams, func(other *stream) bool { return other.Name == name })
	if known >= 0 {
		s = k.streams[known]
	}

	for _, in := range s.inputs {
		if in.table.Topic == t.Topic { // the rules have known it by another name
			s.Rename(in.table, t.Name)
			k.inputs[t.Topic], s.isUndefined = in, true
			in.follow(&u.listing)
			delete(k.unused, t.Topic)
			return
		}
	}

	t.MayBeCopy = k.own.HasBegun && !k.Spec.HasConnector
	t.Open(k.Settings, s.noteLoss)
	var problem error
	for i := 0; i < len(sample) && !topictables.IsObstacle(problem); i++ { // the stream meets each problem again at its message
		_, problem = t.Learn(sample[i], func() bool { return true })
	}
	if len(t.Columns) == 0 {
		if u.isPaused = problem != nil; u.isPaused {
			u.name, u.reason = t.Name, fmt.Sprintf("the first message of topic %s can't be read: %v", t.Topic, problem)
		}
		return
	}

	if known < 0 {
		k.streams = append(k.streams, s)
	}
	s.Tables, s.isUndefined = append(s.Tables, t), true
	state := inputState{ID: u.id}
	for _, part := range u.parts {
		state.Cursors = append(state.Cursors, cursor{Next: part.Start})
	}

	// A stored checkpoint without the topic would take its start for a gap.
	s.Checkpoints[0].Inputs[t.Topic] = state
	s.addInput(t, state).follow(&u.listing)
	delete(k.unused, t.Topic)

	if why := k.inputs[t.Topic].whyPartial(); why != "" && s.Definition != nil {
		s.noteGap(why)
	}
}

// explainCollision returns why a new table is paused whose name another topic has.
func explainCollision(t, other *topictables.Table) string {
	advice := "Read one of the two in another pipeline"
	if t.Database != "" && t.Database != other.Database {
		advice = fmt.Sprintf(`Begin the pipeline's tables with a rule that names the database, such as {match: %q, to: %q}`,
			t.NameWithDatabase(), t.Database+"."+t.Name.Table)
	}
	return fmt.Sprintf("topic %s has the table %s too. %s", other.Topic, t.Name, advice)
}

var errEnough = errors.New("the sample is complete")

// sample returns the first events of a topic's partitions in the order of their times, without tombstones, and the
// first message that can't be read. It begins at the offsets in next, and advances them.
func (k *Task) sample(
	ctx context.Context, l *listing, next map[int32]int64,
) (events []*topictables.Event, unreadable *message, _ error) {
	parser := k.Settings.NewParser()
	for _, part := range l.parts {
		if part.Start = max(part.Start, next[part.Partition]); part.Start >= part.End {
			continue
		}

		count, size := 0, 0
		readCtx, cancel := context.WithTimeout(ctx, listTimeout)
		err := k.cluster.ReadPart(readCtx, k.admin, part, func(r *kgo.Record) error {
			m := &message{}
			next[r.Partition] = r.Offset + 1
			switch err := k.decode(readCtx, parser, r, m); {
			case err != nil:
				return err
			case m.problem != nil:
				if unreadable = cmp.Or(unreadable, m); k.Spec.DeadLetterTopic == "" {
					return errEnough
				}
			case !m.Value.IsNull():
				events, count, size, m.record = append(events, &m.Event), count+1, size+sizeOf(r), nil
			}

			if count*len(l.parts) >= sampleMessages || size*len(l.parts) >= sampleBytes {
				return errEnough
			}
			return nil
		})
		if cancel(); err != nil && !errors.Is(err, errEnough) &&
			(unreadable == nil || !errors.Is(err, context.DeadlineExceeded)) {
			return nil, nil, fmt.Errorf("reading the first messages of topic %s: %w", part.Topic, err)
		}
	}

	slices.SortStableFunc(events, func(a, b *topictables.Event) int { return a.Time.Compare(b.Time) })
	return events, unreadable, nil
}

// warnOfTopics shows the patterns and the rules that match nothing, and the topics that are not read.
func (k *Task) warnOfTopics(listings map[string]*listing) {
	var missing, unread, unmatched []string
	topics := slices.Collect(maps.Keys(listings))
	for _, pattern := range k.Settings.Patterns {
		matches := func(topic string) bool { return k.Spec.Selects([]string{pattern}, topic) }
		if !k.Spec.HasConnector && !slices.ContainsFunc(topics, matches) {
			missing = append(missing, fmt.Sprintf("%q matches no topic that the pipeline can read", pattern))
		}
	}

	for topic, in := range k.inputs {
		if !in.isListed && k.Spec.Selects(k.Settings.Patterns, topic) {
			unread = append(unread, fmt.Sprintf("topic %s is gone or can't be read, and its table keeps its rows", topic))
		}
	}
	for topic, u := range k.unused {
		if u.isWarning {
			unread = append(unread, fmt.Sprintf("topic %s has no table: %s", topic, u.reason))
		}
	}
	if tables := k.tables(); len(tables) > 0 {
		for _, err := range k.Settings.Unmatched(tables) {
			unmatched = append(unmatched, err.Error())
		}
		for _, err := range k.Settings.WarnOfShortNames(tables) {
			unmatched = append(unmatched, err.Error())
		}
	}

	k.warn(codeUnmatched, missing)
	k.warn(streamformat.CodeNotReplicated, append(unread, k.describeDeselected()...))
	k.warn(streamformat.CodeRuleUnmatched, unmatched)
}

// readOffsets returns the offsets before which the topics of the pipeline's connector are no longer needed.
func (k *Task) readOffsets() (offsets kadm.Offsets) {
	for topic, in := range k.inputs {
		if len(in.partitions) > 0 {
			offsets.AddOffset(topic, 0, in.partitions[0].cursor.Next, -1)
		}
	}
	for topic, u := range k.unused {
		if u.isFinal && len(u.parts) > 0 {
			offsets.AddOffset(topic, 0, u.parts[0].End, -1)
		}
	}
	return offsets
}
