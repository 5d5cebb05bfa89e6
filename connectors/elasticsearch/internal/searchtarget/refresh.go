package searchtarget

import (
	"context"
	"slices"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
)

const (
	refreshSetting = "index.refresh_interval"

	// loadRefresh is that of an index during a large load, which then makes fewer segments. No user would choose this value, so
	// any later task knows that it has to be removed.
	loadRefresh = "59999ms"
)

// paceRefreshes slows the refreshes of an index down when a load turns out to be large, and restores them at the first
// write after the load. It leaves an interval alone that a user has set.
//
// An index with vectors keeps its interval. Each segment has a graph of its vectors, and adding one to a large graph takes several
// times as long as adding it to a small one.
func (t *Target) paceRefreshes(ctx context.Context, s *replica.Step, batches []*replica.Batch) error {
	const largeWrite = 20_000 // rows
	alias := aliasOf(s.Table)
	isLarge := s.AwaitsRanges && s.ExpectedRows >= largeWrite || len(batches) > 0 && len(batches[0].Rows) >= largeWrite
	isLarge = isLarge && !slices.ContainsFunc(s.Table.Columns, func(c replica.Column) bool { return formOf(c.Type) == vectorForm })
	if wasSlowed, isKnown := t.isSlowed.Load(alias); isKnown && wasSlowed == s.IsLoading || s.IsLoading && !isLarge {
		return nil
	}

	found, err := t.resolve(ctx, alias)
	if err != nil || found.own() == "" {
		return err
	}
	if s.IsLoading && found[found.own()].Settings[refreshSetting] == nil {
		err = t.setRefresh(ctx, found.own(), loadRefresh)
	} else if !s.IsLoading {
		err = t.restoreRefreshes(ctx, found)
	}

	if err == nil {
		t.isSlowed.Store(alias, s.IsLoading)
	}
	return err
}

func (t *Target) restoreRefreshes(ctx context.Context, found indices) error {
	if found[found.own()].Settings[refreshSetting] != loadRefresh {
		return nil
	}
	if err := t.refresh(ctx, found.own()); err != nil {
		return err
	}
	return t.setRefresh(ctx, found.own(), nil)
}

func (t *Target) setRefresh(ctx context.Context, index string, interval any) error {
	body := cluster.JSONBody(map[string]any{refreshSetting: interval})
	request := esapi.IndicesPutSettingsRequest{Index: cluster.InPath(index), Body: body}
	return t.call(ctx, "setting the refresh interval of index "+index, request, nil)
}

// refreshIfAwaited lets searches find all rows of a table before a command says that it has them. The index may not exist yet.
func (t *Target) refreshIfAwaited(ctx context.Context, s *replica.Step) error {
	if !s.IsAwaited {
		return nil
	}
	alias := s.Table.Name.Table
	request := esapi.IndicesRefreshRequest{Index: cluster.InPath(alias), IgnoreUnavailable: new(true)}
	_, err := t.callShards(ctx, "refreshing index "+alias, request)
	return err
}
