package transform

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

// topicWatch notices that a pattern which chooses the topics of a transform matches none. Kafka Connect accepts that in
// silence, so a mask or a filter with a wrong pattern sends what it should hide.
type topicWatch struct {
	key     string // of the pattern, in the connector's configuration
	pattern string
	matches *smt.Cache[string, bool]
	renames bool // it is the pattern of a router

	hasMatched atomic.Bool
	example    atomic.Pointer[string] // the last topic that did not match
}

// topicWatches returns the watches for the patterns of a transform and of its predicate.
func (r *configReader) topicWatches(alias string) (watches []*topicWatch) {
	keys := []string{"transforms." + alias + ".topic.regex"}
	isRouter := strings.HasSuffix(r.value("transforms."+alias+".type"), "Router")
	if isRouter {
		keys = append(keys, "transforms."+alias+".regex")
	}
	predicate := "predicates." + r.value("transforms."+alias+".predicate")
	if strings.HasSuffix(r.value(predicate+".type"), "TopicNameMatches") {
		keys = append(keys, predicate+".pattern")
	}

	for _, key := range keys {
		if matches := r.matcherOf(key); matches != nil {
			watches = append(watches, &topicWatch{
				key:     key,
				pattern: r.value(key),
				matches: matches,
				renames: isRouter && !strings.HasPrefix(key, "predicates."),
			})
		}
	}
	return watches
}

// matcherOf returns the matcher for the pattern of a key. It is compiled once, though many transforms may name its predicate.
// The result is nil if there is no pattern, or one that is not valid; the transform reports that.
func (r *configReader) matcherOf(key string) *smt.Cache[string, bool] {
	if _, isKnown := r.matchers[key]; !isKnown && r.value(key) != "" {
		r.matchers[key], _ = smt.NewMatcher(r.account, smt.Setting{Key: key, Value: r.value(key)})
	}
	return r.matchers[key]
}

// see is called with the topic of each record.
func (w *topicWatch) see(topic string) {
	if w.hasMatched.Load() {
		return
	}

	if w.isMatch(topic) {
		w.hasMatched.Store(true)
	} else if last := w.example.Load(); last == nil || *last != topic {
		w.example.Store(new(topic))
	}
}

func (w *topicWatch) isMatch(topic string) bool {
	isMatch, _ := w.matches.Get(topic) // the transform fails the record if matching takes too long
	return isMatch
}

func (w *topicWatch) warning() string {
	example := w.example.Load()
	if example == nil || w.hasMatched.Load() {
		return ""
	}
	return fmt.Sprintf("%s has matched no topic since the task started: %.200s must match the whole name of one, such as %s. "+
		"That is harmless if it is meant for a topic that has had no record since", w.key, w.pattern, *example)
}

// ExpectTopics marks the patterns as matched that fit a topic which the connector reads, or has written before. That avoids a
// false warning while this task gets no record of that topic. It must be called before the first record.
func (c *Chain) ExpectTopics(read, written []string) {
	for _, s := range c.steps {
		for _, w := range s.watches {
			mayHaveRenamed := w.renames && len(written) > 0 // their new names don't tell
			w.hasMatched.Store(mayHaveRenamed || slices.ContainsFunc(slices.Concat(read, written), w.isMatch))
		}
	}
}
