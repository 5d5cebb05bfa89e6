package elasticsearch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
)

// In a reload, the worker runs a copy of a connector that has the key reload.id. The copy writes to new indices, whose
// names end with that id. When it has caught up, finishReload puts them in the place of the old ones.
// See docs/decisions/017-reload.md.

const reloadInfix = "-reload-"

// reloadSuffix returns what follows the served name in the name of a new index, or "" outside of a reload.
func (s *settings) reloadSuffix() string {
	if s.ReloadID == "" {
		return ""
	}
	return reloadInfix + s.ReloadID
}

// sinkName returns the name of the connector. In a reload, it returns that of the connector that is reloaded.
func (s *settings) sinkName() string { return cmp.Or(s.Raw[connectapi.RebuildOfKey], s.Raw["name"]) }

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
		t.Host.RequestCommit()
	}
}

// reloader makes the new indices of a reload, and puts them in place.
type reloader struct {
	*cluster.Admin
	set *settings
}

// readOrCreateServed returns the definition of a served index. If that is missing, it creates an empty one, to which
// Elasticsearch applies its templates. They may not match the name of the successor.
func (a reloader) readOrCreateServed(ctx context.Context, served string) (cluster.Index, error) {
	index, definition, err := a.ReadServed(ctx, served)
	if err != nil || index != "" || a.set.resourceByTopic != nil {
		return definition, err
	}

	if _, err := a.CreateIndex(ctx, served, cluster.Index{}); err != nil {
		return definition, err
	}
	_, definition, err = a.ReadServed(ctx, served)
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
func (a reloader) successorOf(ctx context.Context, key indexTopic) (cluster.Index, error) {
	served := key.index
	old, err := a.readOrCreateServed(ctx, served)
	if err != nil {
		return cluster.Index{}, err
	}
	if err := a.set.checkAllTopicsAreReloaded(served, old.Mappings); err != nil {
		return cluster.Index{}, err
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
	for _, kind := range []string{notes.KindKeys, notes.KindColumns, notes.KindLoss} {
		old.Mappings = notes.With(old.Mappings, kind, nil)
	}

	// Nor has it any of the topics that a forced reload leaves out.
	for topic := range notes.HistoriesIn(old.Mappings) {
		if topic != key.topic && !slices.Contains(a.set.topics(), topic) {
			old.Mappings = notes.WithTopic(old.Mappings, notes.KindHistories, topic, nil)
		}
	}

	if old.Mappings, err = a.set.noteSnapshot(served, old.Mappings); err != nil {
		return cluster.Index{}, err
	}

	mapping.RemoveNullValues(old.Mappings)

	a.set.chosenTypes.ForTopic(key.topic, served).Apply(served, "", mapping.Properties(old.Mappings))
	return cluster.Index{Mappings: old.Mappings, Settings: settings}, nil
}

// noteSnapshot returns the mapping for the successor of an index. A snapshot removes what the topic still has, such as truncated
// rows, so it returns an error if a reload from the topic is to follow one.
func (s *settings) noteSnapshot(served string, m mapping.Mapping) (mapping.Mapping, error) {
	switch {
	case s.Raw[connectapi.RebuildSourceKey] != "":
		return notes.With(m, notes.KindSnapshot, true), nil
	case notes.Get[bool](m, notes.KindSnapshot) && !s.ReloadForce:
		return nil, connectapi.ConfigError("reload.force", fmt.Errorf("index %s was rebuilt from a snapshot, and its topic may "+
			"still have rows or columns that are gone: cancel the reload, and start it again from a snapshot, or with force", served))
	}
	return m, nil
}

// checkAllTopicsAreReloaded returns an error if the mapping of an index notes a topic that the reload does not read.
func (s *settings) checkAllTopicsAreReloaded(served string, m mapping.Mapping) error {
	for _, topic := range slices.Sorted(maps.Keys(notes.HistoriesIn(m))) {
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
	client, err := set.newClient(set.urls...)
	if err != nil {
		return err
	}
	defer client.Close()

	// The connector is stopped meanwhile, so it is better to fail than to wait for a server that is away.
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	a := reloader{&cluster.Admin{Client: client}, set}
	a.OnWait = func(reason string) {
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

func (a reloader) swapIndices(ctx context.Context) error {
	suffix := a.set.reloadSuffix()
	pattern := "*" + suffix

	if err := a.createUnwritten(ctx); err != nil {
		return err
	}

	newIndices, err := a.List(ctx, pattern)
	if err != nil || len(newIndices) == 0 {
		return err
	}

	if err := a.Refresh(ctx, pattern); err != nil {
		return err
	}

	var actions []aliasAction
	for index := range newIndices {
		served := strings.TrimSuffix(index, suffix)
		oldIndex, old, err := a.ReadServed(ctx, served)
		if err != nil {
			return err
		}
		if err := a.checkComplete(ctx, oldIndex, index); err != nil {
			return err
		}
		actions = append(actions, swapActions(served, oldIndex, index, old.Aliases)...)
	}

	if len(actions) > 0 {
		err = a.Call(ctx, "swapping the indices", func() esapi.Request {
			return esapi.IndicesUpdateAliasesRequest{Body: cluster.JSONBody(map[string]any{"actions": actions})}
		}, nil)
	}
	if err != nil {
		return err
	}

	return a.PutSetting(ctx, pattern, "index.hidden", false)
}

// createUnwritten creates the new indices that have got no record, as when a table is empty. Otherwise the old ones would
// stay with their documents. It can only do that where the configuration tells the index of a topic.
func (a reloader) createUnwritten(ctx context.Context) error {
	for _, topic := range a.set.topics() {
		routed, isKnown := a.set.routedTopic(topic)
		index, err := a.set.index(routed)
		if !isKnown || err != nil {
			continue
		}

		served := strings.TrimSuffix(index, a.set.reloadSuffix())
		oldIndex, _, oldErr := a.ReadServed(ctx, served)
		newIndex, _, newErr := a.ReadServed(ctx, index)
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
		if _, err := a.CreateIndex(ctx, index, definition); err != nil {
			return err
		}
	}
	return nil
}

// checkComplete returns an error if a new index seems to lack documents: it was lost meanwhile, is empty, less than half as large
// as the old one, or smaller while its topic may have lost records.
func (a reloader) checkComplete(ctx context.Context, oldIndex, newIndex string) error {
	if a.set.ReloadForce || oldIndex == "" || oldIndex == newIndex {
		return nil
	}

	// Elasticsearch makes an index that is missing for the next document, perhaps before a task notices. That one is not hidden.
	_, definition, err := a.ReadServed(ctx, newIndex)
	if err != nil {
		return err
	}
	if notes.LossIn(definition.Mappings) != nil || definition.Settings["index.hidden"] != "true" {
		return fmt.Errorf("the new index %s was deleted or replaced during the reload, so it lacks documents. "+
			"Cancel the reload, and start it again", newIndex)
	}

	newCount, err := a.CountDocuments(ctx, newIndex)
	if err != nil {
		return err
	}
	oldCount, err := a.CountDocuments(ctx, oldIndex)
	if err != nil || newCount >= oldCount {
		return err
	}

	if newCount == 0 {
		return fmt.Errorf("the new index %s is empty, and %s has %d document(s): its table or topic is empty, or "+
			"all records were skipped. If the index should be empty, cancel the reload, and start it again with force",
			newIndex, oldIndex, oldCount)
	}
	if a.set.Raw[connectapi.RebuildSourceKey] != "" {
		return a.set.checkSnapshotLosesNothing(oldIndex, oldCount, newCount)
	}

	if newCount < oldCount/2 {
		return fmt.Errorf("the new index %s has only %d of the %d documents of %s, so its topic may lack records. Cancel the "+
			"reload, and start it again from a snapshot, or with force if that is right", newIndex, newCount, oldCount, oldIndex)
	}

	// It has the notes of the old index, and its own.
	for topic, histories := range notes.HistoriesIn(definition.Mappings) {
		if len(histories) > 1 || a.set.Raw[connectapi.RebuildRestoredKey] != "" {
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
	case s.onNull != "delete" || s.Raw[connectapi.RebuildLacksDeletesKey] != "":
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
