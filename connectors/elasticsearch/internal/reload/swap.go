package reload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
)

// Finish puts all new indices of a reload in the place of the old ones, in one atomic step. It can be repeated.
func Finish(ctx context.Context, set *config.Settings) error {
	return runWithoutWaiting(ctx, set, Reloader.swapIndices)
}

// Discard deletes the new indices of a reload that is cancelled. It can be repeated, and does nothing outside of a reload.
func Discard(ctx context.Context, set *config.Settings) error {
	if set.ReloadID == "" {
		return nil
	}
	return runWithoutWaiting(ctx, set, Reloader.deleteIndices)
}

// deleteIndices keeps an index that serves already, since the swap has put it in place before the reload was cancelled.
func (r Reloader) deleteIndices(ctx context.Context) error {
	newIndices, err := r.List(ctx, "*"+r.set.ReloadSuffix())
	if err != nil {
		return err
	}

	for index := range newIndices {
		served, _, err := r.ReadServed(ctx, strings.TrimSuffix(index, r.set.ReloadSuffix()))
		if err == nil && served != index {
			err = r.Call(ctx, "deleting index "+index, func() esapi.Request {
				return esapi.IndicesDeleteRequest{Index: cluster.InPath(index), IgnoreUnavailable: new(true)}
			}, nil)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func runWithoutWaiting(ctx context.Context, set *config.Settings, step func(Reloader, context.Context) error) error {
	client, err := set.NewClient(set.Servers...)
	if err != nil {
		return err
	}
	defer client.Close()

	// The connector is stopped meanwhile, so it is better to fail than to wait for a server that is away.
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r := Reloader{&cluster.Admin{Client: client}, set}
	r.OnWait = func(reason string) {
		if reason != "" {
			cancel(errors.New(reason))
		}
	}

	err = step(r, ctx)
	if errors.Is(err, context.Canceled) {
		return context.Cause(ctx)
	}
	return err
}

func (r Reloader) swapIndices(ctx context.Context) error {
	suffix := r.set.ReloadSuffix()
	pattern := "*" + suffix

	if err := r.createUnwritten(ctx); err != nil {
		return err
	}

	newIndices, err := r.List(ctx, pattern)
	if err != nil || len(newIndices) == 0 {
		return err
	}

	if err := r.Refresh(ctx, pattern); err != nil {
		return err
	}

	var actions []aliasAction
	for index := range newIndices {
		served := strings.TrimSuffix(index, suffix)
		oldIndex, old, err := r.ReadServed(ctx, served)
		if err != nil {
			return err
		}
		if err := r.checkComplete(ctx, oldIndex, index); err != nil {
			return err
		}
		actions = append(actions, swapActions(served, oldIndex, index, old.Aliases)...)
	}

	if len(actions) > 0 {
		err = r.Call(ctx, "swapping the indices", func() esapi.Request {
			return esapi.IndicesUpdateAliasesRequest{Body: cluster.JSONBody(map[string]any{"actions": actions})}
		}, nil)
	}
	if err != nil {
		return err
	}

	return r.PutSetting(ctx, pattern, "index.hidden", false)
}

// createUnwritten creates the new indices that have got no record, as when a table is empty. Otherwise the old ones would
// stay with their documents. It can only do that where the configuration tells the index of a topic.
func (r Reloader) createUnwritten(ctx context.Context) error {
	for _, topic := range r.set.Topics() {
		routed, isKnown := r.set.RoutedTopic(topic)
		index, err := r.set.Index(routed)
		if !isKnown || err != nil {
			continue
		}

		served := strings.TrimSuffix(index, r.set.ReloadSuffix())
		oldIndex, _, oldErr := r.ReadServed(ctx, served)
		newIndex, _, newErr := r.ReadServed(ctx, index)
		if err := cmp.Or(oldErr, newErr); err != nil {
			return err
		}
		if oldIndex == "" || newIndex != "" {
			continue
		}

		definition, err := r.SuccessorOf(ctx, served, topic)
		if err != nil {
			return err
		}
		if _, err := r.CreateIndex(ctx, index, definition); err != nil {
			return err
		}
	}
	return nil
}

// checkComplete returns an error if a new index seems to lack documents: it was lost meanwhile, is empty, less than half as large
// as the old one, or smaller while its topic may have lost records.
func (r Reloader) checkComplete(ctx context.Context, oldIndex, newIndex string) error {
	if r.set.ReloadForce || oldIndex == "" || oldIndex == newIndex {
		return nil
	}

	// Elasticsearch makes an index that is missing for the next document, perhaps before a task notices. That one is not hidden.
	_, definition, err := r.ReadServed(ctx, newIndex)
	if err != nil {
		return err
	}
	if notes.LossIn(definition.Mappings) != nil || definition.Settings["index.hidden"] != "true" {
		return fmt.Errorf("the new index %s was deleted or replaced during the reload, so it lacks documents. "+
			"Cancel the reload, and start it again", newIndex)
	}

	newCount, err := r.CountDocuments(ctx, newIndex)
	if err != nil {
		return err
	}
	oldCount, err := r.CountDocuments(ctx, oldIndex)
	if err != nil || newCount >= oldCount {
		return err
	}

	if newCount == 0 {
		return fmt.Errorf("the new index %s is empty, and %s has %d document(s): its table or topic is empty, or "+
			"all records were skipped. If the index should be empty, cancel the reload, and start it again with force",
			newIndex, oldIndex, oldCount)
	}
	if r.set.IsSnapshotReload() {
		return r.checkSnapshotLosesNothing(oldIndex, oldCount, newCount)
	}

	if newCount < oldCount/2 {
		return fmt.Errorf("the new index %s has only %d of the %d documents of %s, so its topic may lack records. Cancel the "+
			"reload, and start it again from a snapshot, or with force if that is right", newIndex, newCount, oldCount, oldIndex)
	}

	// It has the notes of the old index, and its own.
	for topic, histories := range notes.HistoriesIn(definition.Mappings) {
		if len(histories) > 1 || r.set.Raw[connectapi.RebuildRestoredKey] != "" {
			return fmt.Errorf("the new index %s has only %d of the %d documents of %s, and topic %s was created again or "+
				"restored, so it may lack records. Cancel the reload, and start it again from a snapshot, or with force",
				newIndex, newCount, oldCount, oldIndex, topic)
		}
	}
	return nil
}

// checkSnapshotLosesNothing is called if a snapshot has made fewer documents than an index has. That is the purpose of
// many reloads, but the index may also be meant to keep what its table does not have any more.
func (r Reloader) checkSnapshotLosesNothing(index string, oldCount, newCount int64) error {
	var reason string
	switch {
	case r.set.KeepsEachChange():
		reason = "the sink ignores keys, so the index may be a history of changes"
	case r.set.OnNull != "delete" || r.set.Raw[connectapi.RebuildLacksDeletesKey] != "":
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

	isOurs := oldIndex == served || strings.HasPrefix(oldIndex, served+config.ReloadInfix)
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
