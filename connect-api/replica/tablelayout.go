package replica

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Layouts is in the [Traits] of a target that can partition or sort its tables.
type Layouts struct {
	Rules []tablestream.LayoutRule

	// CanUse reports whether the target can partition by a field, or with isSorted sort by it. The column has the field's name.
	CanUse func(f tablestream.LayoutField, c Column, isSorted bool) bool

	// SortsPartitions says that the target has no partitions, and sorts by their fields first.
	SortsPartitions bool
}

// NewLayouts returns layouts with the rules in the setting [tablestream.LayoutsKey], or a ConfigError.
func NewLayouts(setting string, canUse func(tablestream.LayoutField, Column, bool) bool) (*Layouts, error) {
	rules, err := tablestream.ParseLayoutRules(setting)
	if err != nil {
		return nil, connectapi.ConfigError(tablestream.LayoutsKey, err)
	}
	return &Layouts{Rules: rules, CanUse: canUse}, nil
}

// Layout is how a [Table] should be partitioned and sorted. It names the columns as the target does, and has only fields that
// the target can use.
type Layout struct {
	PartitionBy, SortBy []tablestream.LayoutField
}

// CodeLayoutIgnored is that of the condition about a field of a layout that a table can't have.
const CodeLayoutIgnored = "layout-ignored"
