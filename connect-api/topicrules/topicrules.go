package topicrules

import (
	"cmp"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/javaregexp"
)

// RoutedHeader marks the truncation of a source whose transforms change topics. Its topic may have the rows of other tables too,
// even if it has kept its name.
const RoutedHeader = "penstock.routed"

// Route returns the topic that all records of a topic have after the transforms, if that is known.
func Route(shape connectapi.RecordShape, topic string) (routed string, isKnown bool) {
	routed, rest := follow(shape.Topics, topic)
	return routed, len(rest) == 0
}

// MayBecomeMessages reports whether the rows that a source sends to a topic may be turned into messages. Such rows must
// not be sent a second time.
func MayBecomeMessages(shape connectapi.RecordShape, topic string) bool {
	_, rest := follow(shape.Topics, topic)
	return slices.ContainsFunc(rest, func(r connectapi.TopicRule) bool { return r.Action == connectapi.MakeMessages })
}

// follow applies rules for as long as their result is known. It returns the topic, or else the rules that are left.
func follow(rules []connectapi.TopicRule, topic string) (routed string, rest []connectapi.TopicRule) {
	for i, rule := range rules {
		isMeant, err := applies(rule, topic)
		if err == nil && !isMeant {
			continue
		}
		if err != nil || rule.Action != connectapi.RenameTopic {
			return "", rules[i:]
		}
		if topic, err = rename(rule, topic); err != nil {
			return "", rules[i:]
		}
	}
	return topic, nil
}

func applies(rule connectapi.TopicRule, topic string) (bool, error) {
	if rule.If == "" {
		return true, nil
	}

	pattern, err := javaregexp.Compile(rule.If)
	if err != nil {
		return false, err
	}
	isMatch, err := pattern.Matches(topic)
	return isMatch != rule.Negate, err
}

func rename(rule connectapi.TopicRule, topic string) (string, error) {
	pattern, err := javaregexp.Compile(rule.Pattern)
	if err != nil {
		return "", err
	}
	if isMatch, err := pattern.Matches(topic); !isMatch {
		return topic, err
	}

	replacer, err := pattern.Replacer(rule.Replacement)
	if err != nil {
		return "", err
	}
	renamed, err := replacer.ReplaceFirst(topic)
	return cmp.Or(renamed, topic), err
}
