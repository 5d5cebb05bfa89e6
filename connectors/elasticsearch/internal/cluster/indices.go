package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
)

// Index is what Elasticsearch tells of an index, and what it takes to create one.
type Index struct {
	Aliases  map[string]map[string]any `json:"aliases,omitempty"`
	Mappings mapping.Mapping           `json:"mappings,omitempty"`
	Settings map[string]any            `json:"settings,omitempty"` // by their full names
}

// ownSettings begin the names of the settings that belong to one index and not to its successor.
var ownSettings = []string{
	"index.uuid", "index.creation_date", "index.provided_name", "index.version.", "index.history.", "index.blocks.",
	"index.resize.", "index.shrink.", "index.routing.allocation.initial_recovery.", "index.verified_",
	"index.lifecycle.indexing_complete", "index.hidden",
}

// SettingsForSuccessor returns the settings that an index passes on to one that replaces it.
func (i Index) SettingsForSuccessor() map[string]any {
	settings := map[string]any{}
	for name, value := range i.Settings {
		if !HasAnyPrefix(name, ownSettings) {
			settings[name] = value
		}
	}
	return settings
}

// HasAnyPrefix reports whether the name of a setting begins with one of some prefixes.
func HasAnyPrefix(name string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// Mappings is the mapping of a name. An alias or a data stream may stand for several indices.
type Mappings struct {
	ByIndex map[string]mapping.Mapping
	Newest  mapping.Mapping // of the index with the highest name, which is the one that is written after a rollover
}

// Histories returns the histories that any of the indices notes.
func (m Mappings) Histories() notes.Histories {
	return notes.HistoriesIn(slices.Collect(maps.Values(m.ByIndex))...)
}

// ReadMapping returns the mapping of an index, an alias or a data stream.
func (a *Admin) ReadMapping(ctx context.Context, index string) (Mappings, error) {
	answer, err := a.readMappings(ctx, index)
	if errors.Is(err, httpclient.ErrTooLarge) {
		answer, err = a.readNewestMapping(ctx, index)
	}
	if err != nil {
		return Mappings{}, err
	}

	result := Mappings{ByIndex: map[string]mapping.Mapping{}}
	for _, name := range slices.Sorted(maps.Keys(answer)) {
		result.ByIndex[name] = answer[name].Mappings
		result.Newest = answer[name].Mappings
	}
	return result, nil
}

func (a *Admin) readMappings(ctx context.Context, index string) (byIndex map[string]Index, err error) {
	request := func() esapi.Request { return esapi.IndicesGetMappingRequest{Index: InPath(index)} }
	err = a.Call(ctx, "reading the mapping of index "+index, request, &byIndex)
	return byIndex, err
}

// readNewestMapping is like readMappings, but only the newest index has its mapping. A data stream may have hundreds.
func (a *Admin) readNewestMapping(ctx context.Context, index string) (byIndex map[string]Index, err error) {
	byIndex, err = a.List(ctx, index)
	if err != nil || len(byIndex) == 0 {
		return byIndex, err
	}

	newest, err := a.readMappings(ctx, slices.Max(slices.Collect(maps.Keys(byIndex))))
	maps.Copy(byIndex, newest)
	return byIndex, err
}

// PutMapping adds to the current mapping of an index. Of several indices, it only changes the one that is written.
func (a *Admin) PutMapping(ctx context.Context, index string, current Mappings, added mapping.Mapping) error {
	return a.Call(ctx, "changing the mapping of index "+index, func() esapi.Request {
		request := esapi.IndicesPutMappingRequest{Index: InPath(index), Body: JSONBody(added)}
		if len(current.ByIndex) > 1 {
			request.WriteIndexOnly = esapi.BoolPtr(true)
		}
		return request
	}, nil)
}

// ChangeNotes reads the mapping of an index, and writes the notes of the one that change returns, unless that is nil.
func (a *Admin) ChangeNotes(ctx context.Context, index string, change func(current Mappings) mapping.Mapping) error {
	current, err := a.ReadMapping(ctx, index)
	if err != nil {
		return err
	}
	changed := change(current)
	if changed == nil {
		return nil
	}

	err = a.PutMapping(ctx, index, current, mapping.Mapping{"_meta": changed["_meta"]})
	if err == nil && a.Kept != nil {
		a.Kept.Remember(index, current.Newest, changed)
	}
	return err
}

// PutSetting changes a setting of the indices that match a name, also of hidden ones.
func (a *Admin) PutSetting(ctx context.Context, index, setting string, value any) error {
	return a.Call(ctx, "setting "+setting+" of index "+index, func() esapi.Request {
		body := JSONBody(map[string]any{setting: value})
		return esapi.IndicesPutSettingsRequest{Index: InPath(index), Body: body, ExpandWildcards: includingHidden}
	}, nil)
}

const includingHidden = "open,hidden"

// List returns the indices that match a name, also hidden ones.
func (a *Admin) List(ctx context.Context, name string) (byIndex map[string]Index, err error) {
	err = a.Call(ctx, "listing the indices of "+name, func() esapi.Request {
		return esapi.IndicesGetSettingsRequest{Index: InPath(name), Name: []string{"index.uuid"}, ExpandWildcards: includingHidden}
	}, &byIndex)
	if err != nil || len(byIndex) > 0 {
		return byIndex, err
	}

	// An index that does not show the setting is left out of that response. Elastic Serverless hides many settings.
	err = a.Call(ctx, "listing the indices of "+name, func() esapi.Request {
		return esapi.IndicesGetAliasRequest{Index: InPath(name), ExpandWildcards: includingHidden}
	}, &byIndex)
	return byIndex, err
}

// Refresh makes the documents of the indices that match a name visible.
func (a *Admin) Refresh(ctx context.Context, name string) error {
	return a.Call(ctx, "refreshing index "+name, func() esapi.Request {
		return esapi.IndicesRefreshRequest{Index: InPath(name), ExpandWildcards: includingHidden}
	}, nil)
}

// CreateIndex creates an index with the settings and mappings in definition. It is no error if the index exists.
func (a *Admin) CreateIndex(ctx context.Context, index string, definition Index) (isNew bool, err error) {
	err = a.Call(ctx, "creating index "+index, func() esapi.Request {
		return esapi.IndicesCreateRequest{Index: url.PathEscape(index), Body: JSONBody(definition)}
	}, nil)

	if existsAlready(err) {
		return false, nil
	}
	return err == nil, err
}

// CreateDataStream creates a data stream from its index template. It is no error if the data stream exists.
func (a *Admin) CreateDataStream(ctx context.Context, name string) error {
	err := a.Call(ctx, "creating data stream "+name, func() esapi.Request {
		return esapi.IndicesCreateDataStreamRequest{Name: url.PathEscape(name)}
	}, nil)

	if err == nil || existsAlready(err) {
		return nil
	}
	return fmt.Errorf("%w; a data stream needs an index template that matches its name", err)
}

func existsAlready(err error) bool {
	var refused *statusError
	return errors.As(err, &refused) && refused.kind == "resource_already_exists_exception"
}

// ReadServed returns the index that a name stands for. The name of that index is empty if there is none.
func (a *Admin) ReadServed(ctx context.Context, served string) (index string, definition Index, err error) {
	var byName map[string]Index
	err = a.Call(ctx, "reading index "+served, func() esapi.Request {
		return esapi.IndicesGetRequest{Index: InPath(served), FlatSettings: esapi.BoolPtr(true)}
	}, &byName)
	if HasStatus(err, http.StatusNotFound) {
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

// CountDocuments returns how many documents an index has, including nested ones. It reads the statistics, because a
// search would need the privilege read. Elastic Serverless has none, so there it searches, and leaves out nested documents.
func (a *Admin) CountDocuments(ctx context.Context, index string) (int64, error) {
	if err := a.Refresh(ctx, index); err != nil {
		return 0, err
	}

	var stats struct {
		All struct {
			Primaries struct {
				Docs struct{ Count int64 }
			}
		} `json:"_all"`
	}
	err := a.Call(ctx, "counting the documents of index "+index, func() esapi.Request {
		return esapi.IndicesStatsRequest{Index: InPath(index), Metric: []string{"docs"}}
	}, &stats)
	if !HasStatus(err, http.StatusGone) {
		return stats.All.Primaries.Docs.Count, err
	}

	var found struct{ Count int64 }
	err = a.Call(ctx, "counting the documents of index "+index, func() esapi.Request {
		return esapi.CountRequest{Index: InPath(index)}
	}, &found)
	return found.Count, err
}
