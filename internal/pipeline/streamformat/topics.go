package streamformat

import (
	"regexp"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// StateTopicSuffix follows the prefix in the name of the topic in which a source keeps the identities of its tables.
const StateTopicSuffix = ".replica-state"

// maxTopicBytes is the length of the longest name that Kafka allows.
const maxTopicBytes = 249

// topicPart replaces the characters that a part of a topic's name can't have.
func topicPart(name string) string {
	return strings.Map(func(r rune) rune {
		if 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '-' {
			return r
		}
		return '_'
	}, name)
}

// TopicOf returns the topic of a table, PREFIX.table.NAMESPACE.TABLE. If a topic can't have these names, it has similar ones and a
// hash. So does one with capitals, or with _ in its namespace: Kafka refuses topics that differ only in . and _, and on some file
// systems those that differ in case.
func TopicOf(prefix string, name tablestream.Name) string {
	namespace, table := topicPart(name.Namespace), topicPart(name.Table)
	own := namespace + "." + table
	topic := prefix + ".table." + own

	isExact := namespace == name.Namespace && table == name.Table && len(topic) <= maxTopicBytes
	if isExact && own == strings.ToLower(own) && !strings.Contains(namespace, "_") {
		return topic
	}

	suffix := "." + name.Hash()
	return topic[:min(len(topic), maxTopicBytes-len(suffix))] + suffix
}

// TopicPattern returns a regular expression for the topics of all tables of a source, for topics.regex.
func TopicPattern(prefix string) string {
	return regexp.QuoteMeta(prefix+".table.") + ".*"
}

// TopicPatternOfServers is like [TopicPattern] for the tables of all servers of a pipeline.
func TopicPatternOfServers(prefix string) string {
	return regexp.QuoteMeta(prefix+".") + "[^.]+" + TopicPattern("")
}
