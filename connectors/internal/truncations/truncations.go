// Package truncations tells a sink which records are truncations that it has to apply. The worker decides on them, and says so in
// the task's configuration; see [connectapi.Removals].
package truncations

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// AreApplied reports whether a task with a configuration applies truncations.
func AreApplied(config map[string]string) bool {
	return connectapi.Rule(connectapi.TruncateKey + "=true").Holds(config)
}

// Filter is for sinks that take other records as they are. It is used by one goroutine.
type Filter struct{ reader *table.Reader }

// NewFilter returns the filter for the configuration of a task.
func NewFilter(config map[string]string) *Filter {
	if !AreApplied(config) {
		return &Filter{}
	}
	return &Filter{table.NewReader(connectapi.RecordShape{}, table.ReaderOptions{})}
}

// Is reports whether a record is a truncation that has to be applied.
func (f *Filter) Is(r *connectapi.Record) bool {
	if f.reader == nil || !r.Key.IsNull() {
		return false
	}
	c, err := f.reader.Read(r)
	return err == nil && c.Op == table.Truncate
}
