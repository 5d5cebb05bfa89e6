package cdc

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/source/joined"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

// These are the codes of the conditions about documents.
const (
	CodeDocumentTooLarge = joined.CodeDocumentTooLarge // a document is left out
	CodeDocumentsDelayed = joined.CodeDocumentsDelayed // their tables can't be read for now
	CodeJoinIndexMissing = joined.CodeJoinIndexMissing // each change scans a table
)

// CheckDocuments returns an error for each of replica.documents that does not fit the tables, and for each index or replica
// identity that they lack.
func (s *Settings) CheckDocuments(ctx context.Context, open sourcedb.OpenJoin) error {
	return s.forEngine().CheckDocuments(ctx, open)
}

// NewPreviewer returns the session for [connectapi.Source.OpenScanner], which shows some of replica.documents.
func (s *Settings) NewPreviewer(open sourcedb.OpenJoin) connectapi.Scanner {
	return tableread.NewPreviewer(s.forEngine(), open)
}
