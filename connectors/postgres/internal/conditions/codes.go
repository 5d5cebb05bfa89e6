package conditions

// These are the codes of the conditions that only this source reports.
const (
	DeleteWithoutKey       = "delete-without-key"
	FormerSlot             = "former-slot"
	InexactType            = "inexact-type"
	MessageTooLarge        = "message-too-large"
	OperationsMissed       = "operations-missed"
	OperationsNotPublished = "operations-not-published"
	PublicationDropped     = "publication-dropped"
	PublicationNotChanged  = "publication-not-changed"
	ReplicaIdentityLost    = "replica-identity-lost"
	SlotInDanger           = "slot-in-danger"
	SlotRetainsWAL         = "slot-retains-wal"
	SnapshotPostponed      = "snapshot-postponed"
	SnapshotRepeated       = "snapshot-repeated"
	TablesNotPublished     = "tables-not-published"
	TableWasUnpublished    = "table-was-unpublished"
	ToastNotFetched        = "toast-not-fetched"
	UpdatesRefused         = "updates-refused"
	WeakKey                = "weak-key"
)
