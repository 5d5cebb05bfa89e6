package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
	"github.com/penstockio/penstock/internal/javaregexp"
)

// router finds the tables of records. It is not safe for concurrent use.
type router struct {
	tables    []string
	patterns  []*javaregexp.Regexp // for each table, if there is a field
	field     []string
	isDynamic bool
	namespace string

	lastTopic string
	found     []string // for the last record
}

func newRouter(cfg *Config) (*router, error) {
	r := &router{tables: cfg.Tables, isDynamic: cfg.IsDynamic, namespace: cfg.Namespace}
	if cfg.RouteField != "" {
		r.field = strings.Split(cfg.RouteField, ".")
	}

	switch {
	case r.isDynamic && len(r.tables) > 0:
		return nil, connectapi.ConfigErrorf("iceberg.tables",
			"the tables can't be listed if iceberg.tables.dynamic-enabled is true")
	case r.isDynamic && r.field == nil:
		return nil, connectapi.ConfigErrorf("iceberg.tables.route-field",
			"iceberg.tables.dynamic-enabled needs the field that names the table")
	case r.field != nil && !r.isDynamic && len(r.tables) == 0:
		return nil, connectapi.ConfigErrorf("iceberg.tables.route-field",
			"the field needs iceberg.tables or iceberg.tables.dynamic-enabled")
	case r.namespace != "" && (r.isDynamic || len(r.tables) > 0):
		return nil, connectapi.ConfigErrorf("iceberg.tables.namespace",
			"it is only for tables that are named after their topic")
	case r.namespace != "" && tables.CheckName(r.namespace+".table") != nil:
		return nil, connectapi.ConfigErrorf("iceberg.tables.namespace",
			"%q has other characters than letters, digits, _ and -", r.namespace)
	}

	var errs []error
	for _, name := range r.tables {
		errs = append(errs, r.addTable(cfg, name))
	}
	return r, errors.Join(errs...)
}

func (r *router) addTable(cfg *Config, name string) error {
	if err := tables.CheckName(name); err != nil {
		return connectapi.ConfigError("iceberg.tables", err)
	}

	key := "iceberg.table." + name + ".route-regex"
	switch text, isSet := cfg.Raw[key]; {
	case r.field == nil && isSet:
		return connectapi.ConfigErrorf("iceberg.tables.route-field", "%s needs the field whose value it matches", key)
	case r.field == nil:
		return nil
	case !isSet:
		return connectapi.ConfigErrorf("iceberg.tables", "table %s would get no records: set %s", name, key)
	default:
		pattern, err := javaregexp.Compile(text)
		if err != nil {
			return connectapi.ConfigError(key, err)
		}
		r.patterns = append(r.patterns, pattern)
		return nil
	}
}

// tablesOf returns the names of a topic's tables, if there is no field to route by. They are valid until the next call.
func (r *router) tablesOf(topic string) ([]string, error) {
	switch {
	case len(r.tables) > 0:
		return r.tables, nil
	case topic == r.lastTopic:
		return r.found, nil
	}

	name := r.tableOfTopic(topic)
	if err := tables.CheckName(name); err != nil {
		return nil, fmt.Errorf("naming the table after the topic: %w", err)
	}

	r.lastTopic, r.found = topic, []string{name}
	return r.found, nil
}

func (r *router) namesAfterTopics() bool {
	return r.field == nil && len(r.tables) == 0
}

func (r *router) tableOfTopic(topic string) string {
	namespace, name := "default", topic
	if dot := strings.LastIndex(topic, "."); dot >= 0 {
		namespace, name = strings.ReplaceAll(topic[:dot], ".", "_"), topic[dot+1:]
	}
	return cmp.Or(r.namespace, namespace) + "." + name
}

// tablesByField returns the names of the tables that a field of the value names. They are valid until the next call.
func (r *router) tablesByField(value connectapi.Value, field []string) ([]string, error) {
	text, err := textAt(value, field)
	if err != nil {
		return nil, fmt.Errorf("reading iceberg.tables.route-field: %w", err)
	}

	r.found = r.found[:0]
	if r.isDynamic {
		r.found = append(r.found, strings.ToLower(text))
		return r.found, tables.CheckName(r.found[0])
	}

	for i, pattern := range r.patterns {
		isMatch, err := pattern.Matches(text)
		if err != nil {
			return nil, err
		}
		if isMatch {
			r.found = append(r.found, r.tables[i])
		}
	}
	if len(r.found) == 0 {
		return nil, fmt.Errorf("no route-regex matches %.100q. Add a table for it, or drop such records with the transform Filter", text)
	}
	return r.found, nil
}

// writeByField writes an event into the tables that iceberg.tables.route-field names.
func (t *task) writeByField(ctx context.Context, e *event, value connectapi.Value) error {
	if value.IsNull() {
		t.noteTombstone(e)
		return nil
	}

	r, field := t.settings.router, t.settings.router.field
	isInRow := !e.envelope.IsNull() && field[0] == "after"
	if isInRow && e.operation == truncateTable && !r.isDynamic { // its rows may be in any of the tables
		return t.writeTo(ctx, r.tables, e)
	}
	if isInRow && e.operation == deleteRow {
		value, field = e.row, field[1:]
	}
	names, err := r.tablesByField(value, field)
	if err != nil {
		return table.Reject(err)
	}

	if isInRow && isPresentStruct(e.before) {
		names = slices.Clone(names)
		if err := t.deleteMovedRow(ctx, e, names); err != nil {
			return err
		}
	} else if e.envelope.IsNull() && (e.operation == upsertRow || e.keyedOperation == upsertRow && t.settings.hasIDColumns) {
		t.noteBlindUpsert(e, field)
	} else if isInRow && e.lacksBefore() {
		t.noteBlindUpsert(e, field[1:])
	} else if isInRow && e.isRead && !t.hasSeenRoutedSnapshot {
		t.noteRoutedSnapshot(e, field[1:])
	}
	return t.writeTo(ctx, names, e)
}

// deleteMovedRow deletes the row of an update from the tables that it was in before, and does not stay in.
func (t *task) deleteMovedRow(ctx context.Context, e *event, staysIn []string) error {
	r := t.settings.router
	wasIn, err := r.tablesByField(e.before, r.field[1:])
	if err != nil {
		return nil //nolint:nilerr // the old row was refused for the same reason, so it is in no table
	}

	deletion := *e
	deletion.operation, deletion.row, deletion.before = deleteRow, e.before, connectapi.Value{}
	left := slices.DeleteFunc(wasIn, func(name string) bool { return slices.Contains(staysIn, name) })
	return t.writeTo(ctx, left, &deletion)
}

const routeByEnvelope = "Route change events with an envelope that has the field before " +
	"(iceberg.tables.route-field=after.FIELD), or by their topic"

// noteTombstone warns if a tombstone, which has no field to be routed by, is all that tells of a delete.
func (t *task) noteTombstone(e *event) {
	if followsDelete := t.events.hasDeleteRecords || t.settings.CDCField != ""; !followsDelete {
		t.status.warnOnce("", table.CodeDeletesLost, "the tables keep rows that topic %s has deleted, because a tombstone has no field %s that names its table. "+
			"If that is intended, set iceberg.tables.write-mode=append. Otherwise: %s. Then: %s",
			e.origin.Topic, t.settings.RouteField, routeByEnvelope, startAgain)
	}
}

// noteBlindUpsert is called for a change that does not say what its row was before. It warns that a row can move to another
// table unseen, unless the field of the row that names its table is part of its key.
func (t *task) noteBlindUpsert(e *event, field []string) {
	if t.hasSeenBlindUpsert {
		return
	}
	t.hasSeenBlindUpsert = true

	if _, err := e.key.Field(field...); err != nil || e.key.IsNull() {
		t.status.showOnce("", codeRowsMove, "a row whose field %s changes will also stay in its old table, because the records do not "+
			"say what the field was before. If it can change: %s", t.settings.RouteField, routeByEnvelope)
	}
}

// noteRoutedSnapshot warns if a table is loaded again, unless the field that names a row's table is part of its key.
func (t *task) noteRoutedSnapshot(e *event, field []string) {
	if mark, _ := textAt(e.envelope, snapshotMarkPath); mark != "incremental" {
		return
	}
	t.hasSeenRoutedSnapshot = true

	if _, err := e.key.Field(field...); err != nil || e.key.IsNull() {
		t.status.showOnce("", table.CodeOlderRows, "the source loads topic %s again. A row whose field %s has changed without an event also stays "+
			"in its old table. If changes were skipped: %s", e.origin.Topic, t.settings.RouteField, startAgain)
	}
}

// textAt returns a field as text. It is empty for null.
func textAt(value connectapi.Value, path []string) (string, error) {
	field, err := value.Field(path...)
	if err != nil || field.IsNull() {
		return "", err
	}

	text, err := field.AppendText(nil)
	return string(text), err
}
