package elasticsearch

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// An upsert changes only the fields that a record has. So documents keep the value of a column that was dropped, renamed or
// excluded, whatever is sent later. The column may go while no task runs, so the mapping notes the last ones of each topic:
//
//	{"penstock": {"columns": {"orders": {"names": ["id", "total"], "partition": 0, "offset": 7, "time": 1700000000000}}}}
//
// The note also says which record has had these columns first. An older record, from a partition that is behind or from
// a replay, lacks the columns that were added since. So it is not compared with the note, and does not replace it.
//
// The name of a schema tells whether records are the rows of a table. Records without one count as rows until a member that
// a partition has lost comes back.

const columnsNote = "columns"

// notedColumns is what an index notes about the records of a topic.
type notedColumns struct {
	Names     []string `json:"names"`
	IsPartial bool     `json:"partial,omitempty"` // records without a schema leave out members on purpose

	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
	Millis    int64 `json:"time"`
}

// isAfter reports whether the columns are those of a later record than the noted ones.
func (c notedColumns) isAfter(noted notedColumns) bool {
	return noted.Names == nil || c.Millis > noted.Millis || c.Partition == noted.Partition && c.Offset > noted.Offset
}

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

// checkStaleFields warns if the rows of a table have lost a column or have a map, and are written as upserts. The caller
// holds writeMu.
func (t *task) checkStaleFields(ctx context.Context, r *connectapi.Record, index string) {
	if t.set.writeOp != opUpdate || t.set.ignoresKey(r) { // without keys, each record has a document of its own
		return
	}

	tp, schema := partitionOf(r.Original), r.Value.Schema()
	seen := t.columns[tp]
	if seen == nil {
		seen = &seenColumns{}
		t.columns[tp] = seen
	}
	if schema != nil && schema != seen.checkedForMaps {
		seen.checkedForMaps = schema
		t.checkMergedMaps(schema, indexTopic{index, tp.Topic})
	}
	if seen.isAsBefore(schema, t.transcoder.document) {
		return
	}

	before, names := seen.names, columnsOf(schema, t.transcoder.document)
	seen.schema, seen.names = schema, names
	if before != nil && maps.Equal(before, names) {
		return
	}
	isPresent := func(name string) bool { return names[name] }
	hasReturned := schema == nil && slices.ContainsFunc(seen.lost, isPresent)

	columns := notedColumns{
		Names:     slices.Sorted(maps.Keys(names)),
		IsPartial: hasReturned,
		Partition: tp.Partition,
		Offset:    r.Original.Offset,
		Millis:    r.Time.UnixMilli(),
	}
	noted, err := t.noteColumns(ctx, indexTopic{index, tp.Topic}, columns)
	if err != nil {
		t.log.Warn("the columns can't be noted in the index, so one that goes while the task is stopped is not noticed",
			"topic", tp.Topic, "index", index, "error", err.Error())
	}
	if seen.isPartial = schema == nil && (hasReturned || noted.IsPartial); seen.isPartial {
		return
	}

	earlier := slices.Sorted(maps.Keys(before))
	if before == nil && columns.isAfter(noted) {
		earlier = noted.Names
	}
	if lost := slices.DeleteFunc(earlier, isPresent); len(lost) > 0 {
		seen.lost = append(seen.lost[max(0, len(seen.lost)-maxLostColumns):], lost...)
		t.warnOfStaleFields(ctx, r, index, lost)
	}
}

// checkMergedMaps warns if upserts have maps as objects, which Elasticsearch merges with those of the document.
func (t *task) checkMergedMaps(schema *connectapi.Schema, key indexTopic) {
	fields := t.set.mergedMaps(schema, "")
	if len(fields) == 0 {
		return
	}

	t.warnings.set("maps of "+key.topic, fmt.Sprintf("%sindex %s keeps entries that are removed from the map %.500s of topic %s, "+
		"because write.method=UPSERT merges objects. Unless you want that, set write.method=INSERT or compact.map.entries=false, "+
		"and run %s", connectapi.LastingPrefix, servedNameOf(key.index), strings.Join(fields, ", "), key.topic, t.set.reloadCommand()))
}

// mergedMaps returns the paths of the fields that are maps and become objects. It leaves out those in arrays, since an upsert
// replaces an array as a whole.
func (s *settings) mergedMaps(schema *connectapi.Schema, prefix string) (paths []string) {
	if kindOf(schema) != kindStruct {
		return nil
	}

	for _, field := range schema.Fields() {
		if kindOf(field.Schema) == kindObject && s.writesAsObject(field.Schema) {
			paths = append(paths, prefix+field.Name)
		}
		paths = append(paths, s.mergedMaps(field.Schema, prefix+field.Name+".")...)
	}
	return paths
}

// maxLostColumns is about how many lost columns of a partition a task remembers.
const maxLostColumns = 1000

func staleFieldsWarning(served string) string { return "index " + served + " keeps the old values" }

func (t *task) warnOfStaleFields(ctx context.Context, r *connectapi.Record, index string, lost []string) {
	topic, beginning := r.Original.Topic, staleFieldsWarning(servedNameOf(index))
	advice := "Nothing is wrong if the column was never dropped, and the source has only sent older records again. Else rebuild it: "
	if r.Value.Schema() == nil {
		advice = "That is right if records leave out fields on purpose. For the rows of a table, rebuild it: "
	}
	t.warnings.set("stale fields of "+topic, fmt.Sprintf("%s%s of %.500s, which topic %s no longer has, "+
		"because write.method=UPSERT removes no field. %s%s",
		connectapi.LastingPrefix, beginning, strings.Join(lost, ", "), topic, advice, t.set.snapshotReloadCommand()))

	if t.set.ReloadID != "" { // the column has gone during the reload, so the new index has it too
		t.dropMended(ctx, index, []string{beginning})
	}
}

// noteColumns notes the columns of a topic in an index, and returns what it has noted before.
func (t *task) noteColumns(ctx context.Context, key indexTopic, columns notedColumns) (earlier notedColumns, err error) {
	ctx, cancel := context.WithTimeout(ctx, noteLossTimeout)
	defer cancel()
	current, err := t.quietAdmin.readMapping(ctx, key.index)
	if err != nil {
		return earlier, err
	}

	meta, _ := current.newest["_meta"].(map[string]any)
	var notes map[string]notedColumns
	if err := json.NewDecoder(jsonBody(ownMeta(meta)[columnsNote])).Decode(&notes); err != nil || notes == nil {
		notes = map[string]notedColumns{} // notes that somebody has spoiled are written anew
	}
	earlier = notes[key.topic]
	isPartial := columns.IsPartial || earlier.IsPartial
	if !columns.isAfter(earlier) {
		columns = earlier
	}
	columns.IsPartial = isPartial
	if slices.Equal(earlier.Names, columns.Names) && earlier.IsPartial == columns.IsPartial {
		return earlier, nil
	}

	notes[key.topic] = columns
	return earlier, t.quietAdmin.putMapping(ctx, key.index, current, mapping{"_meta": withNote(meta, columnsNote, notes)})
}
