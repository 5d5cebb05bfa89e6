package shapes

import (
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// A user may choose the types of some columns, and a foreign key then needs the type of its parent. Only the structure of a
// table says what its columns refer to, and few records have one. So the task remembers the lineages in the last structure, and a
// column whose type depends on its lineage stores that. It also keeps it while a migration has dropped the foreign key.
//
// A column that gets another conversion is treated like one whose type the source has changed.

// NoteLineages remembers the lineages in the structure of a table, which may be nil.
func (ds *Designer) NoteLineages(table replica.Name, s *tablestream.Structure) {
	if s == nil {
		return
	}

	lineages := map[string]replica.Lineage{}
	for _, c := range s.Columns {
		if len(c.Parents) > 0 || c.Identity != "" {
			lineages[c.Name] = replica.Lineage{Parents: c.Parents, IsCounted: c.Identity != "" || c.RefersToIdentity}
		}
	}

	if ds.lineages == nil || len(ds.lineages) > connectapi.MaxTables {
		ds.lineages = map[replica.Name]map[string]replica.Lineage{}
	}
	ds.lineages[table] = lineages
}

// Converts reports whether the target itself converts values to the types that a user chooses.
func (ds *Designer) Converts() bool {
	return ds.target.Converter != nil
}

// converted returns a column of a shape with the conversion that it should have now.
func (ds *Designer) converted(s *Shape, source replica.Name, c Column) Column {
	converter := ds.target.Converter
	if converter == nil {
		return ds.withCast(source, c)
	}

	if lineage, isKnown := ds.lineages[source][c.NameInRules()]; isKnown {
		lineage.IsCounted = lineage.IsCounted && s.KnowsCounters || c.Lineage.IsCounted
		c.Lineage = lineage
	}

	name, t := tablestream.ColumnName{Table: source, Column: c.Source}, table.TypeOf(c.Schema.Schema)
	conversionWith := func(l replica.Lineage) replica.Conversion {
		// The column's name before a rule renamed it counts as a parent, so that a user's entry for that name matches too.
		if c.RenamedFrom != "" {
			l.Parents = append(slices.Clip(l.Parents), tablestream.ColumnName{Table: source, Column: c.RenamedFrom})
		}
		return converter.ConversionOf(name, t, l)
	}

	c.Conversion = conversionWith(c.Lineage)
	if c.Conversion == conversionWith(replica.Lineage{}) {
		c.Lineage = replica.Lineage{}
	}
	return c
}

// IsUpToDate reports whether a shape takes the rows of a definition, and has the conversions that it should.
func (ds *Designer) IsUpToDate(s *Shape, d *tablestream.Definition) bool {
	isOutdated := func(c Column) bool { return ds.converted(s, d.Name, c).Conversion != c.Conversion }
	return s.IsFor(d) && s.HasSyncedAt() == ds.cfg.HasSyncedAt && !slices.ContainsFunc(s.SourceColumns(), isOutdated)
}
