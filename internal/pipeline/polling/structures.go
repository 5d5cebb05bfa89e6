package polling

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

var _ sourcedb.StructureReader = (*task)(nil)

// structures returns the reader of the full schema. A connector without one lacks the setting that asks for it.
func (t *task) structures() sourcedb.StructureReader {
	return t.conn.session.(StructureReader).Structures()
}

// baseTables leaves out views and queries, and gives the other tables the numbers that their session has listed.
func (c *catalog) baseTables(tables []sourcedb.TableRef) (base []sourcedb.TableRef) {
	for _, ref := range tables {
		if p := c.tables[ref.ID]; p != nil && !p.IsView {
			base = append(base, sourcedb.TableRef{ID: ref.ID, Number: p.Number})
		}
	}
	return base
}

// ReadStructures implements [sourcedb.StructureReader]. The copy of a view has only its columns.
func (t *task) ReadStructures(tables []sourcedb.TableRef) ([]*tablestream.Structure, error) {
	ofBase, err := t.structures().ReadStructures(t.catalog.baseTables(tables))

	all := make([]*tablestream.Structure, len(tables))
	for i, ref := range tables {
		switch p := t.catalog.tables[ref.ID]; {
		case p == nil:
		case p.IsView:
			all[i] = &tablestream.Structure{Table: nameOf(ref.ID), Dialect: t.Dialect()}
		case len(ofBase) > 0:
			all[i], ofBase = ofBase[0], ofBase[1:]
		}
	}
	return all, err
}

// CatalogVersion implements [sourcedb.StructureReader].
func (t *task) CatalogVersion() (string, error) { return t.structures().CatalogVersion() }

// ReadSequences implements [sourcedb.StructureReader].
func (t *task) ReadSequences(tables []sourcedb.TableRef) ([]tablescan.Sequence, error) {
	return t.structures().ReadSequences(t.catalog.baseTables(tables))
}

// ListOtherObjects implements [sourcedb.StructureReader].
func (t *task) ListOtherObjects(tables []sourcedb.TableRef) ([]sourcedb.Omission, error) {
	others, err := t.structures().ListOtherObjects(t.catalog.baseTables(tables))
	return slices.DeleteFunc(others, func(o sourcedb.Omission) bool {
		return t.catalog.tables[o.Table] != nil && t.catalog.tables[o.Table].IsView
	}), err
}
