package replica

import (
	"context"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/scopes"
)

// Scope selects the rows that a resync replaces. It names columns by their indexes in a [Table].
//
// A target selects the rows with the fields Shards, Column, Type and Values, or with the SQL that Condition returns. HasShard,
// HasNumber and HasText report whether a single value is in the scope.
type Scope = scopes.Filter

// ScopeScanner is a [Target] with [Traits.HasScopes] whose histories get scopes too. The task finds their vanished keys with it.
type ScopeScanner interface {
	// ScanScope is like [Scanner.Scan]. It may leave out the rows outside a scope, unless they have null in the scope's columns.
	ScanScope(ctx context.Context, t *Table, columns []Column, s *Scope, emit func(*tablescan.Row) error) error
}
