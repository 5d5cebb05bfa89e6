package polling

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

var _ cdc.StructureReader = (*task)(nil)

// structures returns the reader of the full schema. A connector without one lacks the setting that asks for it.
func (t *task) structures() cdc.StructureReader { return t.conn.session.(StructureReader).Structures() }

// baseTables leaves out views and queries, and gives the other tables the numbers that their session has listed.
func (c *catalog) baseTables(tables []cdc.TableRef) (base []cdc.TableRef) {
	for _, ref := range tables {
		if p := c.tables[ref.ID]; p != nil && !p.IsView {
			base = append(base, cdc.TableRef{ID: ref.ID, Number: p.Number})
		}
	}
	return base
}

// ReadStructures implements [cdc.StructureReader]. The copy of a view has only its columns.
func (t *task) ReadStructures(tables []cdc.TableRef) ([]*tablestream.Structure, error) {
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

// CatalogVersion implements [cdc.StructureReader].
func (t *task) CatalogVersion() (string, error) { return t.structures().CatalogVersion() }

// ReadSequences implements [cdc.StructureReader].
func (t *task) ReadSequences(tables []cdc.TableRef) ([]tablescan.Sequence, error) {
	return t.structures().ReadSequences(t.catalog.baseTables(tables))
}

// ListOtherObjects implements [cdc.StructureReader].
func (t *task) ListOtherObjects(tables []cdc.TableRef) ([]cdc.Omission, error) {
	others, err := t.structures().ListOtherObjects(t.catalog.baseTables(tables))
	return slices.DeleteFunc(others, func(o cdc.Omission) bool { return t.catalog.tables[o.Table] != nil && t.catalog.tables[o.Table].IsView }), err
}
