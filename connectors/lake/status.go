package lake

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// maxNamedTopics is how many topics a task names for one kind of warning.
const maxNamedTopics = 10

// warningKind is a kind of warning. The status shows them in this order.
type warningKind int

const (
	lostFolder warningKind = iota
	duplicateRecords
	otherConnector
	lostDeletes
	changedType
)

// status has the warnings of a task. The worker only shows the last report, so each report has all of them.
type status struct {
	host     connectapi.TaskContext
	warnings map[warningKind]string

	sharedTopics topicNotes // see warnOfOtherConnector
}

func newStatus(host connectapi.TaskContext) *status {
	return &status{host: host, warnings: map[warningKind]string{}}
}

// warn shows a warning in the place of the last one of its kind.
func (s *status) warn(kind warningKind, text string) {
	s.warnings[kind] = text

	var lines []string
	for _, kind := range slices.Sorted(maps.Keys(s.warnings)) {
		lines = append(lines, s.warnings[kind])
	}
	s.host.ReportActivity(connectapi.WarningPrefix + strings.Join(lines, "\n"))
}

// warnOfOtherConnector warns if a file that stands for records of this connector was written by another one.
func (s *status) warnOfOtherConnector(own, other contents) {
	if other.connector == "" || other.connector == own.connector {
		return
	}

	text := fmt.Sprintf("%sconnector %s has written records of topic %s to the same location, so this connector "+
		"leaves them out, even if it has other transforms. That is harmless if it replaces that connector. "+
		"Otherwise give each its own location, and reset the offsets",
		connectapi.LastingPrefix, other.connector, own.origin.Topic)
	if s.sharedTopics.add(own.origin.Topic, text) {
		s.warn(otherConnector, strings.Join(s.sharedTopics.texts, "\n"))
	}
}

// topicNotes are texts about the first few topics that have something in common.
type topicNotes struct {
	topics, texts []string
	hasMore       bool
}

// add notes a text, unless its topic has one. It reports whether the notes have changed.
func (n *topicNotes) add(topic, text string) bool {
	switch {
	case n.hasMore || slices.Contains(n.topics, topic):
		return false
	case len(n.topics) == maxNamedTopics:
		n.hasMore = true
	default:
		n.topics, n.texts = append(n.topics, topic), append(n.texts, text)
	}
	return true
}
