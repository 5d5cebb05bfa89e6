package elasticsearch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
)

// In a reload, the worker runs a copy of a connector that has the key reload.id. The copy writes to new indices, whose
// names end with that id. When it has caught up, finishReload puts them in the place of the old ones.
// See docs/decisions/017-reload.md.

const reloadInfix = "-reload-"

// snapshotSourceKey is set by the worker if the copy reads a new snapshot. It names the source.
const snapshotSourceKey = "reload.snapshot.of"

// lacksDeletesKey is set by the worker if the deletes of that source do not reach the sink.
const lacksDeletesKey = "reload.lacks.deletes"

// restoredKey is set by the worker for the swap if a topic was restored from a backup, which no record may show yet.
const restoredKey = "reload.topic.restored"

// reloadSuffix returns what follows the served name in the name of a new index, or "" outside of a reload.
func (s *settings) reloadSuffix() string {
	if s.ReloadID == "" {
		return ""
	}
	return reloadInfix + s.ReloadID
}

// sinkName returns the name of the connector. In a reload, it returns that of the connector that is reloaded.
func (s *settings) sinkName() string { return cmp.Or(s.Raw["reload.of"], s.Raw["name"]) }

func (s *settings) reloadCommand() string { return "penstock connector reload " + s.sinkName() }

func (s *settings) snapshotReloadCommand() string { return s.reloadCommand() + " --from-snapshot auto" }

// rebuildAdvice returns the sentences that tell users how to rebuild an index.
func (s *settings) rebuildAdvice() string {
	if s.keepsEachChange() {
		return "To rebuild it from what its topic still has, run `" + s.reloadCommand() + "`"
	}
	return "To rebuild it from the table of a database, run `" + s.snapshotReloadCommand() + "`. Without that option it is " +
		"rebuilt from the topic, which may have lost records to retention, or still have truncated rows and dropped columns"
}

// commitOften asks for a commit each second until the task ends. The worker follows a reload by its committed offsets.
func (t *task) commitOften() {
	for backoff.Sleep(t.ctx, time.Second) == nil {
		t.host.RequestCommit()
	}
}

// indexDefinition is what Elasticsearch tells of an index, and what it takes to create one.
type indexDefinition struct {
	Aliases  map[string]map[string]any `json:"aliases,omitempty"`
	Mappings mapping                   `json:"mappings,omitempty"`
	Settings map[string]any            `json:"settings,omitempty"` // by their full names
}

// readServed returns the index that a name stands for. The name of that index is empty if there is none.
func (a *admin) readServed(ctx context.Context, served string) (index string, definition indexDefinition, err error) {
	var byName map[string]indexDefinition
	err = a.call(ctx, "reading index "+served, func() esapi.Request {
		return esapi.IndicesGetRequest{Index: inPath(served), FlatSettings: esapi.BoolPtr(true)}
	}, &byName)
	if hasStatus(err, http.StatusNotFound) {
		return "", definition, nil
	}
	if len(byName) > 1 {
		return "", definition, connectapi.ConfigError("reload.id",
			fmt.Errorf("%s stands for %d indices, and a reload can only replace one", served, len(byName)))
	}

	for index, definition := range byName {
		return index, definition, nil
	}
	return "", definition, err
}

// readOrCreateServed returns the definition of a served index. If that is missing, it creates an empty one, to which
// Elasticsearch applies its templates. They may not match the name of the successor.
func (a *admin) readOrCreateServed(ctx context.Context, served string) (indexDefinition, error) {
	index, definition, err := a.readServed(ctx, served)
	if err != nil || index != "" || a.set.resourceByTopic != nil {
		return definition, err
	}

	if _, err := a.createIndex(ctx, served, indexDefinition{}); err != nil {
		return definition, err
	}
	_, definition, err = a.readServed(ctx, served)
	return definition, err
}

// uncopiedSettings begin the names of the settings that belong to one index and not to its successor.
var uncopiedSettings = []string{
	"index.uuid", "index.creation_date", "index.provided_name", "index.version.", "index.history.", "index.blocks.",
	"index.resize.", "index.shrink.", "index.routing.allocation.initial_recovery.", "index.verified_",
	"index.lifecycle.indexing_complete",
}

// successorOf returns the definition of the index that will replace a served one. It keeps what users may have set up,
// such as shards, analyzers and the mapping. Only the fields in field.types change.
func (a *admin) successorOf(ctx context.Context, key indexTopic) (indexDefinition, error) {
	served := key.index
	old, err := a.readOrCreateServed(ctx, served)
	if err != nil {
		return indexDefinition{}, err
	}
	if err := a.set.checkAllTopicsAreReloaded(served, old.Mappings); err != nil {
		return indexDefinition{}, err
	}

	// Searches with a wildcard must not find each document twice.
	settings := map[string]any{"index.hidden": true}
	for name, value := range old.Settings {
		isCopied := !slices.ContainsFunc(uncopiedSettings, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
		if isCopied && name != "index.hidden" {
			settings[name] = value
		}
	}

	// The new index has no documents with earlier keys or columns, and lacks none.
	meta, _ := old.Mappings["_meta"].(map[string]any)
	delete(ownMeta(meta), keysNote)
	delete(ownMeta(meta), columnsNote)
	delete(ownMeta(meta), lossNote)

	// Nor has it any of the topics that a forced reload leaves out.
	histories, _ := ownMeta(meta)["histories"].(map[string]any)
	maps.DeleteFunc(histories, func(topic string, _ any) bool {
		return topic != key.topic && !slices.Contains(a.set.topics(), topic)
	})

	if old.Mappings, err = a.set.noteSnapshot(served, old.Mappings); err != nil {
		return indexDefinition{}, err
	}

	old.Mappings = a.set.noteMended(key, old.Mappings)
	removeNullValues(old.Mappings)

	a.set.chosenTypes.forTopic(key.topic, served).apply(served, "", propertiesOf(old.Mappings))
	return indexDefinition{Mappings: old.Mappings, Settings: settings}, nil
}

// snapshotNote is in the _meta of an index that was rebuilt from a snapshot.
const snapshotNote = "from_snapshot"

// noteSnapshot returns the mapping for the successor of an index. A snapshot removes what the topic still has, such as truncated
// rows, so it returns an error if a reload from the topic is to follow one.
func (s *settings) noteSnapshot(served string, m mapping) (mapping, error) {
	meta, _ := m["_meta"].(map[string]any)

	switch {
	case s.Raw[snapshotSourceKey] != "":
		noted := mapping{}
		maps.Copy(noted, m)
		noted["_meta"] = withNote(meta, snapshotNote, true)
		return noted, nil
	case ownMeta(meta)[snapshotNote] != nil && !s.ReloadForce:
		return nil, connectapi.ConfigError("reload.force", fmt.Errorf("index %s was rebuilt from a snapshot, and its topic may "+
			"still have rows or columns that are gone: cancel the reload, and start it again from a snapshot, or with force", served))
	}
	return m, nil
}

// checkAllTopicsAreReloaded returns an error if the mapping of an index notes a topic that the reload does not read.
func (s *settings) checkAllTopicsAreReloaded(served string, m mapping) error {
	_, notes := historiesIn(indexMapping{byIndex: map[string]mapping{served: m}})
	for _, topic := range slices.Sorted(maps.Keys(notes)) {
		if !s.ReloadForce && !slices.Contains(s.topics(), topic) {
			return connectapi.ConfigError("reload.force", fmt.Errorf("index %s also has documents of topic %s, which "+
				"would be lost: cancel the reload, and start it again with that topic, or with force", served, topic))
		}
	}
	return nil
}

// finishReload puts all new indices of a reload in the place of the old ones, in one atomic step. It can be repeated.
func finishReload(ctx context.Context, cfg Config) error {
	set, err := check(cfg, connectapi.ShapeOf(ctx))
	if err != nil {
		return err
	}
	client, err := newClient(set)
	if err != nil {
		return err
	}
	defer client.close()

	// The connector is stopped meanwhile, so it is better to fail than to wait for a server that is away.
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	a := &admin{set: set, client: client, newPause: func() pause { return pause{first: set.Backoff} }}
	a.reportWait = func(reason string) {
		if reason != "" {
			cancel(errors.New(reason))
		}
	}

	err = a.swapIndices(ctx)
	if errors.Is(err, context.Canceled) {
		return context.Cause(ctx)
	}
	return err
}

func (a *admin) swapIndices(ctx context.Context) error {
	const includingHidden = "open,hidden"
	suffix := a.set.reloadSuffix()
	pattern := []string{"*" + url.PathEscape(suffix)}

	if err := a.createUnwritten(ctx); err != nil {
		return err
	}

	var newIndices map[string]any
	err := a.call(ctx, "listing the new indices", func() esapi.Request {
		return esapi.IndicesGetSettingsRequest{Index: pattern, Name: []string{"index.uuid"}, ExpandWildcards: includingHidden}
	}, &newIndices)
	if err != nil || len(newIndices) == 0 {
		return err
	}

	err = a.call(ctx, "refreshing the new indices", func() esapi.Request {
		return esapi.IndicesRefreshRequest{Index: pattern, ExpandWildcards: includingHidden}
	}, nil)
	if err != nil {
		return err
	}

	var actions []aliasAction
	for index := range newIndices {
		served := strings.TrimSuffix(index, suffix)
		oldIndex, old, err := a.readServed(ctx, served)
		if err != nil {
			return err
		}
		if err := a.checkComplete(ctx, oldIndex, index); err != nil {
			return err
		}
		actions = append(actions, swapActions(served, oldIndex, index, old.Aliases)...)
	}

	if len(actions) > 0 {
		err = a.call(ctx, "swapping the indices", func() esapi.Request {
			return esapi.IndicesUpdateAliasesRequest{Body: jsonBody(map[string]any{"actions": actions})}
		}, nil)
	}
	if err != nil {
		return err
	}

	return a.call(ctx, "making the new indices visible", func() esapi.Request {
		body := jsonBody(map[string]any{"index.hidden": false})
		return esapi.IndicesPutSettingsRequest{Index: pattern, Body: body, ExpandWildcards: includingHidden}
	}, nil)
}

// createUnwritten creates the new indices that have got no record, as when a table is empty. Otherwise the old ones would
// stay with their documents. It can only do that where the configuration tells the index of a topic.
func (a *admin) createUnwritten(ctx context.Context) error {
	for _, topic := range a.set.topics() {
		routed, isKnown := a.set.routedTopic(topic)
		index, err := a.set.index(routed)
		if !isKnown || err != nil {
			continue
		}

		served := strings.TrimSuffix(index, a.set.reloadSuffix())
		oldIndex, _, oldErr := a.readServed(ctx, served)
		newIndex, _, newErr := a.readServed(ctx, index)
		if err := cmp.Or(oldErr, newErr); err != nil {
			return err
		}
		if oldIndex == "" || newIndex != "" {
			continue
		}

		definition, err := a.successorOf(ctx, indexTopic{served, topic})
		if err != nil {
			return err
		}
		if _, err := a.createIndex(ctx, index, definition); err != nil {
			return err
		}
	}
	return nil
}

// checkComplete returns an error if a new index seems to lack documents: it was lost meanwhile, is empty, less than half as large
// as the old one, or smaller while its topic may have lost records.
func (a *admin) checkComplete(ctx context.Context, oldIndex, newIndex string) error {
	if a.set.ReloadForce || oldIndex == "" || oldIndex == newIndex {
		return nil
	}

	// Elasticsearch makes an index that is missing for the next document, perhaps before a task notices. That one is not hidden.
	_, definition, err := a.readServed(ctx, newIndex)
	if err != nil {
		return err
	}
	if lossIn(definition.Mappings) != nil || definition.Settings["index.hidden"] != "true" {
		return fmt.Errorf("the new index %s was deleted or replaced during the reload, so it lacks documents. "+
			"Cancel the reload, and start it again", newIndex)
	}

	newCount, err := a.countDocuments(ctx, newIndex)
	if err != nil {
		return err
	}
	oldCount, err := a.countDocuments(ctx, oldIndex)
	if err != nil || newCount >= oldCount {
		return err
	}

	if newCount == 0 {
		return fmt.Errorf("the new index %s is empty, and %s has %d document(s): its table or topic is empty, or "+
			"all records were skipped. If the index should be empty, cancel the reload, and start it again with force",
			newIndex, oldIndex, oldCount)
	}
	if a.set.Raw[snapshotSourceKey] != "" {
		return a.set.checkSnapshotLosesNothing(oldIndex, oldCount, newCount)
	}

	if newCount < oldCount/2 {
		return fmt.Errorf("the new index %s has only %d of the %d documents of %s, so its topic may lack records. Cancel the "+
			"reload, and start it again from a snapshot, or with force if that is right", newIndex, newCount, oldCount, oldIndex)
	}

	// It has the notes of the old index, and its own.
	_, notes := historiesIn(indexMapping{byIndex: map[string]mapping{newIndex: definition.Mappings}})
	for topic, histories := range notes {
		if len(histories) > 1 || a.set.Raw[restoredKey] != "" {
			return fmt.Errorf("the new index %s has only %d of the %d documents of %s, and topic %s was created again or "+
				"restored, so it may lack records. Cancel the reload, and start it again from a snapshot, or with force",
				newIndex, newCount, oldCount, oldIndex, topic)
		}
	}
	return nil
}

// checkSnapshotLosesNothing is called if a snapshot has made fewer documents than an index has. That is the purpose of
// many reloads, but the index may also be meant to keep what its table does not have any more.
func (s *settings) checkSnapshotLosesNothing(index string, oldCount, newCount int64) error {
	var reason string
	switch {
	case s.keepsEachChange():
		reason = "the sink ignores keys, so the index may be a history of changes"
	case s.onNull != "delete" || s.Raw[lacksDeletesKey] != "":
		reason = "deletes remove no documents, so the index may be an archive of deleted rows"
	case newCount < oldCount/2:
		reason = "that is less than half"
	default:
		return nil
	}

	return fmt.Errorf("the snapshot has only %d of the %d documents of index %s, and %s. Nothing was replaced. Cancel the "+
		"reload. If the others should go, start it again with force; otherwise reload from the topic",
		newCount, oldCount, index, reason)
}

// keepsEachChange reports whether the records of a topic each get a document of their own, whatever their keys are.
func (s *settings) keepsEachChange() bool {
	hasNoKey := func(topic string) bool { return s.topicsWithoutKey[topic] }
	return s.KeyIgnore || s.generatesIDs || slices.ContainsFunc(s.topics(), hasNoKey)
}

// countDocuments returns how many documents an index has, including nested ones. It reads the statistics, because a
// search would need the privilege read.
func (a *admin) countDocuments(ctx context.Context, index string) (int64, error) {
	refresh := func() esapi.Request { return esapi.IndicesRefreshRequest{Index: inPath(index)} }
	if err := a.call(ctx, "refreshing index "+index, refresh, nil); err != nil {
		return 0, err
	}

	var stats struct {
		All struct {
			Primaries struct {
				Docs struct{ Count int64 }
			}
		} `json:"_all"`
	}
	err := a.call(ctx, "counting the documents of index "+index, func() esapi.Request {
		return esapi.IndicesStatsRequest{Index: inPath(index), Metric: []string{"docs"}}
	}, &stats)
	return stats.All.Primaries.Docs.Count, err
}

// aliasAction is one action of the API _aliases: its name, and its parameters.
type aliasAction map[string]map[string]any

// swapActions returns the actions after which the served name is an alias of the new index.
//
// The old index is deleted if it has the served name itself, or comes from an earlier reload. Then its aliases move too.
// An index that a user has put behind the name only loses that alias.
func swapActions(served, oldIndex, newIndex string, oldAliases map[string]map[string]any) []aliasAction {
	add := func(alias string) aliasAction {
		parameters := map[string]any{"index": newIndex, "alias": alias}
		maps.Copy(parameters, oldAliases[alias]) // such as a filter
		return aliasAction{"add": parameters}
	}

	isOurs := oldIndex == served || strings.HasPrefix(oldIndex, served+reloadInfix)
	switch {
	case oldIndex == newIndex:
		return nil
	case oldIndex == "":
		return []aliasAction{add(served)}
	case !isOurs:
		return []aliasAction{{"remove": {"index": oldIndex, "alias": served}}, add(served)}
	}

	actions := []aliasAction{{"remove_index": {"index": oldIndex}}, add(served)}
	for alias := range oldAliases {
		if alias != served {
			actions = append(actions, add(alias))
		}
	}
	return actions
}
