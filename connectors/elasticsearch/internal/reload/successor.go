package reload

import (
	"context"
	"fmt"
	"maps"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
)

// Reloader makes the new indices of a reload, and puts them in place.
type Reloader struct {
	*cluster.Admin
	set *config.Settings
}

// New returns a reloader that sends its requests through admin.
func New(admin *cluster.Admin, set *config.Settings) Reloader { return Reloader{admin, set} }

// readOrCreateServed returns the definition of a served index. If that is missing, it creates an empty one, to which
// Elasticsearch applies its templates. They may not match the name of the successor.
func (r Reloader) readOrCreateServed(ctx context.Context, served string) (cluster.Index, error) {
	index, definition, err := r.ReadServed(ctx, served)
	if err != nil || index != "" || r.set.ResourceByTopic != nil {
		return definition, err
	}

	if _, err := r.CreateIndex(ctx, served, cluster.Index{}); err != nil {
		return definition, err
	}
	_, definition, err = r.ReadServed(ctx, served)
	return definition, err
}

// SuccessorOf returns the definition of the index that will replace a served one. It keeps what users may have set up,
// such as shards, analyzers and the mapping. Only the fields in field.types change.
func (r Reloader) SuccessorOf(ctx context.Context, served, topic string) (cluster.Index, error) {
	old, err := r.readOrCreateServed(ctx, served)
	if err != nil {
		return cluster.Index{}, err
	}
	if err := r.checkAllTopicsAreReloaded(served, old.Mappings); err != nil {
		return cluster.Index{}, err
	}

	// Searches with a wildcard must not find each document twice.
	settings := old.SettingsForSuccessor()
	settings["index.hidden"] = true

	// The new index has no documents with earlier keys or columns, and lacks none.
	for _, kind := range []string{notes.KindKeys, notes.KindColumns, notes.KindLoss} {
		old.Mappings = notes.With(old.Mappings, kind, nil)
	}

	// Nor has it any of the topics that a forced reload leaves out.
	for other := range notes.HistoriesIn(old.Mappings) {
		if other != topic && !slices.Contains(r.set.Topics(), other) {
			old.Mappings = notes.WithTopic(old.Mappings, notes.KindHistories, other, nil)
		}
	}

	if old.Mappings, err = r.noteSnapshot(served, old.Mappings); err != nil {
		return cluster.Index{}, err
	}

	mapping.RemoveNullValues(old.Mappings)

	r.set.ChosenTypes.ForTopic(topic, served).Apply(served, "", mapping.Properties(old.Mappings))
	return cluster.Index{Mappings: old.Mappings, Settings: settings}, nil
}

// noteSnapshot returns the mapping for the successor of an index. A snapshot removes what the topic still has, such as truncated
// rows, so it returns an error if a reload from the topic is to follow one.
func (r Reloader) noteSnapshot(served string, m mapping.Mapping) (mapping.Mapping, error) {
	switch {
	case r.set.IsSnapshotReload():
		return notes.With(m, notes.KindSnapshot, true), nil
	case notes.Get[bool](m, notes.KindSnapshot) && !r.set.ReloadForce:
		return nil, connectapi.ConfigError("reload.force", fmt.Errorf("index %s was rebuilt from a snapshot, and its topic may "+
			"still have rows or columns that are gone: cancel the reload, and start it again from a snapshot, or with force", served))
	}
	return m, nil
}

// checkAllTopicsAreReloaded returns an error if the mapping of an index notes a topic that the reload does not read.
func (r Reloader) checkAllTopicsAreReloaded(served string, m mapping.Mapping) error {
	for _, topic := range slices.Sorted(maps.Keys(notes.HistoriesIn(m))) {
		if !r.set.ReloadForce && !slices.Contains(r.set.Topics(), topic) {
			return connectapi.ConfigError("reload.force", fmt.Errorf("index %s also has documents of topic %s, which "+
				"would be lost: cancel the reload, and start it again with that topic, or with force", served, topic))
		}
	}
	return nil
}
