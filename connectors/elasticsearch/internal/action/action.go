package action

import (
	"strconv"

	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// HistoryShift is how many bits of a version are the offset's.
const HistoryShift = 44

// Action is what a record asks Elasticsearch to do.
type Action struct {
	Op      cluster.Op
	Index   string
	ID      string // empty: Elasticsearch makes one
	Routing string

	VersionType string // empty if there is no version
	Version     int64
	History     int64 // number of the record's history

	Changes []byte            // what an update writes into an existing document, if that is less than its own
	LeftOut *document.LeftOut // what a document needs of the one that it replaces; nil: nothing
}

// SetHistory makes a document of a later history newer than all before. If its id is made of the offset, it gets an id of
// its own instead.
func (a *Action) SetHistory(n int64) {
	a.History = n
	switch {
	case n == 0:
	case a.VersionType != "":
		a.Version |= n << HistoryShift
	default:
		a.ID += "+" + strconv.FormatInt(n, 10)
	}
}

// actionStarts has how the line of each operation begins.
var actionStarts = func() (starts [cluster.OpCreate + 1]string) {
	for op := range starts {
		starts[op] = `{"` + cluster.Op(op).String() + `":{"_index":"`
	}
	return starts
}()

// Append appends the lines of the action to the body of a bulk request.
func (a *Action) Append(dst []byte, document []byte, retryOnConflict int) []byte {
	dst = append(dst, actionStarts[a.Op]...)
	dst = append(dst, a.Index...) // checkIndexName allows no character that needs an escape
	dst = append(dst, '"')
	if a.ID != "" {
		dst = jsonvalue.AppendString(append(dst, `,"_id":`...), a.ID)
	}
	if a.Routing != "" {
		dst = jsonvalue.AppendString(append(dst, `,"routing":`...), a.Routing)
	}
	if a.VersionType != "" {
		dst = strconv.AppendInt(append(dst, `,"version":`...), a.Version, 10)
		dst = append(dst, `,"version_type":"`...)
		dst = append(append(dst, a.VersionType...), '"')
	}
	if a.Op == cluster.OpUpdate {
		dst = strconv.AppendInt(append(dst, `,"retry_on_conflict":`...), int64(retryOnConflict), 10)
	}
	dst = append(dst, "}}\n"...)

	switch a.Op {
	case cluster.OpIndex, cluster.OpCreate:
		dst = append(dst, document...)
	case cluster.OpUpdate:
		changes := document
		if a.Changes != nil {
			changes = a.Changes
		}
		dst = append(append(dst, `{"doc":`...), changes...)
		dst = append(append(dst, `,"upsert":`...), document...)
		dst = append(dst, '}')
	case cluster.OpDelete:
		return dst
	}
	return append(dst, '\n')
}
