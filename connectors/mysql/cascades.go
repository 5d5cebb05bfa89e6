package mysql

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/connectors/mysql/internal/values"
)

// The replicator is told of the foreign keys as the server has them now, which may be ahead of the stream. So when a statement in
// the log may have changed one, its table is verified. That happens at the end of the log, and covers the time in between.

var effects = map[string]cdc.Effect{"CASCADE": cdc.DeletesRows, "SET NULL": cdc.ChangesRows}

// readForeignKeys reads those of the captured tables and of their ancestors, as far as they are not known.
func (t *task) readForeignKeys() error {
	if t.replicas == nil {
		return nil
	}
	if areLogged, err := t.conn.LogsCascades(); areLogged || err != nil {
		return err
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

	var all []cdc.ForeignKey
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
			unread, all = append(unread, key.Parent), append(all, cdc.ForeignKey{
				Table:         t.replicaName(id),
				Parent:        t.replicaName(key.Parent),
				Columns:       key.Columns,
				ParentColumns: key.ParentColumns,
				OnDelete:      effects[key.OnDelete],
				OnUpdate:      min(effects[key.OnUpdate], cdc.ChangesRows),
				IgnoresCase:   key.IgnoresCase,
			})
		}
	}

	t.foreignKeys, t.linkedTables = read, linked
	t.replicas.SetForeignKeys(all)
	for _, id := range denied {
		t.failDescendants(id, all)
	}
	return nil
}

// failDescendants stops the tables that a cascade may reach from a table whose own foreign keys can't be read. The binlog would
// show nothing of a cascade that passes through that table. Each retry of those tables reads the foreign keys again.
func (t *task) failDescendants(denied schema.TableID, all []cdc.ForeignKey) {
	grant := t.conn.Grant("SELECT", server.QuoteTable(denied))
	cause := fmt.Errorf("a foreign key cascades into it from table %s, which the user may not read. Cascades that pass through "+
		"that table would be missed. Run %s. If the targets must not get that table, first leave it out of the pipeline's tables",
		denied, grant)

	reached := []schema.TableID{denied}
	for i := 0; i < len(reached); i++ {
		for _, key := range all {
			parent, child := t.conn.Dialect.Normalize(schema.FromCDC(key.Parent)), t.conn.Dialect.Normalize(schema.FromCDC(key.Table))
			if parent == reached[i] && !slices.Contains(reached, child) {
				reached = append(reached, child)
				t.replicas.Fail(key.Table, 0, cause, grant)
			}
		}
	}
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
	keys, err := t.conn.ForeignKeysOf(id)
	if server.IsMissing(err) {
		return nil, nil
	}
	return slices.DeleteFunc(keys, func(key schema.ForeignKey) bool { return key.OnDelete == "" && key.OnUpdate == "" }), err
}

var aboutForeignKeys = regexp.MustCompile(`(?i)\b(DROP\s+(FOREIGN|CONSTRAINT)|REFERENCES)\b`)

// followForeignKeys reads again those that a statement may have changed.
func (s *sender) followForeignKeys(query binlog.Query) error {
	if s.foreignKeys == nil {
		return nil
	}
	if isDone, err := s.followUnlinkedTables(query); isDone || err != nil {
		return err
	}

	isNamed := func(id schema.TableID) bool { return slices.Contains(query.Tables, id) }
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
		s.foreignKeys = before
		return err
	}

	for id, keys := range s.foreignKeys {
		earlier, wasKnown := before[id]
		mayBeRenamed := len(query.Tables) > 1 && (isNamed(id) && len(keys) > 0 || hasNamedParent(keys))
		isDifferent := len(keys)+len(earlier) > 0 && !reflect.DeepEqual(keys, earlier)
		if mayBeRenamed || wasKnown && (isDifferent || isNamed(id) && aboutForeignKeys.MatchString(query.Text)) {
			s.replicas.Recheck(s.replicaName(id))
		}
	}
	return nil
}

// followUnlinkedTables handles a statement whose tables are in no cascade, before it and now, and reports whether it has.
// Unlike readForeignKeys, it does not go through all tables.
func (s *sender) followUnlinkedTables(query binlog.Query) (isDone bool, _ error) {
	if aboutForeignKeys.MatchString(query.Text) {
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
		s.replicas.MissChanges(s.replicaName(id), cdc.Delete)
	case values.Update, values.PartialUpdate:
		s.replicas.MissChanges(s.replicaName(id), cdc.Update)
	}
}
