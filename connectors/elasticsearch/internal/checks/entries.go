package checks

import (
	"fmt"
	"maps"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/taskenv"
)

// Some keys list topics, indices and fields by their names. An entry with a wrong name does nothing, so validation warns
// of it if the configuration alone tells, and otherwise a task does.

const (
	// UnmatchedLogDelay is how long after its first document a task logs the entries that it can't be sure about.
	UnmatchedLogDelay = time.Minute

	// maxUnmatchedShown leaves room in the status for other conditions. Further entries are only logged.
	maxUnmatchedShown = 5
)

// UnmatchedEntries follows which entries have matched no record of a task yet. It is for one goroutine.
type UnmatchedEntries struct {
	env     *taskenv.Env
	entries map[config.NamingEntry]bool // whether it was logged

	topics      map[string]bool // those that the configuration lists, and whether they have had a document
	seenTargets map[string]bool // the topics and indices in field.types that have had a document
	FirstAt     time.Time       // of the first document; tests move it
}

// NewUnmatchedEntries returns the check for a task that has had no record yet.
func NewUnmatchedEntries(env *taskenv.Env) *UnmatchedEntries {
	u := &UnmatchedEntries{
		env:         env,
		entries:     map[config.NamingEntry]bool{},
		topics:      map[string]bool{},
		seenTargets: map[string]bool{},
	}
	if env.Set.ReloadID != "" {
		return u // it may read only some of the topics
	}

	for _, entry := range env.Set.NamingEntries() {
		u.entries[entry] = false
	}
	for _, topic := range env.Set.Topics() {
		u.topics[topic] = false
	}
	return u
}

// NoteRecord notes the topic of a record that has a document.
func (u *UnmatchedEntries) NoteRecord(r *connectapi.Record) {
	if len(u.entries) == 0 {
		return
	}

	if u.FirstAt.IsZero() {
		u.FirstAt = time.Now()
	}
	if hasDocuments, isListed := u.topics[r.Original.Topic]; isListed && !hasDocuments {
		u.topics[r.Original.Topic] = true
	}

	for entry := range u.entries {
		// topic.index.map only goes by the name after the transforms.
		isOriginal := entry.Target == r.Original.Topic && entry.Key != config.IndexMapKey
		if entry.Path == "" && (entry.Target == r.Topic || isOriginal) {
			u.match(entry)
		}
	}
}

// NoteFields notes the fields that the documents of a topic have in an index.
func (u *UnmatchedEntries) NoteFields(index, topic string, properties map[string]any) {
	for entry := range u.entries {
		isForThem := entry.Target == "" || entry.Target == index || entry.Target == topic
		switch {
		case entry.Path == "" || !isForThem:
		case mapping.FindField(properties, entry.Path) != nil:
			u.match(entry)
		case entry.Target != "":
			u.seenTargets[entry.Target] = true
		}
	}
}

func (u *UnmatchedEntries) match(entry config.NamingEntry) {
	delete(u.entries, entry)
	u.env.Status.Clear(conditions.SettingUnused, entry.Subject())
}

// Warn shows an entry in the status if the task has had documents of the entry's topic or index, or of all topics.
// Otherwise the entry may be for a topic that is idle or that another task reads, and is only logged once.
func (u *UnmatchedEntries) Warn() {
	if len(u.entries) == 0 || u.FirstAt.IsZero() {
		return
	}
	hasSeenAll := len(u.topics) > 0 && !slices.Contains(slices.Collect(maps.Values(u.topics)), false)

	shown := 0
	for _, entry := range u.env.Set.NamingEntries() {
		isLogged, isUnmatched := u.entries[entry]
		if !isUnmatched {
			continue
		}

		text := fmt.Sprintf("the entry %s of %s has matched no record of this task so far: check its names", entry.Text, entry.Key)
		isLikelyWrong := hasSeenAll || entry.Path != "" && u.seenTargets[entry.Target]
		switch {
		case isLikelyWrong && shown < maxUnmatchedShown:
			shown++
			u.env.Warn(conditions.SettingUnused, entry.Subject(), "%s", text)
		case !isLogged && (isLikelyWrong || time.Since(u.FirstAt) >= UnmatchedLogDelay):
			u.entries[entry] = true
			u.env.Log.Warn(text)
		}
	}
}
