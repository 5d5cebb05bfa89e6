package indices

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"time"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/checks"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
)

// RecallWarnings warns of the losses and changes of keys that earlier tasks have noted, since no record may come for a
// long time. If the configuration does not tell the indices, it looks for the connector's name in the notes of all.
// Then it withdraws the warnings that a rebuild of an earlier release has fixed, and gives the worker mendedTime to see
// that. It takes the lock.
func (x *Manager) RecallWarnings(ctx context.Context, mendedTime time.Duration) {
	request := esapi.IndicesGetMappingRequest{
		IgnoreUnavailable: esapi.BoolPtr(true),
	}
	for _, note := range []string{notes.KindKeys, notes.KindLoss, notes.KindMended, notes.KindHistories} {
		request.FilterPath = append(request.FilterPath, "**._meta.penstock."+note)
	}
	const maxNamed = 10 // their names must fit into a URL
	known := x.env.Set.KnownIndices()
	request.Index = []string{"*"}
	if len(known) > 0 && len(known) <= maxNamed {
		request.Index = nil
		for _, index := range known {
			request.Index = append(request.Index, url.PathEscape(index))
		}
	}

	var byIndex map[string]cluster.Index
	err := x.env.QuietAdmin.Call(ctx, "reading the notes of indices", func() esapi.Request { return request }, &byIndex)
	if err != nil && ctx.Err() == nil {
		x.env.Log.Info("an earlier loss of an index or change of key fields is only shown after the next record",
			"error", err.Error())
	}

	var mended []string
	reads := x.env.Set.TopicMatcher()
	isOwn := func(connector string) bool { return connector != "" && connector == x.env.Set.SinkName() }
	for index, definition := range byIndex {
		// A connector of other workers may have the same name.
		topics := slices.Collect(maps.Keys(notes.HistoriesIn(definition.Mappings)))
		if len(topics) > 0 && !slices.Contains(known, config.ServedNameOf(index)) && !slices.ContainsFunc(topics, reads) {
			continue
		}

		if note := notes.Get[notes.Mended](definition.Mappings, notes.KindMended); isOwn(note.Connector) && len(note.Warnings) > 0 {
			mended = append(mended, index)
			for _, beginning := range note.Warnings {
				x.env.Status.Resolve(connectapi.Resolution{MessagePrefix: beginning})
			}
		}
		if l := notes.LossIn(definition.Mappings); l != nil && isOwn(l.Connector) {
			x.warnOfLoss(l)
		}
		for topic, note := range notes.Get[map[string]notes.Key](definition.Mappings, notes.KindKeys) {
			if isOwn(note.Connector) {
				checks.WarnOfKeyChange(x.env, index, topic, note)
			}
		}
	}

	if len(mended) > 0 && backoff.Sleep(ctx, mendedTime) == nil {
		x.dropMendedNotes(ctx, mended)
	}
}

// dropMendedNotes removes the notes that a task has passed on, so that later warnings with the same texts stay.
func (x *Manager) dropMendedNotes(ctx context.Context, names []string) {
	for _, index := range names {
		x.parts.Lock.Lock() // for other notes in the same mapping
		err := x.env.ChangeNotes(ctx, index, func(current cluster.Mappings) mapping.Mapping {
			return notes.With(current.Newest, notes.KindMended, nil)
		})
		x.parts.Lock.Unlock()

		if err != nil && ctx.Err() == nil {
			x.env.Log.Warn("the note of a rebuild can't be removed, so a restart may remove warnings about the index from the status",
				"index", index, "error", err.Error())
		}
	}
}
