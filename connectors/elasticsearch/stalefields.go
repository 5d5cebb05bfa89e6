package elasticsearch

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// An upsert changes only the fields that a record has. So documents keep the value of a column that was dropped, renamed or
// excluded, whatever is sent later. The column may go while no task runs, so the mapping notes the last ones of each topic:
//
//	{"penstock": {"columns": {"orders": ["id", "total"]}}}

const columnsNote = "columns"

// checkStaleFields warns if the rows of a table have lost a column, and are written as upserts. Other records may be partial on
// purpose. The caller holds writeMu.
func (t *task) checkStaleFields(ctx context.Context, topic, index string, schema *connectapi.Schema) {
	if t.set.writeOp != opUpdate || schema == nil || t.rowSchemas[topic] == schema || !strings.HasSuffix(schema.Name(), ".Value") {
		return
	}
	columns, before := columnsOf(schema), t.rowSchemas[topic]
	t.rowSchemas[topic] = schema
	if before != nil && slices.Equal(columnsOf(before), columns) {
		return
	}

	earlier, err := t.noteColumns(ctx, topic, index, columns)
	if err != nil {
		t.log.Warn("the columns can't be noted in the index, so one that goes while the task is stopped is not noticed",
			"topic", topic, "index", index, "error", err.Error())
	}
	if before != nil { // the note may be from another task, which is further on
		earlier = columnsOf(before)
	}

	if lost := slices.DeleteFunc(earlier, func(name string) bool { return slices.Contains(columns, name) }); len(lost) > 0 {
		t.warnings.set("stale fields of "+topic, fmt.Sprintf("%sindex %s keeps the old values of %s, which topic %s no longer has, "+
			"because write.method=UPSERT removes no field. Rebuild it: %s",
			connectapi.LastingPrefix, servedNameOf(index), strings.Join(lost, ", "), topic, t.set.snapshotReloadCommand()))
	}
}

func columnsOf(schema *connectapi.Schema) (names []string) {
	for _, field := range schema.Fields() {
		names = append(names, field.Name)
	}
	return names
}

// noteColumns notes the columns of a topic in an index, and returns those that it has noted before.
func (t *task) noteColumns(ctx context.Context, topic, index string, columns []string) (earlier []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, noteLossTimeout)
	defer cancel()
	current, err := t.quiet.readMapping(ctx, index)
	if err != nil {
		return nil, err
	}

	meta, _ := current.newest["_meta"].(map[string]any)
	var notes map[string][]string
	if err := json.NewDecoder(jsonBody(ownMeta(meta)[columnsNote])).Decode(&notes); err != nil || notes == nil {
		notes = map[string][]string{} // notes that somebody has spoiled are written anew
	}
	if earlier = notes[topic]; slices.Equal(earlier, columns) {
		return earlier, nil
	}

	notes[topic] = columns
	return earlier, t.quiet.putMapping(ctx, index, current, mapping{"_meta": withNote(meta, columnsNote, notes)})
}
