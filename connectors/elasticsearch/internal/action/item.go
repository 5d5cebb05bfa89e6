package action

import (
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
	"github.com/penstockio/penstock/connectors/internal/lanes"
)

// Item is the lines of one record in a bulk request. Its Table is the index, and its Key the id of the document.
type Item = lanes.Item[State]

// Chunk is the items of one bulk request.
type Chunk = lanes.Batch[State]

// State is what a lane has to know about an item.
type State struct {
	Op          cluster.Op
	IsVersioned bool
	IsNew       bool // no task can have sent it before
	IsRetried   bool // this task has sent it before
	IsPartial   bool // it is an update that leaves fields alone
	Tries       int32
	History     int64 // number of the record's history

	// These are for a document that needs values of the one which it replaces.
	LeftOut      *document.LeftOut // nil: it needs none
	Routing      string
	IsIncomplete bool // the stored one did not have them all
}
