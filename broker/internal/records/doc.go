// Package records reads the batches of a queue for those who look at single records.
//
// It shows what a consumer of committed records gets: no transaction markers, and no records of transactions that are aborted
// or open. Unlike such a consumer it does not stop at an open transaction.
package records
