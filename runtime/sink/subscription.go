package sink

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/format/javaregexp"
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
		if isListed := has(topics, topic); isListed || err != nil || topic == "" || spent >= timeLimit {
			return isListed
		}

		start := time.Now()
		isMatch, _ := pattern.Matches(topic)
		spent += time.Since(start)
		return isMatch
	}
}

// ListTopics returns the existing topics that a sink with this configuration reads. mayRead is as in [Config].
func ListTopics(ctx context.Context, clients *kafka.Clients, cfg map[string]string, mayRead func(string) bool) ([]string, error) {
	list, err := clients.OpenTopicList(kafka.Overrides(cfg, "consumer"))
	if err != nil {
		return nil, err
	}
	defer list.Close()

	existing, err := list.Since(ctx, time.Now())
	if err != nil {
		return nil, err
	}
	if patternOf(cfg) == "" {
		topics := slices.DeleteFunc(kafka.SplitList(cfg["topics"]), func(topic string) bool { return !has(existing.Names, topic) })
		return readable(topics, mayRead), nil
	}
	topics, err := matchingTopics(patternOf(cfg), existing.Names)
	return readable(topics, mayRead), err
}

func has(sorted []string, topic string) bool {
	_, isFound := slices.BinarySearch(sorted, topic)
	return isFound
}

// without returns the topics that are not among the sorted ones.
func without(topics, sorted []string) []string {
	if slices.Equal(topics, sorted) {
		return nil
	}

	var rest []string
	for _, topic := range topics {
		if !has(sorted, topic) {
			rest = append(rest, topic)
		}
	}
	return rest
}

// readable returns the topics that the sink may read, in a new slice.
func readable(topics []string, mayRead func(string) bool) []string {
	return slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return mayRead != nil && !mayRead(topic) })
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
