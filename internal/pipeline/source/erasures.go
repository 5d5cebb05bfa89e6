package source

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests/erasures"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

func refuseKeys(format string, args ...any) error {
	return &tablescan.Problem{Code: erasures.ErrRefused.Code, Message: fmt.Sprintf(format, args...)}
}

// locateKeys handles [erasures.Locate].
func (s *scanSession) locateKeys(ctx context.Context, r erasures.Keys) (none erasures.Places, _ error) {
	topic, err := onTask(ctx, s.engine, atOnce, func(context.Context, Log) (string, error) {
		return s.engine.streams.topicToForget(r.Table)
	})
	if err != nil {
		return none, err
	}
	if _, err := s.open(ctx, topic); err != nil {
		return none, err
	}

	keys, err := s.replicatedKeys(r.Keys)
	if err != nil {
		return none, err
	}
	if err := s.checkKeysAreGone(ctx, keys); err != nil {
		return none, err
	}
	return onStream(ctx, s, atOnce, func(_ context.Context, _ Log, stream *tableStream) (erasures.Places, error) {
		return s.engine.placesOf(stream, r.Keys, keys)
	})
}

// topicToForget returns the stream with the rows of a table, which is named as in the targets or as in the source. The
// name of documents stands for their root.
func (set *Streams) topicToForget(table string) (string, error) {
	isNamed := func(name tablestream.Name) bool { return table == name.Table || table == name.String() }

	found := map[string]*tableStream{}
	for _, s := range set.sorted() {
		if !isNamed(s.name) && !slices.ContainsFunc(s.members, func(t *sourceTable) bool { return isNamed(t.Name) }) {
			continue
		}
		if s.document != nil && s.document.Root != nil {
			s = set.byTopic[set.topicOf(set.targetOf(s.document.Root.Name))]
		}
		if s != nil {
			found[strings.TrimSuffix(s.name.String(), silentSuffix)] = s
		}
	}

	switch names := slices.Sorted(maps.Keys(found)); {
	case len(names) == 0:
		return "", refuseKeys("the pipeline has no table %.100q", table)
	case len(names) > 1:
		return "", refuseKeys("the name %s is ambiguous: write %s or %s", table, names[0], names[1])
	case found[names[0]].isDropped():
		return "", refuseKeys("the source has dropped table %s, so it can't be asked for the keys. Drop the targets' tables",
			table)
	default:
		return found[names[0]].route.Topic, nil
	}
}

// replicatedKeys returns the keys that the targets have for those which a user has given.
func (s *scanSession) replicatedKeys(given []map[string]string) (keys []tablescan.Tuple, _ error) {
	if len(s.definition.Key) == 0 || len(s.members) == 0 {
		return nil, refuseKeys("the table has no key, so its rows can't be told apart. Remove its past with keep")
	}

	columns := slices.Sorted(slices.Values(s.members[0].Projection.KeyNames()))
	for i, values := range given {
		if !s.members[0].Projection.TakesKey(values) {
			return nil, refuseKeys("key number %d must have exactly these columns: %s", i+1, strings.Join(columns, ", "))
		}
		at := slices.IndexFunc(s.members, func(m tableread.Member) bool { return m.Projection.HasShardOf(values) })
		if at < 0 {
			return nil, refuseKeys("the _shard of key number %d names no table of the source. Give it as the targets have it", i+1)
		}

		key, err := s.members[at].Projection.ReplicatedKey(values)
		if err != nil {
			return nil, refuseKeys("key number %d is wrong: %v", i+1, err)
		}
		keys = append(keys, key)
	}
	return keys, nil
}

func (s *scanSession) checkKeysAreGone(ctx context.Context, keys []tablescan.Tuple) error {
	filter, err := tablescan.NewFilter(s.definition, &tablescan.Match{Values: keys})
	if err != nil {
		return err
	}

	exists := map[tablescan.Tuple]bool{}
	read := sourcedb.TableRead{NeedsStreamed: true, Filter: filter}
	err = s.read(ctx, read, 0, func(_ streamformat.Change, row *tablescan.Row) error {
		exists[tablescan.Tuple(row.AppendKey(nil, s.definition.Key))] = true
		return nil
	})
	if first := slices.IndexFunc(keys, func(key tablescan.Tuple) bool { return exists[key] }); first >= 0 {
		return refuseKeys("the source still has %d of the keys, beginning with key number %d. Delete those rows there",
			len(exists), first+1)
	}
	return err
}

// placesOf returns the stream of some keys, unless it is silent, and the documents that may have embedded their rows.
func (e *Engine) placesOf(
	stream *tableStream, given []map[string]string, keys []tablescan.Tuple,
) (result erasures.Places, _ error) {
	members := e.openTable(stream).members
	placeOf := func(s *tableStream) erasures.Place {
		place := erasures.Place{Stream: erasures.Stream{Topic: s.route.Topic, Name: s.name}}
		if slices.ContainsFunc(stream.definition.Key, members[0].Projection.IsMasked) {
			place.SecretID = stream.definition.SecretID
		}
		return place
	}

	if !stream.isSilent {
		place, match := placeOf(stream), erasures.Match{Keys: keys}
		for _, i := range stream.definition.Key {
			c := stream.definition.Columns[i]
			match.Fields = append(match.Fields, erasures.Field{Name: c.Name, RenamedFrom: c.RenamedFrom})
		}
		place.Former = erasures.Stream{Topic: stream.definition.FormerTopic, Name: stream.definition.FormerName}
		place.Matches = []erasures.Match{match}
		result.Places = append(result.Places, place)
	}

	for _, s := range e.streams.sorted() {
		if s.document == nil {
			continue
		}
		if s.document.Plan == nil {
			return result, refuseKeys("the documents %s are paused, and may embed the rows. Correct their definition first", s.name)
		}

		place := placeOf(s)
		for _, m := range members {
			own := slices.DeleteFunc(slices.Clone(given), func(key map[string]string) bool { return !m.Projection.HasShardOf(key) })
			if len(own) == 0 {
				continue
			}
			if err := s.document.Plan.Locate(&place, m.Name, own); err != nil {
				return result, err
			}
		}
		if len(place.Matches)+len(place.Keyless) > 0 {
			result.Places = append(result.Places, place)
		}
	}
	return result, nil
}
