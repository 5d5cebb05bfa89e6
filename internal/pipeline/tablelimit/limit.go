package tablelimit

import (
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// Rules decide which tables of a source are replicated, and under which names.
type Rules interface {
	Selects(tablestream.Name) bool
	Target(tablestream.Name) tablestream.Name
}

// Check returns an error if the rules select too many of a source's tables. Merged tables count as one.
func Check[Table any](rules Rules, tables []Table, nameOf func(Table) tablestream.Name) error {
	if len(tables) <= connectapi.MaxTables {
		return nil
	}

	replicated := map[tablestream.Name]bool{}
	for _, t := range tables {
		if name := nameOf(t); rules.Selects(name) {
			replicated[rules.Target(name)] = true
		}
	}
	return CheckCount(len(replicated))
}

// CheckCount returns an error if a pipeline can't have so many replicated tables.
func CheckCount(tables int) error {
	if tables <= connectapi.MaxTables {
		return nil
	}
	return connectapi.ConfigError(streamspec.RulesKey, fmt.Errorf("the pipeline selects %d tables, and the limit is %d. "+
		"Select fewer tables, and replicate the others in another pipeline", tables, connectapi.MaxTables))
}

// Trim removes the dropped tables from a status that is too long, since they do not count against the limit.
func Trim(tables []connectapi.TableStatus) []connectapi.TableStatus {
	if len(tables) <= connectapi.MaxTables {
		return tables
	}
	return slices.DeleteFunc(tables, func(t connectapi.TableStatus) bool { return t.State == connectapi.TableDropped })
}
