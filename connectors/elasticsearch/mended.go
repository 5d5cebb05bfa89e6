package elasticsearch

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
)

// The worker keeps lasting warnings until a task says that they are over. So the new index of a reload notes how those begin that
// the reload mends:
//
//	{"penstock": {"mended": {"connector": "search", "warnings": ["index orders has lost documents"]}}}
//
// The sink starts again when the new index serves. Its tasks pass the note on, and then remove it, so that later warnings stay.

const (
	mendedNote = "mended"

	// mendedTime is how long a task shows that warnings are over. The worker looks once a second.
	mendedTime = 5 * time.Second

	// maxMended is how many beginnings are shown at a time. An activity has room for that many with the longest names.
	maxMended = 25
)

type mended struct {
	Connector string   `json:"connector"`
	Warnings  []string `json:"warnings"`
}

// mendedIn returns the beginnings that a mapping notes for this connector.
func (s *settings) mendedIn(m mapping) []string {
	meta, _ := m["_meta"].(map[string]any)

	var note mended
	err := json.NewDecoder(jsonBody(ownMeta(meta)[mendedNote])).Decode(&note)
	if isOwn := note.Connector != "" && note.Connector == s.sinkName(); err != nil || !isOwn {
		return nil
	}
	return note.Warnings
}

// noteMended returns the mapping for the successor of an index, to which a topic is written.
func (s *settings) noteMended(key indexTopic, m mapping) mapping {
	isSnapshot := s.Raw[snapshotSourceKey] != ""
	warnings := append(s.mendedIn(m), lostDocumentsWarning(key.index), editedWarning(key.index), cutFractionsWarning(key.index))
	if isSnapshot {
		warnings = append(warnings, staleFieldsWarning(key.index), overtakingWarning(key.index))
	}

	_, histories := historiesIn(indexMapping{byIndex: map[string]mapping{key.index: m}})
	for _, topic := range s.topics() {
		if topic != key.topic && histories[topic] == nil {
			continue
		}
		if isSnapshot {
			warnings = append(warnings, recreatedWarning(topic), "topic "+topic+" has got more partitions") // that is the worker's
		}
		if !s.ReloadSkip {
			warnings = append(warnings, droppedWarning(topic))
		}
	}
	slices.Sort(warnings)

	meta, _ := m["_meta"].(map[string]any)
	noted := mapping{}
	maps.Copy(noted, m)
	noted["_meta"] = withNote(meta, mendedNote, mended{s.sinkName(), slices.Compact(warnings)})
	return noted
}

// reportMended asks the worker to delete lasting warnings. byIndex has the beginnings of their texts for each index.
func (t *task) reportMended(byIndex map[string][]string) {
	for some := range slices.Chunk(slices.Concat(slices.Collect(maps.Values(byIndex))...), maxMended) {
		var lines []string
		for _, beginning := range some {
			lines = append(lines, connectapi.MendedPrefix+beginning)
		}

		t.warnings.setMended(lines)
		if backoff.Sleep(t.ctx, t.mendedTime) != nil {
			return
		}
	}

	for index, beginnings := range byIndex {
		t.writeMu.Lock() // for other notes in the same mapping
		t.dropMended(t.ctx, index, beginnings)
		t.writeMu.Unlock()
	}
	t.warnings.setMended(nil)
}

// dropMended removes beginnings from the note of an index.
func (t *task) dropMended(ctx context.Context, index string, beginnings []string) {
	ctx, cancel := context.WithTimeout(ctx, noteLossTimeout)
	defer cancel()

	current, err := t.quietAdmin.readMapping(ctx, index)
	if noted := t.set.mendedIn(current.newest); len(noted) > 0 {
		left := slices.DeleteFunc(noted, func(beginning string) bool { return slices.Contains(beginnings, beginning) })
		meta, _ := current.newest["_meta"].(map[string]any)
		err = t.quietAdmin.putMapping(ctx, index, current, mapping{"_meta": withNote(meta, mendedNote, mended{t.set.sinkName(), left})})
	}
	if err != nil && t.ctx.Err() == nil {
		t.log.Warn("the note of a reload can't be changed, so a restart may remove warnings about the index from the status",
			"index", index, "error", err.Error())
	}
}
