package captures

import (
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// Masks and exclusions follow the statements in the binlog. What they need for that is the ancestry of each table name,
// which is stored in the schema history together with the statement that has changed it.

// rulesIn returns the rules for the columns of a table in a catalog.
func rulesIn(s *config.Settings, catalog *schema.Catalog, table *schema.Table) *relational.ColumnRules {
	return s.RulesFor(schema.ToCDC(table.ID), table.ColumnNames(), catalog.Ancestry(table.ID).Lineage)
}

// RulesOf returns the rules for the columns of a table.
func (t *Tables) RulesOf(table *schema.Table) *relational.ColumnRules {
	return rulesIn(t.settings, t.Catalog, table)
}

// checkSuccessor returns an error if a captured table may have a hidden column of its predecessor under a new name.
func (t *Tables) checkSuccessor(table *schema.Table, a schema.Ancestry) error {
	if len(a.Predecessor) == 0 || !t.settings.IsCaptured(table.ID) {
		return nil
	}

	isDropped := func(column string) bool { return slices.Contains(a.Dropped, strings.ToLower(column)) }
	return t.RulesOf(table).CheckSuccessor(slices.DeleteFunc(slices.Clone(a.Predecessor), isDropped))
}

// ancestryUpdate changes the ancestries in the catalog, and tells which have changed.
type ancestryUpdate struct {
	*Tables
	columns  map[schema.TableID][]string // of the tables at the current step of a statement; nil if they are not known
	original []schema.Ancestry
}

// FollowStatement updates the ancestries after a statement was applied, and returns those that have changed. before has
// the definitions that its tables had.
func (t *Tables) FollowStatement(
	statement *schema.Statement, before map[schema.TableID]*schema.Table, changes []schema.Change,
) ([]schema.Ancestry, error) {
	if !t.settings.HidesColumns() || len(statement.Tables) == 0 {
		return nil, nil
	}

	u := &ancestryUpdate{Tables: t, columns: map[schema.TableID][]string{}}
	for id, table := range before {
		u.columns[id] = table.ColumnNames()
	}
	moves := statement.Moves()

	for _, change := range changes {
		if change.Type == schema.Create { // it may replace a table
			u.vacate(change.ID)
		}
		if change.Type == schema.Create && len(moves) == 0 {
			u.inheritFromLookalikes(change.Table)
		}
	}
	u.alterColumns(statement)
	for _, move := range moves {
		u.move(move)
	}

	for _, id := range statement.Tables {
		if table := t.Catalog.Table(id); table == nil {
			u.vacate(id)
		} else if err := u.occupy(table); err != nil {
			return nil, err
		}
	}
	return u.changed(), nil
}

// FollowCorrection is like FollowStatement for a definition that no statement explains. known is nil if the table is new.
func (t *Tables) FollowCorrection(known, table *schema.Table) []schema.Ancestry {
	if !t.settings.HidesColumns() {
		return nil
	}

	u := &ancestryUpdate{Tables: t, columns: map[schema.TableID][]string{table.ID: known.ColumnNames()}}
	if known == nil {
		u.inheritFromLookalikes(table)
	} else {
		u.vacate(table.ID)
	}

	_ = u.occupy(table) // CaptureOf returns the same error before a row is sent
	return u.changed()
}

func (u *ancestryUpdate) put(a schema.Ancestry) {
	if !slices.ContainsFunc(u.original, func(other schema.Ancestry) bool { return other.ID == a.ID }) {
		u.original = append(u.original, u.Catalog.Ancestry(a.ID))
	}
	u.Catalog.PutAncestries(a)
}

// changed returns the ancestries that differ from before, and discards the captures that were made with the old ones.
func (u *ancestryUpdate) changed() (ancestries []schema.Ancestry) {
	for _, before := range u.original {
		if now := u.Catalog.Ancestry(before.ID); !reflect.DeepEqual(now, before) {
			ancestries = append(ancestries, now)
			u.dropCapture(now.ID)
		}
	}
	return ancestries
}

// rulesAt returns the rules for a name at the current step.
func (u *ancestryUpdate) rulesAt(id schema.TableID) *relational.ColumnRules {
	columns, isTracked := u.columns[id]
	if !isTracked {
		columns = u.Catalog.Table(id).ColumnNames()
	}
	return u.settings.RulesFor(schema.ToCDC(id), columns, u.Catalog.Ancestry(id).Lineage)
}

// alterColumns notes the hidden columns that an ALTER TABLE renames or drops.
func (u *ancestryUpdate) alterColumns(statement *schema.Statement) {
	id := statement.Tables[0]
	a, rules := u.Catalog.Ancestry(id), u.rulesAt(id)

	before := a.Lineage // all columns are renamed at once
	for from, to := range statement.RenamedColumns() {
		if rules.Hides(from) {
			a.Lineage = a.Lineage.WithColumn(to, before.NamesOf(from)...)
		}
	}

	for _, column := range statement.DroppedColumns() {
		if column = strings.ToLower(column); rules.Hides(column) && !slices.Contains(a.Dropped, column) {
			a.Dropped = append(slices.Clip(a.Dropped), column)
		}
	}
	u.put(a)
}

// move passes the lineage of a table on to its new name, or to its copy.
func (u *ancestryUpdate) move(m schema.Move) {
	from, to := u.Catalog.Ancestry(m.From), u.Catalog.Ancestry(m.To)
	to.Lineage, to.VacatedAt = to.Lineage.Merge(u.rulesAt(m.From).Inheritance()), 0
	if m.IsCopy {
		u.put(to)
		return
	}

	columns := u.columns[m.From]
	if columns == nil { // the table has yet to be compared with its own predecessor
		to.Predecessor = slices.Concat(to.Predecessor, from.Predecessor)
	}
	to.Dropped = from.Dropped
	u.put(to)

	u.vacate(m.From)
	u.columns[m.To] = columns
}

// vacate notes that a name has lost its table, or that the table's definition is no longer known.
func (u *ancestryUpdate) vacate(id schema.TableID) {
	a, columns := u.Catalog.Ancestry(id), u.columns[id]
	if columns != nil && len(u.rulesAt(id).Inheritance().Tables) > 0 {
		a.Predecessor = columns
	}
	if a.VacatedAt == 0 {
		a.VacatedAt = time.Now().Unix()
	}
	if columns != nil {
		a.Dropped = nil
	}

	u.put(a)
	u.columns[id] = nil
}

// occupy notes that a table has a name now. It returns an error if the table must not be sent.
func (u *ancestryUpdate) occupy(table *schema.Table) error {
	a := u.Catalog.Ancestry(table.ID)
	err := u.checkSuccessor(table, a)
	if err == nil {
		a.Predecessor = nil
	}

	a.VacatedAt = 0
	u.put(a)
	return err
}

// inheritFromLookalikes gives a new table the lineages of the tables that it may be a copy of.
func (u *ancestryUpdate) inheritFromLookalikes(table *schema.Table) {
	id, columns := schema.ToCDC(table.ID), table.ColumnNames()
	if u.settings.IsWorkTable(id) && !u.settings.IsCaptured(table.ID) { // it is compared with the table that it replaces
		return
	}

	compare := func(other schema.TableID, otherColumns []string) {
		original := u.settings.RulesFor(schema.ToCDC(other), otherColumns, u.Catalog.Ancestry(other).Lineage)
		resemblance := original.ResemblanceOf(id, columns)
		if resemblance == relational.Unrelated {
			return
		}

		a, inheritance := u.Catalog.Ancestry(table.ID), original.Inheritance()
		if resemblance == relational.AlteredCopy && a.Predecessor == nil {
			a.Predecessor = otherColumns
		}
		if resemblance == relational.AlteredCopy || u.RulesOf(table).HidesMoreWith(inheritance) {
			a.Lineage = a.Lineage.Merge(inheritance)
			u.put(a)
		}
	}

	for _, other := range u.Catalog.Tables() {
		if other.ID.Database == table.ID.Database {
			compare(other.ID, other.ColumnNames())
		}
	}
	for _, vacated := range u.Catalog.Ancestries() {
		compare(vacated.ID, vacated.Predecessor)
	}
}
