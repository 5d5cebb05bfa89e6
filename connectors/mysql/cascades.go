package mysql

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/connectors/mysql/internal/values"
)

// The task reads the foreign keys as the server has them now, which may be ahead of the stream. If the worker repairs cascades, the
// replicator is told of those. A foreign key that is known too early does no harm. One that is dropped may never have been known,
// so its table is verified then. That happens at the end of the log, and covers the time in between.

var effects = map[string]sourcedb.Effect{schema.Cascade: sourcedb.DeletesRows, schema.SetNull: sourcedb.ChangesRows}

// readForeignKeys reads those of the captured tables and of their ancestors, as far as they are not known.
func (t *task) readForeignKeys() error {
	if areLogged, err := t.conn.LogsCascades(); err != nil {
		return err
	} else if areLogged {
		t.foreignKeys, t.linkedTables = nil, nil
		return nil
	}

	var unread []schema.TableID
	for _, table := range t.tables.Catalog.Tables() {
		if t.settings.IsCaptured(table.ID) && !table.IsSequence {
			unread = append(unread, table.ID)
		}
	}

	known, err := t.cascadingKeysOfAll(unread)
	if err != nil {
		return err
	}

	var all []sourcedb.ForeignKey
	var denied []schema.TableID
	read, linked := map[schema.TableID][]schema.ForeignKey{}, map[schema.TableID]bool{}
	for ; len(unread) > 0; unread = unread[1:] {
		id := t.conn.Dialect.Normalize(unread[0])
		if _, isRead := read[id]; isRead || slices.Contains(denied, id) {
			continue
		}
		keys, isKnown := known[id]
		if !isKnown {
			if keys, err = t.cascadingKeysOf(id); server.IsDenied(err) {
				denied = append(denied, id) // it is not noted as read, since the user may get the privilege
				continue
			} else if err != nil {
				return err
			}
		}

		read[id] = keys
		for _, key := range keys {
			linked[id], linked[t.conn.Dialect.Normalize(key.Parent)] = true, true
			unread, all = append(unread, key.Parent), append(all, sourcedb.ForeignKey{
				Table:         t.replicaName(id),
				Parent:        t.replicaName(key.Parent),
				Columns:       key.Columns,
				ParentColumns: key.ParentColumns,
				OnDelete:      effects[key.OnDelete],
				OnUpdate:      min(effects[key.OnUpdate], sourcedb.ChangesRows),
				IgnoresCase:   key.IgnoresCase,
			})
		}
	}

	t.foreignKeys, t.linkedTables, t.deniedTables = read, linked, denied
	if t.isRepairedByWorker() {
		t.replicas.SetForeignKeys(all)
		if t.settings.KeepsChildKeys() {
			t.replicas.RepairOnlyDocuments()
		}
	}
	for _, id := range denied {
		if err := t.failDescendants(id, all); err != nil {
			return err
		}
	}
	return nil
}

// isRepairedByWorker reports whether the worker looks for the effects of cascades in a target. Joined documents always need that.
func (t *task) isRepairedByWorker() bool {
	return t.replicas != nil && (!t.settings.KeepsChildKeys() || t.settings.Documents != "")
}

// failDescendants stops the tables that a cascade may reach from a table whose own foreign keys can't be read. The binlog would
// show nothing of a cascade that passes through that table. Each retry of those tables reads the foreign keys again.
// A connector stops as a whole.
func (t *task) failDescendants(denied schema.TableID, all []sourcedb.ForeignKey) error {
	grant := t.conn.Grant("SELECT", server.QuoteTable(denied))
	causeFor := func(child schema.TableID) error {
		return fmt.Errorf("a foreign key cascades into table %s from table %s, which the user may not read. Cascades that pass through "+
			"that table would be missed. Run %s. If consumers must not get that table, first leave it out of the captured ones. %s",
			child, denied, grant, config.CascadesAdvice(child))
	}

	reached := []schema.TableID{denied}
	for i := 0; i < len(reached); i++ {
		for _, key := range all {
			parent, child := t.conn.Dialect.Normalize(schema.FromCDC(key.Parent)), t.conn.Dialect.Normalize(schema.FromCDC(key.Table))
			if parent != reached[i] || slices.Contains(reached, child) {
				continue
			}
			if t.replicas == nil {
				return connectapi.ConfigError(config.CascadesExcludeKey, causeFor(child))
			}
			reached = append(reached, child)
			t.replicas.Fail(key.Table, 0, causeFor(child), grant)
		}
	}
	return nil
}

// cascadingKeysOfAll reads the keys of those of some tables that the task does not know yet, and that the user may read.
func (t *task) cascadingKeysOfAll(ids []schema.TableID) (map[schema.TableID][]schema.ForeignKey, error) {
	var unknown []schema.TableID
	for _, id := range ids {
		id = t.conn.Dialect.Normalize(id)
		if _, isKnown := t.foreignKeys[id]; !isKnown {
			unknown = append(unknown, id)
		}
	}

	keys := map[schema.TableID][]schema.ForeignKey{}
	for _, id := range t.conn.EachTable(unknown, server.DefinitionQuery) {
		if found, err := t.cascadingKeysOf(id); err == nil {
			keys[id] = found
		} else if !server.IsDenied(err) {
			return nil, err
		}
	}
	return keys, nil
}

// cascadingKeysOf returns none for a table that is gone.
func (t *task) cascadingKeysOf(id schema.TableID) ([]schema.ForeignKey, error) {
	if keys, isKnown := t.foreignKeys[id]; isKnown {
		return keys, nil
	}
	return t.readCascadingKeys(id)
}

func (t *task) readCascadingKeys(id schema.TableID) ([]schema.ForeignKey, error) {
	if t.settings.IgnoresCascadesInto(id) {
		return nil, nil
	}

	keys, err := server.Holding(t.conn, id, t.conn.ForeignKeysOf)
	if server.IsMissing(err) {
		return nil, nil
	}
	return slices.DeleteFunc(keys, func(key schema.ForeignKey) bool { return !key.ChangesRows() }), err
}

var (
	aboutForeignKeys = regexp.MustCompile(`(?i)\b(DROP\s+(FOREIGN|CONSTRAINT)|REFERENCES)\b`)
	dropsConstraint  = regexp.MustCompile(`(?i)\bDROP\s+(FOREIGN|CONSTRAINT)\b`)
)

// followForeignKeys reads again those that a statement may have changed.
func (s *sender) followForeignKeys(query binlog.Query) error {
	if s.foreignKeys == nil {
		return nil
	}
	if isDone, err := s.followUnlinkedTables(query); isDone || err != nil {
		return err
	}

	isNamed := func(id schema.TableID) bool { return slices.Contains(query.Tables, id) || query.MayChange(id) }
	hasNamedParent := func(keys []schema.ForeignKey) bool {
		return slices.ContainsFunc(keys, func(key schema.ForeignKey) bool { return isNamed(key.Parent) })
	}

	before := s.foreignKeys
	s.foreignKeys = maps.Clone(before)
	maps.DeleteFunc(s.foreignKeys, func(id schema.TableID, keys []schema.ForeignKey) bool { return isNamed(id) || hasNamedParent(keys) })
	if len(s.foreignKeys) == len(before) && !slices.ContainsFunc(query.Tables, s.settings.IsCaptured) {
		return nil
	}
	if err := s.readForeignKeys(); err != nil {
		for i := 0; s.isRepairedByWorker() && i < len(query.Tables); i++ { // the statement is not read again
			s.replicas.Recheck(s.replicaName(query.Tables[i]))
		}
		return err
	}

	if !s.isRepairedByWorker() {
		return nil
	}
	for id, keys := range s.foreignKeys {
		earlier, wasKnown := before[id]
		mayBeRenamed := len(query.Tables) > 1 && (isNamed(id) && len(keys) > 0 || hasNamedParent(keys))
		if mayBeRenamed || wasKnown && isNamed(id) && mayDropUnknownKey(query.Statement, earlier, keys) {
			s.replicas.Recheck(s.replicaName(id))
		}
	}
	return nil
}

// mayDropUnknownKey reports whether a statement may drop a foreign key that the task has not known. The task has read the
// table's foreign keys before and after the statement, but both times the server may have been ahead of the stream.
func mayDropUnknownKey(statement *schema.Statement, before, after []schema.ForeignKey) bool {
	isUnknown := func(name string) bool {
		hasName := func(key schema.ForeignKey) bool { return strings.EqualFold(key.Name, name) }
		return !slices.ContainsFunc(before, hasName) || slices.ContainsFunc(after, hasName)
	}

	dropped := statement.DroppedConstraints()
	return slices.ContainsFunc(dropped, isUnknown) || len(dropped) == 0 && dropsConstraint.MatchString(statement.Text)
}

// followUnlinkedTables handles a statement whose tables are in no cascade, before it and now, and reports whether it has.
// Unlike readForeignKeys, it does not go through all tables.
func (s *sender) followUnlinkedTables(query binlog.Query) (isDone bool, _ error) {
	if isAboutDatabase := len(query.Tables) == 0; isAboutDatabase || aboutForeignKeys.MatchString(query.Text) {
		return false, nil
	}

	captured := map[schema.TableID][]schema.ForeignKey{}
	for _, id := range query.Tables {
		id = s.conn.Dialect.Normalize(id)
		if s.linkedTables[id] {
			return false, nil
		}
		if table := s.tables.Catalog.Table(id); table == nil || table.IsSequence || !s.settings.IsCaptured(table.ID) {
			continue
		}
		if keys, err := s.readCascadingKeys(id); server.IsDenied(err) {
			continue
		} else if len(keys) > 0 || err != nil {
			return false, err
		}
		captured[id] = nil
	}

	for _, id := range query.Tables {
		delete(s.foreignKeys, s.conn.Dialect.Normalize(id))
	}
	maps.Copy(s.foreignKeys, captured)
	return true, nil
}

// noteUnreadRows tells the replicator, if there is one, of a rows event that it does not get.
func (s *sender) noteUnreadRows(id schema.TableID, e *binlog.Event) {
	if s.replicas == nil || !s.replicas.IsParent(s.replicaName(id)) {
		return
	}

	rows, _ := e.Rows() // its kind is known even if it is malformed
	switch rows.Kind {
	case values.Delete:
		s.replicas.MissChanges(s.replicaName(id), sourcedb.Delete)
	case values.Update, values.PartialUpdate:
		s.replicas.MissChanges(s.replicaName(id), sourcedb.Update)
	}
}
