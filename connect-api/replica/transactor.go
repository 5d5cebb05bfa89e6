package replica

import "context"

// Transactor is a [Target] that can write several tables in one transaction. With [Traits.KeepsTransactions], its readers then see
// only states that the source has had. It must have atomic writes, and its sink must read the source's commits
// ([streamformat.TopicPatternWithCommits]) in a single task.
type Transactor interface {
	// Begin begins a transaction, which outlasts ctx.
	//
	// Write, Truncate, Sweep and Find must use the transaction that [TransactionOf] finds in their context, and so must all other
	// steps if the target has atomic DDL. After an error in one of them, the transaction is rolled back. While it is open,
	// Inspect may be called without it.
	Begin(ctx context.Context) (Transaction, error)
}

// Transaction is one of a [Transactor]. Exactly one of its methods is called, once.
type Transaction interface {
	Commit(ctx context.Context) error
	Rollback()
}

type transactionKey struct{}

// TransactionOf returns the transaction in which a call of a [Transactor] has to run, or nil if the call needs one of its own.
func TransactionOf(ctx context.Context) Transaction {
	transaction, _ := ctx.Value(transactionKey{}).(Transaction)
	return transaction
}

// WithTransaction returns a context in which [TransactionOf] finds a transaction.
func WithTransaction(ctx context.Context, tx Transaction) context.Context {
	return context.WithValue(ctx, transactionKey{}, tx)
}
