package dialect

import (
	"fmt"
	"math/big"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
)

// Cause is a reason for an error that the target acts on.
type Cause uint8

// The causes.
const (
	OtherCause         Cause = iota
	MissingPrivilege         // the user may not run the statement
	UnknownNamespace         // a query names a namespace that does not exist
	ForeignKeyViolated       // by a row
	ForeignKeyInTheWay       // of a change of its table
	TooWide                  // the table, although the class of the error is that of a bad value
	NullInRows               // a column can't become NOT NULL, although the error has no class that says so
	MaybeExpression          // the expression of a generated column may have failed for a row
)

// LockNeed is what a step needs of its table, and decides which locks of other sessions can be in its way.
type LockNeed int

// The needs of a step.
const (
	ToWrite LockNeed = iota // readers are not in its way
	ToAlter
)

// Query is the SELECT of a scan.
type Query struct {
	SQL        string
	Columns    int
	IsKeyRange bool // it selects a range of the primary key, so the database should use that index
}

// Trace is what a changed value may have left in a column. It is zero if there is nothing to look for.
type Trace struct {
	Condition string // in SQL, with # for the column
	Text      string // follows the name of the column in a message
	IsProof   bool   // the source's own values can't satisfy the condition
}

// Swap is the replacement of a table by its staging table.
type Swap struct {
	*replica.Step
	Tx           *batches.Transaction
	Live, Staged string // in quotes

	// These are only set for [Swaps.SwapTable].
	Present     *catalog.Table       // the table before the swap
	Record      *ddl.Record          // nil unless the table has had the full schema, or gets it
	Altered     []replica.Alteration // those of the step whose old columns exist
	KeptNotNull []string             // the columns besides the key that stay NOT NULL after a copy
}

// Constraints are those that the staging table of a copy takes over from its table.
type Constraints struct {
	Staged   *replica.Table // as it is to be
	Present  *catalog.Table // the table that it will replace
	Required []string       // the columns that become NOT NULL

	// KeyClauses are those of an ALTER TABLE that puts a primary key in the place of the row numbers, or none.
	KeyClauses []string
}

// TypeMode selects what [UserTypes.PrepareUserTypes] may change in a type that already exists.
type TypeMode uint8

// The modes.
const (
	WidenTypes  TypeMode = iota // it only makes the type accept more values
	FollowTypes                 // it also gives a domain the constraints of the source
)

// Refusal is an object of the full schema that the server has not created.
type Refusal struct {
	Object string
	Kind   ddl.Kind // empty if it is no object of a table
	Cause  error
}

// Counter is the state of a sequence or an AUTO_INCREMENT in the source.
type Counter struct {
	Column     string       // in the target
	Sequence   replica.Name // zero for an AUTO_INCREMENT
	Next, Last *big.Int     // Last is nil if it is not known
}

// PositiveNext returns Next, or 1 if that is greater.
func (c Counter) PositiveNext() *big.Int {
	if c.Next.Sign() <= 0 {
		return big.NewInt(1)
	}
	return c.Next
}

// CheckSigned returns an error if an AUTO_INCREMENT has counted further than a database with signed counters can.
func (c Counter) CheckSigned(product fmt.Stringer) error {
	if c.Sequence != (replica.Name{}) || new(big.Int).Sub(c.Next, big.NewInt(1)).IsInt64() {
		return nil
	}
	return fmt.Errorf("the source's counter is at %d, and %s only counts up to 2^63 - 1, so the table would take no new "+
		"rows. In the source, renumber the highest rows and lower AUTO_INCREMENT, or remove it from the column", c.Next, product)
}
