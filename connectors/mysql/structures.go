package mysql

import (
	"cmp"
	"slices"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

var _ sourcedb.StructureReader = (*task)(nil)

// ReadStructures implements [sourcedb.StructureReader].
func (t *task) ReadStructures(tables []sourcedb.TableRef) (structures []*tablestream.Structure, _ error) {
	err := t.conn.UnlessLocked(func() (err error) {
		structures, err = t.readStructures(tables)
		return err
	})
	return structures, err
}

func structureQueries(table sourcedb.TableRef) []string {
	id := schema.FromCDC(table.ID)
	return []string{server.DefinitionQuery(id), server.CollationsQuery(id)}
}

func (t *task) readStructures(tables []sourcedb.TableRef) ([]*tablestream.Structure, error) {
	var firstErr error
	structures := make([]*tablestream.Structure, len(tables))
	for i, table := range server.Prefetching(t.conn, tables, structureQueries) {
		s, err := t.conn.StructureOf(schema.FromCDC(table.ID))
		switch {
		case server.Code(err) == mysql.ER_LOCK_WAIT_TIMEOUT || server.IsMissing(err) || server.IsDenied(err):
			continue
		case err != nil && t.Classify(err) == sourcedb.Transient:
			return nil, err
		case err != nil: // it must not hold up the other tables
			firstErr = cmp.Or(firstErr, err)
			continue
		}

		for j, key := range s.ForeignKeys {
			parent := t.replicaName(schema.TableID{Database: key.Parent.Namespace, Name: key.Parent.Table})
			s.ForeignKeys[j].Parent = tablestream.Name{Namespace: parent.Namespace, Table: parent.Name}
		}
		structures[i] = &s.Structure
	}
	return structures, firstErr
}

// CatalogVersion implements [sourcedb.StructureReader]. The binlog has the statements, so the catalog is not polled.
func (*task) CatalogVersion() (string, error) { return "", nil }

// noteAltered tells the replicator, if there is one, of the tables that a statement names.
func (t *task) noteAltered(statement *schema.Statement) {
	if t.replicas == nil {
		return
	}
	for _, id := range statement.Tables {
		t.replicas.NoteAltered(t.replicaName(id))
	}
}

// ReadSequences implements [sourcedb.StructureReader].
func (t *task) ReadSequences(tables []sourcedb.TableRef) (values []tablescan.Sequence, _ error) {
	for _, table := range server.Prefetching(t.conn, tables, structureQueries) {
		s, err := t.conn.StructureOf(schema.FromCDC(table.ID))
		if err != nil {
			return nil, err
		}

		name := tablestream.Name{Namespace: table.ID.Namespace, Table: table.ID.Name}
		for _, c := range s.Columns {
			if c.Identity != "" {
				values = append(values, tablescan.Sequence{Table: name, Column: c.Name, Next: s.AutoIncrement})
			}
		}
	}
	return values, nil
}

// ListOtherObjects implements [sourcedb.StructureReader].
func (t *task) ListOtherObjects(tables []sourcedb.TableRef) (omissions []sourcedb.Omission, _ error) {
	var databases []string
	for _, table := range tables {
		if !slices.Contains(databases, table.ID.Namespace) {
			databases = append(databases, table.ID.Namespace)
		}
	}

	objects, err := t.conn.OtherObjectsIn(databases)
	for _, o := range objects {
		omissions = append(omissions, sourcedb.Omission{Table: schema.ToCDC(o.ID), Reason: "only schema: database copies " + o.Kind})
	}
	return omissions, err
}
