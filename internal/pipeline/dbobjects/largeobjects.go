package dbobjects

import (
	"context"
	"fmt"
	"iter"
	"math"

	"github.com/penstockio/penstock/connect-api/tablescan"
)

const (
	// PageSize is how many large objects a page has at most. The server takes a lock for each one that it removes.
	PageSize = 500

	maxBatchBytes = 4 << 20
	maxLargeGaps  = 20
)

// Page has the large objects whose numbers are above After, and at most Last.
type Page struct {
	After   uint32        `json:"after"`
	Last    uint32        `json:"last"` // math.MaxUint32 in the last page
	Objects []LargeObject `json:"objects,omitempty"`
}

// LargeObject is a large object of PostgreSQL.
type LargeObject struct {
	OID     uint32 `json:"oid"`
	Size    int64  `json:"size"`
	Version string `json:"version"` // changes with its content and its SQL
	SQL     string `json:"sql"`     // gives it its owner, its grants and its comment
}

// Piece is a part of a large object.
type Piece struct {
	LargeObject
	Offset int64  `json:"offset"`
	Length int64  `json:"length"`
	Data   []byte `json:"data,omitempty"`
}

// CopyLarge makes the large objects of a target equal to those of a source, and returns the first ones that the target has
// refused. It copies only what has changed since the last call. An object that is written during the call may be copied
// wrongly, but its version was read before its content, so the next call copies it again.
func CopyLarge(ctx context.Context, source, target Handler, onlyReferenced bool) (gaps []tablescan.SchemaGap, _ error) {
	for after := uint32(0); after != math.MaxUint32; {
		listed, err := source(ctx, Request{Op: OpListLarge, Page: Page{After: after}})
		if err != nil {
			return nil, err
		}
		if listed.Page.Last <= after {
			return nil, fmt.Errorf("the source has listed no page after large object %d", after)
		}

		due, err := target(ctx, Request{Op: OpCompareLarge, Page: listed.Page, OnlyReferenced: onlyReferenced})
		if err != nil {
			return nil, err
		}
		for pieces := range inBatches(due.Page.Objects) {
			read, err := source(ctx, Request{Op: OpReadLarge, Pieces: pieces})
			if err != nil {
				return nil, err
			}
			if _, err := target(ctx, Request{Op: OpWriteLarge, Pieces: read.Pieces}); err != nil {
				return nil, err
			}
		}

		granted, err := target(ctx, Request{Op: OpGrantLarge, Page: Page{After: after, Last: listed.Page.Last}})
		if err != nil {
			return nil, err
		}
		gaps = append(append(gaps, due.Gaps...), granted.Gaps...)
		gaps, after = gaps[:min(len(gaps), maxLargeGaps)], listed.Page.Last
	}
	return gaps, nil
}

// inBatches cuts objects into pieces, and yields as many at once as fit into a message. An empty object has one piece.
func inBatches(objects []LargeObject) iter.Seq[[]Piece] {
	return func(yield func([]Piece) bool) {
		var batch []Piece
		room := int64(maxBatchBytes)
		for _, o := range objects {
			for offset, isDone := int64(0), false; !isDone; isDone = offset >= o.Size {
				length := min(o.Size-offset, room)
				batch = append(batch, Piece{LargeObject: o, Offset: offset, Length: length})
				if offset, room = offset+length, room-length; room > 0 {
					continue
				}

				if !yield(batch) {
					return
				}
				batch, room = nil, maxBatchBytes
			}
		}
		if len(batch) > 0 {
			yield(batch)
		}
	}
}
