package postgres

import (
	"errors"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/relational"
)

// These are the codes of the conditions that only this source reports.
const (
	codeDeleteWithoutKey       = "delete-without-key"
	codeInexactType            = "inexact-type"
	codeMessageTooLarge        = "message-too-large"
	codeOperationsMissed       = "operations-missed"
	codeOperationsNotPublished = "operations-not-published"
	codePublicationDropped     = "publication-dropped"
	codePublicationNotChanged  = "publication-not-changed"
	codeReplicaIdentityLost    = "replica-identity-lost"
	codeSlotInDanger           = "slot-in-danger"
	codeSlotRetainsWAL         = "slot-retains-wal"
	codeSnapshotPostponed      = "snapshot-postponed"
	codeSnapshotRepeated       = "snapshot-repeated"
	codeTablesNotPublished     = "tables-not-published"
	codeTableWasUnpublished    = "table-was-unpublished"
	codeToastNotFetched        = "toast-not-fetched"
	codeUpdatesRefused         = "updates-refused"
	codeWeakKey                = "weak-key"
)

// problem is something that a user should fix in the database. The zero value is none.
type problem struct {
	text      string
	statement string // that fixes it, or a part of it; may be empty
}

// refusedError is the error for a statement that the connector may not run, but a user can.
type refusedError struct {
	error
	statement string
}

func (e *refusedError) Unwrap() error {
	return e.error
}

// remedyFor returns the remedy for an error, which may be nil.
func remedyFor(err error) connectapi.Remedy {
	if refused, ok := errors.AsType[*refusedError](err); ok {
		return relational.Run(refused.statement)
	}
	return relational.NoRemedy
}
