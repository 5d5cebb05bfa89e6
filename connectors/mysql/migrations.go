package mysql

import (
	"slices"

	"github.com/penstockio/penstock/connectors/mysql/internal/captures"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// gh-ost and pt-online-schema-change alter an empty shadow copy of a table, fill it, and swap the two in one RENAME TABLE.
// The replicator is told of that swap as if the table itself had been altered, so its changes go on without a gap. What
// has happened to the copy until then is in the schema history, and so it outlasts a restart.

// trackMigrations begins, advances or ends the migrations of the tables that a statement is about. before has the
// definitions that its tables had.
func (s *sender) trackMigrations(statement *schema.Statement, before map[schema.TableID]*schema.Table) {
	catalog := s.tables.Catalog
	for _, id := range statement.Tables {
		if table := catalog.Table(id); table != nil {
			s.setMigration(table, nil)
		}

		for _, name := range schema.OriginalsOf(id) {
			if original := catalog.Table(name); original != nil && s.isShadowOf(id, name) {
				s.setMigration(original, original.MigrationAfter(statement, before[id], catalog.Table(id)))
			}
		}
	}
}

func (s *sender) isShadowOf(shadow, original schema.TableID) bool {
	return slices.Contains(schema.OriginalsOf(shadow), original) &&
		s.settings.IsCaptured(original) && !s.settings.IsCaptured(shadow)
}

func (s *sender) setMigration(table *schema.Table, m *schema.Migration) {
	if table.Migration == m {
		return
	}

	table = table.WithMigration(m)
	s.tables.Catalog.Put(table)
	s.history.Add(&schema.Record{
		Database: table.ID.Database,
		Changes:  []schema.Change{{Type: schema.Alter, ID: table.ID, Table: table}},
	})
}

// replicateSwap reports whether some changes replace a table by its shadow copy. If so, it tells the replicator.
func (s *sender) replicateSwap(before map[schema.TableID]*schema.Table, changes []schema.Change) bool {
	if len(changes) != 2 || len(before) != 3 {
		return false
	}

	retired, swapped := changes[0], changes[1]
	original, shadow := before[retired.PreviousID], before[swapped.PreviousID]
	isSwap := original != nil && shadow != nil && swapped.ID == original.ID
	if !isSwap || !s.isShadowOf(shadow.ID, original.ID) || s.settings.IsCaptured(retired.ID) {
		return false
	}

	id := schema.ToCDC(original.ID)
	alteration, whyResync := captures.ExplainSwap(s.conn.Dialect, original, shadow)
	if whyResync == "" {
		s.replicas.NoteMigrated(id)
	} else {
		s.replicas.Rewrite(id, 0, "an online migration has replaced the table, and "+whyResync)
	}
	s.defineReplica(swapped.Table, alteration)
	return true
}
