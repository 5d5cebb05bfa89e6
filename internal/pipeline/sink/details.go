package sink

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/sink/rowbuffer"
)

// noteDetails gives the columns of a scan the details that the target keeps. The first columns must be those of the source.
func (s *setup) noteDetails(ctx context.Context, enc *rowbuffer.Encoder, columns []replica.Column) error {
	if s.target.Scanner == nil {
		return nil
	}
	if err := s.target.Scanner.NoteDetails(ctx, enc.Table, columns); err != nil {
		return err
	}

	// A column with forms is compared by its exact texts. A key that has become JSON is a text in the source, so nothing could
	// remove its details for a match.
	for i, c := range columns[:enc.SourceCount()] {
		isConverted := enc.Casts[i] != nil && enc.Casts[i].ChangesKind() || c.Type.Kind == table.String
		if c.Forms != "" || c.IsKey && isConverted {
			columns[i].Type = c.Type.WithDetails(0)
		}
	}
	return nil
}

// sourceDetails returns the details of a source's column that survive in the target, after noteDetails.
func sourceDetails(enc *rowbuffer.Encoder, columns []replica.Column, column int) table.Details {
	kept := columns[column].Type.Details
	if cast := enc.Casts[column]; cast != nil {
		return cast.Details(kept)
	}
	return kept
}

// hasDetailsInKey reports whether the target stores two equal keys differently, such as 1.5 and 1.50. It may then take them for
// two keys. A change that is applied during a comparison would miss the row with the former spelling, and leave it behind.
func (s *setup) hasDetailsInKey(ctx context.Context, enc *rowbuffer.Encoder) (bool, error) {
	columns := slices.Clone(enc.Columns[:enc.SourceCount()])
	if err := s.noteDetails(ctx, enc, columns); err != nil {
		return false, err
	}
	return slices.ContainsFunc(enc.Shape.SourceKey, func(i int) bool { return sourceDetails(enc, columns, i) != 0 }), nil
}
