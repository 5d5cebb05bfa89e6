package config

import (
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/topicrules"
	"github.com/penstockio/penstock/internal/format/javaregexp"
)

// Topics returns the topics that the configuration lists. With topics.regex there are none.
func (s *Settings) Topics() []string {
	return strings.FieldsFunc(s.Raw["topics"], func(r rune) bool { return r == ',' || r <= ' ' })
}

// RoutedTopic returns what the transforms make of a topic. That counts as known only if they split no topic at all.
func (s *Settings) RoutedTopic(topic string) (routed string, isKnown bool) {
	if s.Shape.MaySplit() {
		return "", false
	}
	return topicrules.Route(s.Shape, topic)
}

// TopicMatcher returns a function that reports whether the connector reads a topic. It is true if that can't be told.
func (s *Settings) TopicMatcher() func(topic string) bool {
	if listed := s.Topics(); len(listed) > 0 {
		return func(topic string) bool { return slices.Contains(listed, topic) }
	}

	pattern, err := javaregexp.Compile(strings.TrimSpace(s.Raw["topics.regex"]))
	return func(topic string) bool {
		if err != nil || pattern.String() == "" {
			return true
		}
		isMatch, err := pattern.Matches(topic)
		return isMatch || err != nil
	}
}
