package mysql

import (
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// rowEstimates are those of the tables that were defined last, and whose loads are about to ask for them.
type rowEstimates struct {
	sizes  map[sourcedb.TableID]server.Size // each serves once
	readAt time.Time
}

// estimateAhead reads the estimates of some tables together. After an error, each load asks on its own.
func (t *task) estimateAhead(ids []schema.TableID) {
	ids = slices.DeleteFunc(slices.Clone(ids), func(id schema.TableID) bool { return !t.settings.IsCaptured(id) })
	if !t.loadsRanges() || len(ids) < 2 {
		return
	}

	sizes := map[sourcedb.TableID]server.Size{}
	for _, id := range t.conn.EachTable(ids, server.SizeQuery) {
		size, err := t.conn.SizeOf(id)
		if err != nil {
			return
		}
		sizes[schema.ToCDC(id)] = size
	}
	t.estimates = rowEstimates{sizes, time.Now()}
}

// EstimateRows implements [cdc.Catalog].
func (t *task) EstimateRows(table sourcedb.TableID) (int64, error) {
	size, err := t.EstimateSize(table)
	return size.Rows, err
}

// EstimateSize implements [sourcedb.SizeEstimator].
func (t *task) EstimateSize(table sourcedb.TableID) (_ tablescan.Size, err error) {
	size, isKnown := t.estimates.sizes[table]
	delete(t.estimates.sizes, table)
	if !isKnown || time.Since(t.estimates.readAt) >= time.Minute {
		size, err = t.conn.SizeOf(schema.FromCDC(table))
	}
	return tablescan.Size{Rows: size.Rows, Bytes: size.Rows * size.RowBytes}, err
}
