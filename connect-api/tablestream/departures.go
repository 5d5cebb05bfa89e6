package tablestream

import (
	"fmt"
	"slices"
	"strings"
)

// Departures counts the source tables that have left a merged table, because they were dropped, renamed or no longer selected.
type Departures struct {
	Count int      `json:"count"`
	Last  []string `json:"last"` // the names of the last few, with the latest at the end
}

// With returns the departures after one more table has left.
func (d Departures) With(table Name) Departures {
	const maxNames = 5 // every record repeats them
	names := append(slices.Clip(d.Last), table.String())
	return Departures{d.Count + 1, names[max(len(names)-maxNames, 0):]}
}

// After lists for users the tables that have left since Count had an earlier value. It returns "" if none has.
func (d Departures) After(count int) string {
	switch added := d.Count - count; {
	case added <= 0:
		return ""
	case added > len(d.Last):
		return fmt.Sprintf("%s and %d more", strings.Join(d.Last, ", "), added-len(d.Last))
	default:
		return strings.Join(d.Last[len(d.Last)-added:], ", ")
	}
}
