package searchtarget

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
)

// The columns of joined documents may have the rows of other tables, and settings of the user's.

// embeddedIn returns the struct of the rows that a column embeds, or nil.
func embeddedIn(t *table.Type) *table.Type {
	if t.Kind == table.Array {
		t = t.Elem
	}
	if t.Kind == table.Struct && t.Schema.Name() == tablestream.EmbeddedName {
		return t
	}
	return nil
}

// settingsIn returns the settings in a parameter of a type.
func settingsIn(t *table.Type, parameter string) (settings map[string]string) {
	if text, isSet := t.Schema.Parameter(parameter); isSet {
		_ = json.Unmarshal([]byte(text), &settings) // the source has encoded it
	}
	return settings
}

// addUserMapping adds the user's settings to a field. A dot in a name leads into an object, as in fields.raw.type.
func addUserMapping(field map[string]any, t *table.Type) {
	settings := settingsIn(t, tablestream.MappingParameter)
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		parts, within := strings.Split(name, "."), field
		for _, part := range parts[:len(parts)-1] {
			inner, exists := within[part].(map[string]any)
			if !exists {
				inner = map[string]any{}
				within[part] = inner
			}
			within = inner
		}
		if name != "type" { // it is the native type
			within[parts[len(parts)-1]] = settings[name]
		}
	}
}

// addUserSettings adds the settings that the documents of a table need, and those of the user's.
func addUserSettings(settings map[string]any, columns []replica.Column) {
	const maxNestedFields, maxNestedObjects = 1000, 15_000_000 // the source limits the size of a document
	for _, c := range columns {
		if embeddedIn(c.Type) != nil {
			raiseLimit(settings, "index.mapping.nested_fields.limit", maxNestedFields)
			raiseLimit(settings, "index.mapping.nested_objects.limit", maxNestedObjects)
		}
	}

	maps.Copy(settings, userSettings(columns))
}

// userSettings returns what index_settings sets, by full names.
func userSettings(columns []replica.Column) map[string]any {
	settings := map[string]any{}
	for _, c := range columns {
		for name, value := range settingsIn(c.Type, tablestream.IndexSettingsParameter) {
			name = "index." + strings.TrimPrefix(name, "index.")
			if settings[name] = value; name == "index.number_of_replicas" {
				settings["index.auto_expand_replicas"] = false
			}
		}
	}
	return settings
}

// forgetUserSettings removes what an earlier index_settings has set, so that a successor does not inherit it.
func forgetUserSettings(settings map[string]any, of cluster.Index) {
	meta, _ := of.Mappings["_meta"].(map[string]any)
	names, _ := meta["penstock_settings"].([]any)
	for _, item := range names {
		name, _ := item.(string)
		delete(settings, name)
		if value, hasDefault := newSettings()[name]; hasDefault {
			settings[name] = value
		}
	}
}

func hasUserSettings(t *table.Type) bool {
	return settingsIn(t, tablestream.MappingParameter) != nil || settingsIn(t, tablestream.IndexSettingsParameter) != nil
}

// blameUser returns a rejection if an index or a field could not be created, and the user's settings may be why.
func blameUser(of *replica.Table, err error) error {
	hasSettings := func(t *table.Type) bool { return hasOwnForm(t) || hasUserSettings(t) }
	_, isInvalid := errors.AsType[invalidError](err)
	if !isInvalid || !slices.ContainsFunc(of.Columns, func(c replica.Column) bool { return c.Type.Contains(hasSettings) }) {
		return err
	}
	if strings.Contains(strings.ToLower(err.Error()), "no handler for type") {
		return table.Reject(fmt.Errorf("%w. Correct mapping, or give the column a type there that this server has", err))
	}
	return table.Reject(fmt.Errorf("%w. Correct mapping or index_settings in the pipeline's file", err))
}
