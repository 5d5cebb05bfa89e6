package postgres

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/publications"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/shapes"
)

// The WAL has no DDL. So the lineage of a table comes from the hidden columns in the offset: its own, those of the tables
// that had its name before, and those of the tables that it may be a copy of.

// lineageFinder finds the lineages of tables.
type lineageFinder struct {
	*task
	survey *publications.Coverage
	conn   *server.Conn

	originals map[uint32]*server.Definition // of the tables with hidden columns; nil until they are needed
}

// rulesFor returns the rules for the columns of a shape, and remembers the hidden ones in the offset.
func (t *task) rulesFor(conn *server.Conn, sh shapes.Shape) (*relational.ColumnRules, error) {
	if !t.settings.HidesColumns() {
		return t.settings.RulesFor(shapes.IDOf(sh.Relation), sh.Names(), relational.Lineage{}), nil
	}

	f := &lineageFinder{task: t, survey: t.coverage, conn: conn}
	rules, err := f.rules(sh)
	if err != nil {
		return nil, err
	}

	t.offset.Hidden = t.offset.Hidden.Locate(sh, rules)
	return rules, t.rememberHidden(sh, rules)
}

func (t *task) rememberHidden(sh shapes.Shape, rules *relational.ColumnRules) error {
	hidden, err := t.offset.Hidden.Remember(sh, rules)
	if err == nil {
		t.offset.Hidden = hidden
	}
	return err
}

// surveyHiddenColumns remembers the hidden columns of the captured tables that are new or renamed. A table may be renamed
// again, or replaced, before the stream has any change of it.
func (t *task) surveyHiddenColumns(conn *server.Conn, c *publications.Coverage) error {
	if !t.settings.HidesColumns() {
		t.offset.CheckedPatterns = nil
		return nil
	}

	names := map[uint32]sourcedb.TableID{}
	var oids []uint32
	for _, table := range c.Readable() {
		if names[table.OID] = table.ID; t.surveyedNames[table.OID] != table.ID {
			oids = append(oids, table.OID)
		}
	}
	slices.Sort(oids) // an original comes before its copies

	definitions, err := conn.Definitions(oids...)
	if err != nil {
		return err
	}

	patterns := t.settings.HidingPatterns()
	needsCheck := !slices.Equal(patterns, t.offset.CheckedPatterns)

	var columns []string
	f := &lineageFinder{task: t, survey: c, conn: conn}
	for _, oid := range oids {
		d := definitions[oid]
		if d == nil {
			continue
		}

		sh := shapes.Shape{Relation: d.Relation(c.Table(oid), c.Main), Definition: d}
		rules, err := f.rules(sh)
		if err != nil {
			return err
		}
		if err := t.rememberHidden(sh, rules); err != nil {
			return err
		}
		if f.originals != nil {
			f.originals[oid] = d
		}
		if needsCheck {
			columns = append(columns, rules.Limit(columnNamesOf(d)).Names()...)
		}
	}

	if err := t.settings.CheckHidingPatterns(columns, t.offset.CheckedPatterns); err != nil {
		return err
	}
	t.surveyedNames, t.offset.CheckedPatterns = names, patterns
	return nil
}

// columnNamesOf includes the columns that the WAL lacks.
func columnNamesOf(d *server.Definition) (names []string) {
	for _, column := range d.Columns {
		names = append(names, column.Name)
	}
	return names
}

// droppedTables are tables with hidden columns that a survey has lacked. The stream may still have their changes.
type droppedTables struct {
	oids   []uint32
	before pgoutput.LSN // they were dropped before this position
}

// forgetDroppedColumns removes the hidden columns of dropped tables once the stream has passed their end.
func (s *stream) forgetDroppedColumns() (err error) {
	if s.offset.Position < s.dropped.before {
		return nil
	}
	exists := func(oid uint32) bool { return s.coverage.Table(oid) != nil }
	s.offset.Hidden = s.offset.Hidden.Without(slices.DeleteFunc(s.dropped.oids, exists))

	s.dropped = droppedTables{oids: slices.DeleteFunc(s.offset.Hidden.Tables(), exists)}
	if len(s.dropped.oids) > 0 {
		s.dropped.before, err = s.conn.LogEnd()
	}
	return err
}

// rules returns the rules for a shape, or an error if it may have a hidden column of its predecessor under a new name.
func (f *lineageFinder) rules(sh shapes.Shape) (*relational.ColumnRules, error) {
	id, oid, hidden := shapes.IDOf(sh.Relation), sh.Relation.OID, f.offset.Hidden
	own := hidden.Of(oid)

	lineage := hidden.LineageIn(sh)
	lineage.Relatives = f.survey.RelativesOf(oid)
	for _, relative := range lineage.Relatives {
		lineage = lineage.WithTables(hidden.Of(f.survey.TableNamed(relative).OID).Lineage().Tables...)
	}

	var earlierColumns []string
	for _, predecessor := range f.predecessorsOf(sh) {
		lineage = lineage.Merge(predecessor.Lineage())
		for _, column := range predecessor {
			name := column.Name[2]
			hadColumn := slices.ContainsFunc(own, func(known shapes.HiddenColumn) bool { return known.Name[2] == name })
			if wasDropped := hadColumn && !slices.Contains(sh.Names(), name); !wasDropped && !slices.Contains(earlierColumns, name) {
				earlierColumns = append(earlierColumns, name)
			}
		}
	}

	newestFirst := f.offset.Tables.NewestFirst
	if isNew := newestFirst != 0 && oid > newestFirst; isNew && len(own) == 0 {
		var err error
		if lineage, err = f.inheritFromLookalikes(sh, lineage); err != nil {
			return nil, err
		}
	}

	rules := f.settings.RulesFor(id, sh.Names(), lineage)
	return rules, rules.CheckSuccessor(earlierColumns)
}

// predecessorsOf returns the hidden columns of each older table that has had the name of a shape's table.
func (f *lineageFinder) predecessorsOf(sh shapes.Shape) (predecessors []shapes.HiddenColumns) {
	var namesakes shapes.HiddenColumns
	for _, column := range f.offset.Hidden {
		if column.Table < sh.Relation.OID && column.TableID() == shapes.IDOf(sh.Relation) {
			namesakes = append(namesakes, column)
		}
	}

	for _, oid := range namesakes.Tables() {
		predecessors = append(predecessors, f.offset.Hidden.Of(oid))
	}
	return predecessors
}

// inheritFromLookalikes adds the lineages of the older tables that a new one may be a copy of. It returns an error if
// the new one may have a hidden column of theirs under another name.
func (f *lineageFinder) inheritFromLookalikes(sh shapes.Shape, lineage relational.Lineage) (_ relational.Lineage, err error) {
	id, columns, oids := shapes.IDOf(sh.Relation), sh.Names(), f.offset.Hidden.Tables()
	if f.originals == nil {
		if f.originals, err = f.conn.Definitions(oids...); err != nil {
			return lineage, err
		}
	}

	for _, oid := range oids {
		original, d := f.survey.Table(oid), f.originals[oid]
		if oid >= sh.Relation.OID || original == nil || d == nil {
			continue
		}

		other := shapes.Shape{Relation: d.Relation(original, nil), Definition: d}
		rules := f.settings.RulesFor(original.ID, other.Names(), f.offset.Hidden.LineageIn(other))
		resemblance := rules.ResemblanceOf(id, columns)
		if resemblance == relational.Unrelated {
			continue
		}

		inheritance := rules.Inheritance()
		if resemblance == relational.AlteredCopy {
			if err := f.settings.RulesFor(id, columns, lineage.Merge(inheritance)).CheckSuccessor(other.Names()); err != nil {
				return lineage, err
			}
		}
		if f.settings.RulesFor(id, columns, lineage).HidesMoreWith(inheritance) {
			lineage = lineage.Merge(inheritance)
		}
	}
	return lineage, nil
}
