package postgres

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/postgres/internal/captures"
)

// These are the counters of problems.
const (
	skippedGaps = "skipped_gaps"
)

// ownMetrics are the metrics that other databases do not have. The alerts know those of the slot by their names.
var ownMetrics = []connectapi.Metric{
	{Name: captures.ReplacedValues, Counter: true, Help: "Values that could not be sent as they are, such as NaN as a decimal."},
	{Name: skippedGaps, Counter: true, Help: "Times that the task went on from a slot that did not fit its offset."},
	{Name: "unavailable_values", Counter: true, Help: "Unchanged TOAST values that were not sent."},
	{Name: "fetched_values", Counter: true, Help: "Unchanged TOAST values that were read from the table."},
	{Name: "definitions_read", Counter: true, Help: "Times that the stream needed the definition of a table."},
	{Name: "chunks_read_again", Counter: true, Help: "Chunks of incremental snapshots that had to be read again."},

	{Name: "slot_retained_bytes", Unit: "bytes", Help: "Size of the WAL that the server keeps for the slot."},
	{Name: "slot_unconfirmed_bytes", Unit: "bytes", Help: "Size of the WAL after the slot's confirmed position."},
	{Name: "slot_safe_bytes", Unit: "bytes", Help: "Log that may still be written before the slot is lost; -1 without a limit."},
	{Name: "slot_seconds_left", Unit: "seconds", Help: "Time until then if it goes on like this; -1 if the slot keeps up."},
	{Name: "slot_catalog_xmin_age", Help: "Transactions since the oldest one whose catalog the slot keeps from VACUUM."},
	{Name: "slot_spilled_bytes", Unit: "bytes", Help: "Transactions that the server had to write to disk to decode them."},
}

// streamCounts count what a task has read from the slot.
type streamCounts struct {
	unavailable, fetched, definitions, chunksAgain int64
}

func (c *streamCounts) addTo(metrics map[string]float64) {
	metrics["unavailable_values"] = float64(c.unavailable)
	metrics["fetched_values"] = float64(c.fetched)
	metrics["definitions_read"] = float64(c.definitions)
	metrics["chunks_read_again"] = float64(c.chunksAgain)
}
