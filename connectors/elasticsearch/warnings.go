package elasticsearch

import (
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/javaregexp"
)

// maxWarnings limits how many warnings a task keeps. Its status has no room for more.
const maxWarnings = 20

// warnings are what a task shows in its status, each about another subject. They are safe for concurrent use.
type warnings struct {
	host connectapi.SinkContext

	mu        sync.Mutex
	bySubject map[string]string
	mended    []string // lines that withdraw lasting warnings
}

// set shows a warning in the place of the last one about the subject. It logs the warning if it is new.
func (w *warnings) set(subject, text string, logArgs ...any) {
	if w.setQuietly(subject, text) {
		w.host.Log().Warn(strings.TrimPrefix(text, connectapi.LastingPrefix), logArgs...)
	}
}

// setQuietly is set without the log. It reports whether the warning is new.
func (w *warnings) setQuietly(subject, text string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	before, exists := w.bySubject[subject]
	if before == text {
		return false
	}
	if !exists {
		makeRoom(w.bySubject, maxWarnings)
	}

	w.bySubject[subject] = text
	w.report()
	return true
}

// remove takes back the warning about a subject, if there is one.
func (w *warnings) remove(subject string) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if _, exists := w.bySubject[subject]; exists {
		delete(w.bySubject, subject)
		w.report()
	}
}

// setMended replaces the lines that withdraw lasting warnings.
func (w *warnings) setMended(lines []string) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.mended = lines
	w.report()
}

func (w *warnings) report() {
	lines := slices.Concat(w.mended, slices.Sorted(maps.Values(w.bySubject)))
	if len(lines) == 0 {
		w.host.ReportActivity("")
		return
	}
	w.host.ReportActivity(connectapi.WarningPrefix + strings.Join(lines, "\n"))
}

// recallWarnings warns of the losses and changes of keys that earlier tasks have noted, since no record may come for a
// long time. If the configuration does not tell the indices, it looks for the connector's name in the notes of all.
// Then it withdraws the warnings that a reload has mended.
func (t *task) recallWarnings() {
	request := esapi.IndicesGetMappingRequest{
		IgnoreUnavailable: esapi.BoolPtr(true),
	}
	for _, note := range []string{keysNote, lossNote, mendedNote, "histories"} {
		request.FilterPath = append(request.FilterPath, "**._meta.penstock."+note)
	}
	const maxNamed = 10 // their names must fit into a URL
	known := t.set.knownIndices()
	request.Index = []string{"*"}
	if len(known) > 0 && len(known) <= maxNamed {
		request.Index = nil
		for _, index := range known {
			request.Index = append(request.Index, url.PathEscape(index))
		}
	}

	var byIndex map[string]indexDefinition
	err := t.quietAdmin.call(t.ctx, "reading the notes of indices", func() esapi.Request { return request }, &byIndex)
	if err != nil && t.ctx.Err() == nil {
		t.log.Info("an earlier loss of an index or change of key fields is only shown after the next record", "error", err.Error())
	}

	mendedByIndex, reads := map[string][]string{}, t.set.topicMatcher()
	for index, definition := range byIndex {
		// A connector of other workers may have the same name.
		_, histories := historiesIn(indexMapping{byIndex: map[string]mapping{index: definition.Mappings}})
		topics := slices.Collect(maps.Keys(histories))
		if len(topics) > 0 && !slices.Contains(known, servedNameOf(index)) && !slices.ContainsFunc(topics, reads) {
			continue
		}

		if beginnings := t.set.mendedIn(definition.Mappings); len(beginnings) > 0 {
			mendedByIndex[servedNameOf(index)] = beginnings
		}
		if l := lossIn(definition.Mappings); l != nil && l.Connector != "" && l.Connector == t.set.sinkName() {
			t.warnOfLoss(l)
		}
		for topic, note := range keyNotesIn(definition.Mappings) {
			if note.Connector != "" && note.Connector == t.set.sinkName() {
				t.warnOfKeyChange(indexTopic{index, topic}, note)
			}
		}
	}

	if len(mendedByIndex) > 0 {
		t.reportMended(mendedByIndex)
	}
}

// topicMatcher returns a function that reports whether the connector reads a topic. It is true if that can't be told.
func (s *settings) topicMatcher() func(topic string) bool {
	if listed := s.topics(); len(listed) > 0 {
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
