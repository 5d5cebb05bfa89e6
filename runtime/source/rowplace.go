package source

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// rowPlace is where a row is among the positions of its batch. A row has no source offset of its own.
type rowPlace struct {
	marks []connectapi.Mark
	index int
}

// addTo adds to the error of the row the first position after it, or else the last one before it.
func (p rowPlace) addTo(err error) error {
	var nearest connectapi.Mark
	for _, mark := range p.marks {
		if mark.Offset == "" {
			continue
		}
		if nearest = mark; mark.RowsBefore > p.index {
			break
		}
	}

	var relation string
	switch rowsAfter := nearest.RowsBefore - p.index - 1; {
	case nearest.Offset == "":
		return err
	case rowsAfter == 0:
		relation = "ends at"
	case rowsAfter > 0:
		relation = fmt.Sprintf("ends %d record(s) before", rowsAfter)
	default:
		relation = fmt.Sprintf("is number %d after", -rowsAfter)
	}
	return fmt.Errorf("%w; the record %s offset %.500s of source partition %.500s",
		err, relation, readableOffset(nearest.Offset), nearest.Partition)
}

// readableOffset returns an offset without the members in which the bundled connectors keep their own long notes.
func readableOffset(offset connectapi.Offset) string {
	var members map[string]json.RawMessage
	if json.Unmarshal([]byte(offset), &members) != nil {
		return string(offset)
	}

	maps.DeleteFunc(members, func(name string, _ json.RawMessage) bool { return strings.HasPrefix(name, "penstock") })
	text, _ := json.Marshal(members) // it was JSON before
	return string(text)
}
