package postgres

import (
	"fmt"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

var _ sourcedb.StructureReader = (*task)(nil)

func oidsOf(tables []sourcedb.TableRef) (oids []uint32) {
	for _, table := range tables {
		oids = append(oids, table.Number)
	}
	return oids
}

// ReadStructures implements [sourcedb.StructureReader].
func (t *task) ReadStructures(tables []sourcedb.TableRef) ([]*tablestream.Structure, error) {
	byOID, err := t.conn.Structures(oidsOf(tables))
	structures := make([]*tablestream.Structure, len(tables))
	for i, table := range tables {
		structures[i] = byOID[table.Number]
	}
	return structures, err
}

// CatalogVersion implements [sourcedb.StructureReader]. The WAL has no DDL, so the catalog is polled.
func (t *task) CatalogVersion() (string, error) {
	return t.conn.CatalogVersion()
}

// ReadSequences implements [sourcedb.StructureReader].
func (t *task) ReadSequences(tables []sourcedb.TableRef) ([]tablescan.Sequence, error) {
	structures, err := t.ReadStructures(tables)
	if err != nil {
		return nil, err
	}

	var names, owners []tablestream.Name
	var columns []string
	for i, table := range tables {
		if structures[i] == nil {
			return nil, fmt.Errorf("the sequences of table %s can't be found, since it is locked or gone. Try again", table.ID)
		}
		for _, sequence := range structures[i].Sequences {
			names, columns = append(names, sequence.Name), append(columns, sequence.Column)
			owners = append(owners, tablestream.Name{Namespace: table.ID.Namespace, Table: table.ID.Name})
		}
	}

	values, err := t.conn.SequenceValues(names)
	for i := range values {
		values[i].Table, values[i].Column = owners[i], columns[i]
	}
	return values, err
}

// ListOtherObjects implements [sourcedb.StructureReader].
func (t *task) ListOtherObjects(tables []sourcedb.TableRef) ([]sourcedb.Omission, error) {
	return t.conn.OtherObjects(oidsOf(tables))
}
