package replica

import "github.com/penstockio/penstock/internal/pipeline/sink/contract"

// Scope selects the rows that a resync replaces. See [Traits] and [Step].
type Scope = contract.Scope

// ScopeScanner is a [Target] whose histories can be resynced within a [Scope].
type ScopeScanner = contract.ScopeScanner

// RangeScanner is a [ScopeScanner] whose tables can be compared range by range.
type RangeScanner = contract.RangeScanner
