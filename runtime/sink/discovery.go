package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/kafka"
)

// A task looks for new topics often until it has partitions, but only for a while: a source that was just created will
// create its topics soon. After that it looks as often as metadata.max.age.ms says.
const (
	eagerDiscoveryTime     = 30 * time.Second
	eagerDiscoveryInterval = 500 * time.Millisecond
)

// With Config.ExpectsNewTopics, the source probably starts at the same time as the task. So the pause between two looks begins at
// firstDiscoveryInterval, and grows with the age of the task up to half of eagerDiscoveryInterval.
const (
	firstDiscoveryInterval = 5 * time.Millisecond
	discoveryShareOfAge    = 20
)

const maxDiscoveryRetryPause = 5 * time.Second

// rightsIntervalPerTopic adds up to the least time between two checks of which topics the task may read, while the topics stay
// the same.
const rightsIntervalPerTopic = 2 * time.Millisecond

// missingTopicsDelay is how long after the start a missing topic becomes a warning.
const missingTopicsDelay = 10 * time.Second

// discoverTopics finds the task's topics as they appear, and warns of those that don't.
func (t *Task) discoverTopics(ctx context.Context) {
	list, err := t.cfg.Clients.OpenTopicList(t.cfg.ConsumerOverrides)
	if err != nil {
		t.endWork(err)
		return
	}
	defer list.Close()

	if pattern := patternOf(t.cfg.TaskConfig); pattern != "" {
		t.followPattern(ctx, list, pattern)
	} else {
		t.awaitNamedTopics(ctx, list)
	}
}

// isEager reports whether a task that began to look for topics at start still does so often.
func (t *Task) isEager(start time.Time) bool {
	return !wait.IsClosed(t.hasPartitions) && time.Since(start) < eagerDiscoveryTime
}

// followPattern keeps the client subscribed to the topics that match, until ctx ends. The client could match a pattern by
// itself, but not as Java does, without regard to rights, and with all partitions of the cluster in its memory.
func (t *Task) followPattern(ctx context.Context, list *kafka.TopicList, pattern string) {
	start := time.Now()
	interval, _ := t.client.OptValue(kgo.MetadataMaxAge).(time.Duration)
	matcher := topicMatcher{pattern: pattern, listing: &kafka.Listing{}}
	var subscribed []string
	var lost lostTopics
	var checkedAt time.Time

	for since := start; ; {
		listing, err := list.Since(ctx, since)
		isCheckDue := time.Since(checkedAt) >= time.Duration(len(matcher.matches))*rightsIntervalPerTopic
		if err == nil && listing != matcher.listing && (isCheckDue || listing.Version != matcher.listing.Version) {
			checkedAt = time.Now()
			if err = matcher.update(listing); err == nil {
				wanted := readable(matcher.matches, t.cfg.MayRead)
				t.changeSubscription(ctx, subscribed, wanted)
				subscribed = wanted
				err = lost.update(ctx, t, without(matcher.matches, wanted))
			}
		}

		switch {
		case lost.warning != "":
			t.setMissingTopics(connectapi.Condition{Code: "topics-denied", Severity: connectapi.SeverityDataLoss, Message: lost.warning})
		case time.Since(start) < missingTopicsDelay || ctx.Err() != nil:
		case err != nil:
			t.warnOfMissingTopics("new topics are not found: " + err.Error())
		case len(subscribed) == 0:
			t.warnOfMissingTopics(fmt.Sprintf("no topic matches topics.regex=%s so far; it must match a whole name, "+
				"and the sink must be allowed to read the topic", pattern))
		default:
			t.warnOfMissingTopics("")
		}

		// Looking at the shared list is cheap. So all tasks of a sink subscribe to a new topic at about the same time.
		pause := eagerDiscoveryInterval
		switch {
		case err != nil && !t.isEager(start):
			pause = min(interval, maxDiscoveryRetryPause)
		case t.cfg.ExpectsNewTopics:
			pause = min(max(time.Since(start)/discoveryShareOfAge, firstDiscoveryInterval), pause/2)
		}
		if !wait.Sleep(ctx, pause) {
			return
		}
		since = time.Now().Add(-interval)
		if t.sawDeletedTopic.Swap(false) || t.isEager(start) || t.cfg.ExpectsNewTopics {
			since = time.Now().Add(-pause)
		}
	}
}

// lostTopics finds the topics that a sink has read before, and now leaves out for lack of the right.
type lostTopics struct {
	denied  []string // that match the pattern; sorted
	warning string   // "" if the sink has read none of them
}

func (l *lostTopics) update(ctx context.Context, t *Task, denied []string) error {
	if slices.Equal(denied, l.denied) {
		return nil
	}
	committed, err := kadm.NewClient(t.client).FetchOffsets(ctx, t.cfg.Group)
	if err != nil {
		return fmt.Errorf("fetching the committed offsets: %w", err)
	}

	// The others are not named, since the owner may not know that they exist.
	lost := slices.DeleteFunc(slices.Clone(denied), func(topic string) bool { return len(committed[topic]) == 0 })
	l.denied, l.warning = denied, ""
	if len(lost) > 0 {
		l.warning = fmt.Sprintf("the sink gets no more records of %.500s, which it may no longer "+
			"read. Give the right to the connector or to its owner, or leave them out of topics.regex", strings.Join(lost, ", "))
	}
	return nil
}

// topicMatcher holds the topics of a listing that match a pattern.
type topicMatcher struct {
	pattern string
	listing *kafka.Listing
	matches []string // sorted
}

// update moves on to a later listing. It tries the pattern only on names that are new.
func (m *topicMatcher) update(listing *kafka.Listing) error {
	if listing.Version != m.listing.Version {
		added, err := matchingTopics(m.pattern, without(listing.Names, m.listing.Names))
		if err != nil {
			return err
		}
		kept := slices.DeleteFunc(m.matches, func(topic string) bool { return !has(listing.Names, topic) })
		m.matches = append(kept, added...)
		slices.Sort(m.matches)
	}
	m.listing = listing
	return nil
}

// changeSubscription makes the client read other topics. Both lists are sorted.
func (t *Task) changeSubscription(ctx context.Context, from, to []string) {
	t.client.AddConsumeTopics(without(to, from)...)

	removed := without(from, to)
	if len(removed) == 0 {
		return
	}

	// Their offsets must not be committed any more: they could count for a new topic of the same name.
	t.partitions.removeTopics(removed)
	t.dropHeld(func(tp connectapi.TopicPartition) bool { return has(removed, tp.Topic) })

	// The client may wait for a broker here. Closing it ends that.
	done := make(chan struct{})
	go func() {
		defer close(done)
		t.client.PurgeTopicsFromConsuming(removed...)
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// isDeletedMatch reports whether a topic is read because it matches topics.regex, and does not exist any more.
// followPattern then drops it soon.
func (t *Task) isDeletedMatch(ctx context.Context, topic string) bool {
	if patternOf(t.cfg.TaskConfig) == "" {
		return false
	}
	if missing, err := t.missingAmong(ctx, []string{topic}); err != nil || len(missing) == 0 {
		return false
	}

	t.sawDeletedTopic.Store(true)
	return true
}

// missingAmong returns those of some topics that do not exist.
func (t *Task) missingAmong(ctx context.Context, topics []string) ([]string, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = make([]kmsg.MetadataRequestTopic, len(topics)) // not nil, which would ask for all
	for i := range topics {
		request.Topics[i].Topic = &topics[i]
	}
	answer, err := request.RequestWith(ctx, t.client)
	if err != nil {
		return nil, err
	}

	var missing []string
	for _, topic := range answer.Topics {
		if topic.Topic != nil && errors.Is(kerr.ErrorForCode(topic.ErrorCode), kerr.UnknownTopicOrPartition) {
			missing = append(missing, *topic.Topic)
		}
	}
	slices.Sort(missing)
	return missing, nil
}

// awaitNamedTopics returns when all topics exist that the configuration names. It warns of those that still don't some time
// after the start, since their names may be misspelled.
func (t *Task) awaitNamedTopics(ctx context.Context, list *kafka.TopicList) {
	const (
		warningInterval = 5 * time.Second
		adviceAge       = time.Minute // of the names that are suggested
	)
	start := time.Now()
	named := kafka.SplitList(t.cfg.TaskConfig["topics"])

	for nextCheck := start.Add(missingTopicsDelay); wait.Sleep(ctx, eagerDiscoveryInterval); {
		if t.isEager(start) {
			t.client.ForceMetadataRefresh()
		}
		if time.Now().Before(nextCheck) {
			continue
		}
		nextCheck = time.Now().Add(warningInterval)

		missing, err := t.missingAmong(ctx, named)
		if err != nil {
			continue // a broker that is away shows elsewhere
		}
		if len(missing) == 0 {
			t.warnOfMissingTopics("")
			return
		}

		var existing []string
		if listing, err := list.Since(ctx, time.Now().Add(-adviceAge)); err == nil {
			existing = listing.Names
		}
		t.warnOfMissingTopics(describeMissingTopics(named, missing, existing, t.cfg.MayRead))
	}
}

// describeMissingTopics returns the warning about named topics that do not exist.
func describeMissingTopics(named, missing, existing []string, mayRead func(string) bool) string {
	const maxEdits = 2

	var candidates []string
	for _, topic := range existing {
		if difference := len(topic) - len(missing[0]); max(difference, -difference) <= maxEdits {
			candidates = append(candidates, topic)
		}
	}

	warning := "these topics do not exist, and are read when they do: " + strings.Join(missing, ", ")
	nearest, edits := connectapi.Nearest(missing[0], readable(candidates, mayRead))
	if nearest != "" && edits <= maxEdits && !slices.Contains(named, nearest) {
		warning += fmt.Sprintf(" (did you mean %s?)", nearest)
	}
	return warning
}
