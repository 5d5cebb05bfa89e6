package checks

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/action"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/conditions"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/taskenv"
)

// An upsert changes only the fields that a record has. So documents keep the value of a column that was dropped, renamed or
// excluded, whatever is sent later. The column may go while no task runs, so the mapping notes the last ones of each topic.
//
// The note also says which record has had these columns first. An older record, from a partition that is behind or from
// a replay, lacks the columns that were added since. So it is not compared with the note, and does not replace it.
//
// The name of a schema tells whether records are the rows of a table. Records without one count as rows until a member that
// a partition has lost comes back.

// StaleFields notices that upserts leave the values of columns behind.
type StaleFields struct {
	env        *taskenv.Env
	transcoder *action.Transcoder
	columns    map[connectapi.TopicPartition]*seenColumns
}

// NewStaleFields returns the check for the records that a transcoder gets.
func NewStaleFields(env *taskenv.Env, transcoder *action.Transcoder) *StaleFields {
	return &StaleFields{env: env, transcoder: transcoder, columns: map[connectapi.TopicPartition]*seenColumns{}}
}

// Forget is called for a partition that the task no longer has.
func (f *StaleFields) Forget(tp connectapi.TopicPartition) { delete(f.columns, tp) }

// seenColumns is what a task knows of the records of a partition.
type seenColumns struct {
	schema    *connectapi.Schema // of the last record
	names     map[string]bool    // of the last record; nil before the first
	lost      []string
	isPartial bool

	checkedForMaps *connectapi.Schema
}

// isAsBefore reports whether a record needs no closer look.
func (c *seenColumns) isAsBefore(schema *connectapi.Schema, document []byte) bool {
	if schema != nil {
		return schema == c.schema || !strings.HasSuffix(schema.Name(), ".Value")
	}
	if c.isPartial {
		return true
	}

	count, areKnown := 0, c.names != nil
	for name := range gjson.ParseBytes(document).Keys() {
		count++
		areKnown = areKnown && c.names[name.Str]
	}
	return areKnown && count == len(c.names)
}

func columnsOf(schema *connectapi.Schema, document []byte) map[string]bool {
	names := map[string]bool{}
	if schema == nil {
		for name := range gjson.ParseBytes(document).Keys() {
			names[strings.Clone(name.Str)] = true
		}
		return names
	}

	for _, field := range schema.Fields() {
		names[field.Name] = true
	}
	return names
}

// Check warns if the rows of a table have lost a column or have a map, and are written as upserts.
func (f *StaleFields) Check(ctx context.Context, change *table.Change, index string, fields []mapping.Field) {
	r := change.Record
	if f.env.Set.WriteOp != cluster.OpUpdate || f.env.Set.IgnoresKey(r) { // without keys, each record has a document of its own
		return
	}

	tp, schema := change.Partition(), r.Value.Schema()
	seen := f.columns[tp]
	if seen == nil {
		seen = &seenColumns{}
		f.columns[tp] = seen
	}
	if schema != nil && schema != seen.checkedForMaps {
		seen.checkedForMaps = schema
		f.checkMergedMaps(fields, indexTopic{index, tp.Topic})
	}
	if seen.isAsBefore(schema, f.transcoder.Document) {
		return
	}

	before, names := seen.names, columnsOf(schema, f.transcoder.Document)
	seen.schema, seen.names = schema, names
	if before != nil && maps.Equal(before, names) {
		return
	}
	isPresent := func(name string) bool { return names[name] }
	hasReturned := schema == nil && slices.ContainsFunc(seen.lost, isPresent)

	columns := notes.Columns{
		Names:     slices.Sorted(maps.Keys(names)),
		IsPartial: hasReturned,
		Partition: tp.Partition,
		Offset:    r.Original.Offset,
		Millis:    r.Time.UnixMilli(),
	}
	noted, err := f.noteColumns(ctx, indexTopic{index, tp.Topic}, columns)
	if err != nil {
		f.env.Log.Warn("the columns can't be noted in the index, so one that goes while the task is stopped is not noticed",
			"topic", tp.Topic, "index", index, "error", err.Error())
	}
	if seen.isPartial = schema == nil && (hasReturned || noted.IsPartial); seen.isPartial {
		return
	}

	earlier := slices.Sorted(maps.Keys(before))
	if before == nil && columns.IsAfter(noted) {
		earlier = noted.Names
	}
	if lost := slices.DeleteFunc(earlier, isPresent); len(lost) > 0 {
		seen.lost = append(seen.lost[max(0, len(seen.lost)-maxLostColumns):], lost...)
		f.warnOfStaleFields(r, index, lost)
	}
}

// checkMergedMaps warns if upserts have maps as objects, which Elasticsearch merges with those of the document.
func (f *StaleFields) checkMergedMaps(fields []mapping.Field, key indexTopic) {
	if paths := mergedMaps(fields, ""); len(paths) > 0 {
		f.env.Warn(conditions.MapsMerged, conditions.SubjectOf(key.index, key.topic),
			"index %s keeps entries that are removed from the map %.500s of topic %s, because write.method=UPSERT "+
				"merges objects. Unless you want that, set write.method=INSERT, or for a map compact.map.entries=false, and "+
				"rebuild the index", config.ServedNameOf(key.index), strings.Join(paths, ", "), key.topic)
	}
}

// mergedMaps returns the paths of the maps and of the JSON columns that become objects. It leaves out those in arrays, since
// an upsert replaces an array as a whole.
func mergedMaps(fields []mapping.Field, prefix string) (paths []string) {
	for _, f := range fields {
		switch {
		case f.IsArray:
		case f.IsOpen():
			paths = append(paths, prefix+f.Name)
		case f.Type.Kind == table.Struct:
			paths = append(paths, mergedMaps(f.Fields, prefix+f.Name+".")...)
		}
	}
	return paths
}

// maxLostColumns is about how many lost columns of a partition a task remembers.
const maxLostColumns = 1000

func (f *StaleFields) warnOfStaleFields(r *connectapi.Record, index string, lost []string) {
	advice := "Nothing is wrong if the column was never dropped, and the source has only sent older records again. Otherwise"
	if r.Value.Schema() == nil {
		advice = "That is right if records leave out fields on purpose. For the rows of a table,"
	}
	f.env.Warn(conditions.StaleFields, conditions.SubjectOf(index, r.Original.Topic),
		"index %s keeps the old values of %.500s, which topic %s no longer has, because write.method=UPSERT removes no "+
			"field. %s rebuild the index from a snapshot",
		config.ServedNameOf(index), strings.Join(lost, ", "), r.Original.Topic, advice)
}

// noteColumns notes the columns of a topic in an index, and returns what it has noted before.
func (f *StaleFields) noteColumns(ctx context.Context, key indexTopic, columns notes.Columns) (earlier notes.Columns, err error) {
	err = f.env.ChangeNotes(ctx, key.index, func(current cluster.Mappings) mapping.Mapping {
		earlier = notes.Get[map[string]notes.Columns](current.Newest, notes.KindColumns)[key.topic]
		isPartial := columns.IsPartial || earlier.IsPartial
		if !columns.IsAfter(earlier) {
			columns = earlier
		}
		columns.IsPartial = isPartial

		if slices.Equal(earlier.Names, columns.Names) && earlier.IsPartial == columns.IsPartial {
			return nil
		}
		return notes.WithTopic(current.Newest, notes.KindColumns, key.topic, columns)
	})
	return earlier, err
}
