package searchtarget

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
)

const (
	// infix (I5) has no hyphen, since the built-in templates for logs-*-* and metrics-*-* allow only data streams.
	infix         = "_replica."
	suffixDigits  = 12
	maxTableBytes = 255 - len(infix) - suffixDigits

	hiddenSetting = "index.hidden"
	shardsSetting = "index.number_of_shards"
)

var ownIndex = regexp.MustCompile(fmt.Sprintf("%s[0-9a-f]{%d}$", regexp.QuoteMeta(infix), suffixDigits))

func newIndexName(table string) string {
	var suffix [suffixDigits / 2]byte
	_, _ = rand.Read(suffix[:]) // it never fails
	return table + infix + hex.EncodeToString(suffix[:])
}

func stagingAlias(table string) string { return table + infix + "staging" }
func retiredAlias(table string) string { return table + infix + "retired" }

// aliasOf returns the alias through which the rows of a table are written.
func aliasOf(table *replica.Table) string {
	if table.IsStaged {
		return stagingAlias(table.Name.Table)
	}
	return table.Name.Table
}

// indices are those that a name stands for, by their own names.
type indices map[string]cluster.Index

// own returns the name of the index that this package has created, or "".
func (found indices) own() string {
	for name := range found {
		if ownIndex.MatchString(name) {
			return name
		}
	}
	return ""
}

func (found indices) areForeign() bool { return len(found) > 0 && found.own() == "" }

// resolve returns the indices of a name, without the fields of their mappings.
func (t *Target) resolve(ctx context.Context, name string) (found indices, err error) {
	err = t.call(ctx, "reading index "+name, esapi.IndicesGetRequest{
		Index:        cluster.InPath(name),
		FlatSettings: esapi.BoolPtr(true),
		FilterPath:   []string{"*.aliases", "*.settings", "*.mappings._meta.penstock_settings"},
	}, &found)
	if errors.Is(err, errNoIndex) {
		return nil, nil
	}
	return found, err
}

// resolveOwn returns the index that this package has created for an alias.
func (t *Target) resolveOwn(ctx context.Context, alias string) (string, error) {
	found, err := t.resolve(ctx, alias)
	if err == nil && found.own() == "" {
		err = errNoIndex
	}
	return found.own(), err
}

func newSettings() map[string]any {
	return map[string]any{"index.number_of_shards": 1, "index.auto_expand_replicas": "0-1"}
}

// unfitSettings begin the names of the settings that an adopted index may have, and a replica can't: it needs its own _source
// (I3), ids and number of shards, and must take writes.
var unfitSettings = []string{
	"index.mode", "index.mapping.source.", "index.derived_source.", "index.time_series.", "index.routing_path", "index.downsample.",
	"index.routing_partition_size", "index.number_of_routing_shards", "index.append_only.",
	"index.frozen", "index.store.", "index.xpack.ccr.", "index.plugins.replication.", "archived.",
}

// rolloverSettings begin the names of those that belong to a series of indices, whose policy would move the table's alias or
// delete its index.
var rolloverSettings = []string{"index.lifecycle.", "index.plugins.index_state_management.", "index.opendistro.index_state_management."}

// inheritSettings returns the settings that an index passes on to the next one of its table.
func inheritSettings(from cluster.Index) map[string]any {
	settings := from.SettingsForSuccessor()
	isRolledOver := slices.ContainsFunc(rolloverSettings, func(prefix string) bool { return settings[prefix+"rollover_alias"] != nil })
	maps.DeleteFunc(settings, func(name string, value any) bool {
		return value == loadRefresh || cluster.HasAnyPrefix(name, unfitSettings) || isRolledOver && cluster.HasAnyPrefix(name, rolloverSettings)
	})
	forgetUserSettings(settings, from)
	return settings
}

// raiseLimit sets a limit of an index, unless it has inherited a higher one.
func raiseLimit(settings map[string]any, name string, limit int) {
	if inherited, _ := strconv.Atoi(fmt.Sprint(settings[name])); inherited < limit {
		settings[name] = limit
	}
}

// definitionOf returns an index for a table, with the settings of the one that it has now. bytes is the source's estimate
// of the table, or 0.
func (t *Target) definitionOf(ctx context.Context, table *replica.Table, present indices, bytes int64) (cluster.Index, error) {
	const maxFields = 10_000 // MySQL allows 4,096 columns, and some have two fields

	settings := newSettings()
	if len(present) > 0 {
		settings = inheritSettings(present[slices.Max(slices.Collect(maps.Keys(present)))])
	}
	sizeShards(settings, bytes)
	raiseLimit(settings, "index.mapping.total_fields.limit", maxFields)

	mappings := mappingOf(table.Columns)
	err := t.adaptToServer(ctx, table.Columns, mapping.Properties(mappings), settings)
	addUserSettings(settings, table.Columns)
	return cluster.Index{Mappings: mappings, Settings: settings}, err
}

// sizeShards sets the number of shards to one for each 30 GB, if it is 1. Any other number is somebody's choice, and stays.
func sizeShards(settings map[string]any, bytes int64) {
	const shardBytes, maxShards = 30_000_000_000, 1024 // the server allows no more

	count, isSet := settings[shardsSetting]
	if bytes > shardBytes && isSet && fmt.Sprint(count) == "1" {
		settings[shardsSetting] = min((bytes-1)/shardBytes+1, maxShards)
	}
}

func (t *Target) createIndex(ctx context.Context, index string, definition cluster.Index) error {
	return t.requestIndex(ctx, "creating index "+index, index, definition)
}

// requestIndex asks for a new index, with the settings that a hosted service demands.
func (t *Target) requestIndex(ctx context.Context, doing, index string, definition cluster.Index) error {
	described, _ := definition.Mappings["_meta"].(meta)
	for {
		request := esapi.IndicesCreateRequest{Index: url.PathEscape(index), Body: cluster.JSONBody(definition)}
		if err := t.call(ctx, doing, request, nil); !adaptSettings(definition.Settings, described.Settings, err) {
			return err
		}
	}
}

// stage creates the staging index of a table, and returns the indices that the table has now.
func (t *Target) stage(ctx context.Context, table *replica.Table, bytes int64) (indices, error) {
	name := table.Name.Table
	t.isSlowed.Delete(stagingAlias(name))
	if err := t.dropStaging(ctx, name); err != nil {
		return nil, err
	}
	present, err := t.resolve(ctx, name)
	if err != nil {
		return nil, err
	}

	definition, err := t.definitionOf(ctx, table, present, bytes)
	if err != nil {
		return nil, err
	}
	if err := t.applyTemplates(ctx, table, definition); err != nil {
		return nil, err
	}
	if err := t.keepAdditions(ctx, table, present.own(), definition.Mappings); err != nil {
		return nil, err
	}
	if err := t.keepPreparedFields(ctx, table, mapping.Properties(definition.Mappings)); err != nil {
		return nil, err
	}
	definition.Settings[hiddenSetting] = true // searches with a wildcard must not find each document twice
	definition.Aliases = map[string]map[string]any{stagingAlias(name): asWriteIndex(object{"is_hidden": true})}
	return present, t.createTableIndex(ctx, table, definition)
}

// dropStaging deletes the staging index of a table, and one that an interrupted swap has left.
func (t *Target) dropStaging(ctx context.Context, table string) error {
	if err := t.dropOwn(ctx, retiredAlias(table)); err != nil {
		return err
	}
	return t.dropOwn(ctx, stagingAlias(table))
}

// dropOwn deletes the indices of an alias that this package has created.
func (t *Target) dropOwn(ctx context.Context, alias string) error {
	found, err := t.resolve(ctx, alias)
	if err != nil {
		return err
	}

	for index := range found {
		if !ownIndex.MatchString(index) {
			continue
		}
		request := esapi.IndicesDeleteRequest{Index: cluster.InPath(index)}
		if err := t.call(ctx, "deleting index "+index, request, nil); err != nil {
			return err
		}
	}
	return nil
}

// aliasAction is a part of a request that changes aliases at once.
type aliasAction map[string]map[string]any

func addAlias(index, alias string, properties map[string]any) aliasAction {
	action := map[string]any{"index": index, "alias": alias}
	maps.Copy(action, properties)
	return aliasAction{"add": action}
}

// asWriteIndex returns the properties of an alias with the one that makes the server refuse a second index for it (I7).
func asWriteIndex(properties map[string]any) map[string]any {
	extended := map[string]any{}
	maps.Copy(extended, properties)
	extended["is_write_index"] = true
	return extended
}

func removeAlias(index, alias string) aliasAction {
	return aliasAction{"remove": {"index": index, "alias": alias}}
}

func (t *Target) changeAliases(ctx context.Context, table string, actions ...aliasAction) error {
	request := esapi.IndicesUpdateAliasesRequest{Body: cluster.JSONBody(map[string]any{"actions": actions})}
	return t.call(ctx, "moving alias "+table, request, nil)
}

// swap gives the staging index all aliases of a table's index, and deletes that. An adopted alias only leaves its indices.
//
// The old index is deleted by a later request. A server drops the shards before it routes searches by the new aliases, so those
// in between would fail.
func (t *Target) swap(ctx context.Context, table string) error {
	found, err := t.resolve(ctx, stagingAlias(table))
	staged := found.own()
	if err != nil || staged == "" {
		return cmp.Or(err, errNoIndex)
	}
	if err := t.restoreRefreshes(ctx, found); err != nil {
		return err
	}
	if err := t.refresh(ctx, staged); err != nil {
		return err
	}
	present, err := t.resolve(ctx, table)
	if err != nil {
		return err
	}

	aliases := map[string]map[string]any{table: nil}
	actions := []aliasAction{removeAlias(staged, stagingAlias(table))}
	for name, index := range present {
		if name != table && !ownIndex.MatchString(name) {
			actions = append(actions, removeAlias(name, table))
			continue
		}
		maps.Copy(aliases, index.Aliases)
		if name == table { // the alias needs its name
			actions = append(actions, aliasAction{"remove_index": {"index": name}})
			continue
		}
		for alias := range index.Aliases {
			actions = append(actions, removeAlias(name, alias))
		}
		actions = append(actions, addAlias(name, retiredAlias(table), map[string]any{"is_hidden": true}))
	}
	maps.DeleteFunc(aliases, func(alias string, _ map[string]any) bool { return writerAlias.MatchString(alias) })
	aliases[table] = asWriteIndex(aliases[table])
	for alias, properties := range aliases {
		actions = append(actions, addAlias(staged, alias, properties))
	}
	if err := t.changeAliases(ctx, table, actions...); err != nil {
		return err
	}
	if err := t.dropOwn(ctx, retiredAlias(table)); err != nil {
		return err
	}
	return t.show(ctx, staged)
}

// show lets searches with a wildcard find an index.
func (t *Target) show(ctx context.Context, index string) error {
	body := cluster.JSONBody(map[string]any{hiddenSetting: false})
	return t.call(ctx, "showing index "+index, esapi.IndicesPutSettingsRequest{Index: cluster.InPath(index), Body: body}, nil)
}
