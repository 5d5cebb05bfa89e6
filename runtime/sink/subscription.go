package sink

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/javaregexp"
	"github.com/penstockio/penstock/internal/regexpsize"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/kafka"
)

func patternOf(cfg map[string]string) string { return strings.TrimSpace(cfg["topics.regex"]) }

// Reads reports whether a sink with this configuration reads a topic. A pattern that is invalid or too slow matches none.
func Reads(cfg map[string]string, topic string) bool {
	isMatch := false
	if pattern, err := javaregexp.Compile(patternOf(cfg)); err == nil && topic != "" {
		isMatch, _ = pattern.Matches(topic)
	}
	return isMatch || slices.Contains(kafka.SplitList(cfg["topics"]), topic)
}

// Guess is like Reads for many topics, and for advice only. It spends little time on a pattern, which may be another user's:
// after that, the pattern matches no topic.
func Guess(cfg map[string]string) (reads func(topic string) bool) {
	const timeLimit = 200 * time.Millisecond

	topics := kafka.SplitList(cfg["topics"])
	slices.Sort(topics)
	pattern, err := javaregexp.Compile(patternOf(cfg))
	if err == nil {
		pattern.SetTimeout(timeLimit)
	}

	var spent time.Duration
	return func(topic string) bool {
		if _, isListed := slices.BinarySearch(topics, topic); isListed || err != nil || topic == "" || spent >= timeLimit {
			return isListed
		}

		start := time.Now()
		isMatch, _ := pattern.Matches(topic)
		spent += time.Since(start)
		return isMatch
	}
}

// ListTopics returns the existing topics that a sink with this configuration reads. mayRead is as in [Config].
func ListTopics(ctx context.Context, admin *kadm.Client, cfg map[string]string, mayRead func(string) bool) ([]string, error) {
	existing, err := admin.ListTopics(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing topics: %w", err)
	}
	if patternOf(cfg) == "" {
		topics := slices.DeleteFunc(kafka.SplitList(cfg["topics"]), func(topic string) bool { return !existing.Has(topic) })
		return readable(topics, mayRead), nil
	}
	topics, err := matchingTopics(patternOf(cfg), existing.Names())
	return readable(topics, mayRead), err
}

func readable(topics []string, mayRead func(string) bool) []string {
	return slices.DeleteFunc(topics, func(topic string) bool { return mayRead != nil && !mayRead(topic) })
}

// maxMatchingTime limits the time of a pattern for all topics. That for a single one has a limit of its own.
const maxMatchingTime = 10 * time.Second

func matchingTopics(regex string, existing []string) ([]string, error) {
	pattern, err := javaregexp.Compile(regex)
	if err != nil {
		return nil, fmt.Errorf("topics.regex: %w", err)
	}

	var topics []string
	deadline := time.Now().Add(maxMatchingTime)
	for _, topic := range existing {
		if time.Now().After(deadline) {
			return nil, fmt.Errorf("topics.regex takes more than %s for %d topics: make it simpler", maxMatchingTime, len(existing))
		}

		isMatch, err := pattern.Matches(topic)
		if err != nil {
			return nil, fmt.Errorf("topics.regex: %w", err)
		}
		if isMatch {
			topics = append(topics, topic)
		}
	}
	return topics, nil
}

// differsInGo finds what both Java and Go accept in a pattern, but may read differently: nested classes, their
// intersections, flags and numbered escapes.
var differsInGo = regexp.MustCompile(`\[[^\]]*\[|&&|\(\?[^:]|\\[0-9]`)

// subscription returns the options by which the client finds the task's topics. There are none for a pattern that Go
// does not read as Java does, such as one with a lookahead, or if rules decide which topics it may read.
// Then discoverTopics finds the topics.
func (t *Task) subscription() []kgo.Opt {
	pattern := patternOf(t.cfg.TaskConfig)
	if pattern == "" {
		return []kgo.Opt{kgo.ConsumeTopics(kafka.SplitList(t.cfg.TaskConfig["topics"])...)}
	}

	whole := "^(?:" + pattern + ")$"
	if differsInGo.MatchString(pattern) || !regexpsize.IsModest(whole) {
		return nil
	}
	if _, err := regexp.Compile(whole); err != nil {
		return nil
	}
	if t.cfg.MayRead != nil && t.cfg.OnlyForbidden == "" {
		return nil
	}
	forbidden := "^" + regexp.QuoteMeta(t.cfg.OnlyForbidden) + "$"
	return []kgo.Opt{kgo.ConsumeRegex(), kgo.ConsumeTopics(whole), kgo.ConsumeExcludeTopics(forbidden)}
}

// A task looks for new topics often until it has partitions, but only for a while: a source that was just created will
// create its topics soon.
const (
	eagerDiscoveryTime     = 30 * time.Second
	eagerDiscoveryInterval = 500 * time.Millisecond
	discoveryInterval      = 5 * time.Second
)

// missingTopicsDelay is how long after the start a missing topic becomes a warning.
const missingTopicsDelay = 10 * time.Second

// discoverTopics looks for new topics, as far as the client does not do that by itself.
func (t *Task) discoverTopics(ctx context.Context) {
	isLeftToClient := len(t.subscription()) > 0
	start := time.Now()
	for {
		if !isLeftToClient {
			t.subscribeToMatches(ctx)
		}

		interval := eagerDiscoveryInterval
		if wait.IsClosed(t.hasPartitions) || time.Since(start) > eagerDiscoveryTime {
			if isLeftToClient {
				return
			}
			interval = discoveryInterval
		}
		if !wait.Sleep(ctx, interval) {
			return
		}
		t.client.ForceMetadataRefresh()
	}
}

func (t *Task) subscribeToMatches(ctx context.Context) {
	topics, err := ListTopics(ctx, kadm.NewClient(t.client), t.cfg.TaskConfig, t.cfg.MayRead)
	if err != nil && ctx.Err() == nil {
		t.cfg.Log.Warn("looking for new topics failed, trying again", "error", err)
	}
	t.client.AddConsumeTopics(topics...)
}

// reportMissingTopics warns of topics that still don't exist some time after the start, until they do. Their names may
// be misspelled.
func (t *Task) reportMissingTopics(ctx context.Context) {
	for delay := missingTopicsDelay; wait.Sleep(ctx, delay); delay = discoveryInterval {
		existing, err := t.topicsToCompare(ctx)
		if err != nil {
			continue // a broker that is away shows elsewhere
		}

		warning := describeMissingTopics(t.cfg.TaskConfig, readable(existing, t.cfg.MayRead))
		if t.missingTopics.Swap(&warning) == nil && warning != "" {
			t.cfg.Log.Warn(warning)
		}
		if warning == "" {
			return
		}
	}
}

// topicsToCompare returns the topics that the configuration names, if they all exist, and otherwise all topics. Listing all
// takes much memory in a cluster with many partitions.
func (t *Task) topicsToCompare(ctx context.Context) ([]string, error) {
	admin := kadm.NewClient(t.client)
	if named := kafka.SplitList(t.cfg.TaskConfig["topics"]); len(named) > 0 {
		if found, err := admin.ListTopics(ctx, named...); err == nil && found.Error() == nil {
			return found.Names(), nil
		}
	}

	all, err := admin.ListTopics(ctx)
	return all.Names(), err
}

// describeMissingTopics returns a warning if a sink's configuration names topics that do not exist, and otherwise "".
func describeMissingTopics(cfg map[string]string, existing []string) string {
	if pattern := patternOf(cfg); pattern != "" {
		if matches, err := matchingTopics(pattern, existing); err != nil || len(matches) > 0 {
			return ""
		}
		return fmt.Sprintf("no topic matches topics.regex=%s so far; it must match a whole name", pattern)
	}

	missing := slices.DeleteFunc(kafka.SplitList(cfg["topics"]), func(topic string) bool { return slices.Contains(existing, topic) })
	if len(missing) == 0 {
		return ""
	}

	warning := "these topics do not exist, and are read when they do: " + strings.Join(missing, ", ")
	if nearest, edits := connectapi.Nearest(missing[0], existing); nearest != "" && edits <= 2 && !Reads(cfg, nearest) {
		warning += fmt.Sprintf(" (did you mean %s?)", nearest)
	}
	return warning
}

// Warning returns what the task itself warns of, or "".
func (t *Task) Warning() string {
	var warnings []string
	for _, warning := range []*string{t.missedRecords.Load(), t.missingTopics.Load()} {
		if warning != nil && *warning != "" {
			warnings = append(warnings, *warning)
		}
	}
	return strings.Join(warnings, "\n")
}
