package shapes

import (
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
)

// withCast returns a column with the conversion that the engine itself should make.
func (ds *Designer) withCast(source replica.Name, c Column) Column {
	c.Conversion, c.CastTo = replica.Conversion{}, tablestream.Schema{}
	for _, rule := range replica.CastsOf(&ds.cfg) {
		if columntypes.Matches(rule, source, tablestream.Column{Name: c.Source, RenamedFrom: c.RenamedFrom, Schema: c.Schema}) {
			to, _ := columntypes.Parse(rule.To) // the types were checked when the configuration was read
			c.Conversion, c.CastTo.Schema = replica.Conversion{To: rule.To, Zone: rule.Zone}, ds.castSchema(c, to.Schema)
			break
		}
	}
	return c
}

// castSchema returns the schema that a [replica.Customizer] would have seen, and made of it, if the source had the chosen type.
func (ds *Designer) castSchema(c Column, chosen *connectapi.Schema) *connectapi.Schema {
	if ds.target.Customizer == nil {
		return chosen
	}

	chosen = columntypes.WithSearchSettings(chosen, c.Schema.Schema)
	alone := &tablestream.Definition{Columns: []tablestream.Column{{Name: c.Source, Schema: tablestream.Schema{Schema: chosen}}}}
	if customized := ds.target.Customizer.Customize(alone); customized != nil {
		return customized[0].Schema.Schema
	}
	return chosen
}

// IsCast reports whether the engine converts the values of the column.
func (c Column) IsCast() bool { return c.CastTo.Schema != nil }

// HasCasts reports whether a shape, which may be nil, has a column whose values the engine converts.
func (s *Shape) HasCasts() bool { return s != nil && slices.ContainsFunc(s.Columns, Column.IsCast) }

// NewCasts returns the cast of each column, or nil for a column without one.
func (s *Shape) NewCasts() ([]*columntypes.Cast, error) {
	casts := make([]*columntypes.Cast, len(s.Columns))
	for i, c := range s.Columns {
		if !c.IsCast() {
			continue
		}

		to, err := columntypes.Parse(c.Conversion.To)
		if err != nil {
			return nil, fmt.Errorf("column %s: %w. Upgrade the plugin", c.Name, err)
		}
		zone, err := time.LoadLocation(c.Conversion.Zone)
		if err != nil {
			return nil, fmt.Errorf("column %s: %w", c.Name, err)
		}
		casts[i] = columntypes.NewCast(table.TypeOf(c.Schema.Schema), to, zone, slices.Contains(s.SourceKey, i))
	}
	return casts, nil
}

// CheckCasts returns a *BlockedError if a column of a definition can't be converted to the type that a user has chosen.
func (ds *Designer) CheckCasts(d *tablestream.Definition) error {
	if len(replica.CastsOf(&ds.cfg)) == 0 {
		return nil
	}

	casts, err := ds.Evolve(nil, d).Next.NewCasts()
	for i, cast := range casts {
		if cast != nil && cast.Problem != nil {
			return &replica.BlockedError{Err: fmt.Errorf("column %s: %w. Correct its entry under types", d.Columns[i].Name, cast.Problem)}
		}
	}
	return err
}
