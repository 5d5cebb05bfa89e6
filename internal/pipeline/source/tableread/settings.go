package tableread

import (
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/documents"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/tablelimit"
	"github.com/penstockio/penstock/internal/settingname"
)

// Settings decide what is sent of the tables of a source.
type Settings struct {
	Prefix         string // of topics
	Rules          *rules.Set
	Documents      []*documents.Spec
	SendsOriginals bool
	LoadsOnRequest bool   // see streamspec.OnRequestKey
	Details        string // see streamspec.DetailsKey
	MaxRowBytes    int
}

// Joins reports whether some documents use a table.
func (s *Settings) Joins(table tablestream.Name) bool {
	return slices.ContainsFunc(s.Documents, func(spec *documents.Spec) bool { return spec.Uses(table) })
}

// Needs reports whether a table is replicated or joined.
func (s *Settings) Needs(table tablestream.Name) bool {
	return s.Rules.Selects(table) || s.Joins(table) && s.Rules.Allows(table)
}

// OriginalsOf returns the originals that are sent with a replicated row. It reuses the memory of earlier.
func (s *Settings) OriginalsOf(earlier tablestream.Originals, p *rules.Projection, row *sourcedb.Row) tablestream.Originals {
	if len(row.Originals) == 0 || !s.SendsOriginals {
		return earlier[:0]
	}
	return p.AppendOriginals(earlier[:0], row)
}

// KeyOriginalsOf is like OriginalsOf for the key of the row.
func (s *Settings) KeyOriginalsOf(earlier tablestream.Originals, p *rules.Projection, row *sourcedb.Row) tablestream.Originals {
	if len(row.Originals) == 0 || !s.SendsOriginals {
		return earlier[:0]
	}
	return p.AppendKeyOriginals(earlier[:0], row)
}

// LargeRowError is the error for a row with more than MaxRowBytes.
type LargeRowError struct {
	row         string
	size, limit int
}

func (e *LargeRowError) Error() string {
	return fmt.Sprintf("%s has %d bytes, and replica.max.row.bytes is %d. Exclude its large column, or raise that limit "+
		"together with the topic's max.message.bytes", e.row, e.size, e.limit)
}

// RowTooLarge returns a [LargeRowError]. row is a result of [rules.Projection.NameRow] or [rules.NameKey].
func (s *Settings) RowTooLarge(row string, size int) error {
	return &LargeRowError{row, size, s.MaxRowBytes}
}

// CheckRules returns an error for each rule that matches none of the captured tables, or does not fit their columns.
// It also refuses rules that select too many tables.
func (s *Settings) CheckRules(captured []*rules.Table) error {
	if s.Rules == nil {
		return nil
	}
	if err := tablelimit.Check(s.Rules, captured, func(t *rules.Table) tablestream.Name { return t.Name }); err != nil {
		return err
	}
	if err := s.Rules.Check(captured); err != nil {
		return connectapi.ConfigError(streamspec.RulesKey, fmt.Errorf("%s%w",
			settingname.Label(streamspec.RulesKey), err))
	}
	return nil
}
