package mysql

import (
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// rowEstimates are those of the tables that were defined last, and whose loads are about to ask for them.
type rowEstimates struct {
	rows   map[cdc.TableID]int64 // each serves once
	readAt time.Time
}

// estimateAhead reads the estimates of some tables together. After an error, each load asks on its own.
func (t *task) estimateAhead(ids []schema.TableID) {
	ids = slices.DeleteFunc(slices.Clone(ids), func(id schema.TableID) bool { return !t.settings.IsCaptured(id) })
	if !t.loadsRanges() || len(ids) < 2 {
		return
	}

	rows := map[cdc.TableID]int64{}
	for _, id := range t.conn.EachTable(ids, server.SizeQuery) {
		size, err := t.conn.SizeOf(id)
		if err != nil {
			return
		}
		rows[schema.ToCDC(id)] = size.Rows
	}
	t.estimates = rowEstimates{rows, time.Now()}
}

// EstimateRows implements [cdc.Catalog].
func (t *task) EstimateRows(table cdc.TableID) (int64, error) {
	if rows, isKnown := t.estimates.rows[table]; isKnown && time.Since(t.estimates.readAt) < time.Minute {
		delete(t.estimates.rows, table)
		return rows, nil
	}

	size, err := t.conn.SizeOf(schema.FromCDC(table))
	return size.Rows, err
}
