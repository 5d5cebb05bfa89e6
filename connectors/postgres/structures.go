package postgres

import (
	"fmt"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

var _ cdc.StructureReader = (*task)(nil)

func oidsOf(tables []cdc.TableRef) (oids []uint32) {
	for _, table := range tables {
		oids = append(oids, table.Number)
	}
	return oids
}

// ReadStructures implements [cdc.StructureReader].
func (t *task) ReadStructures(tables []cdc.TableRef) ([]*tablestream.Structure, error) {
	byOID, err := t.conn.Structures(oidsOf(tables))
	structures := make([]*tablestream.Structure, len(tables))
	for i, table := range tables {
		structures[i] = byOID[table.Number]
	}
	return structures, err
}

// CatalogVersion implements [cdc.StructureReader]. The WAL has no DDL, so the catalog is polled.
func (t *task) CatalogVersion() (string, error) {
	return t.conn.CatalogVersion()
}

// ReadSequences implements [cdc.StructureReader].
func (t *task) ReadSequences(tables []cdc.TableRef) (values []tablescan.Sequence, _ error) {
	structures, err := t.ReadStructures(tables)
	if err != nil {
		return nil, err
	}

	for i, table := range tables {
		if structures[i] == nil {
			return nil, fmt.Errorf("the sequences of table %s can't be found, since it is locked or gone. Try again", table.ID)
		}
		for _, sequence := range structures[i].Sequences {
			value, err := t.conn.SequenceValue(sequence.Name)
			if err != nil {
				return nil, err
			}
			value.Table, value.Column = tablestream.Name{Namespace: table.ID.Namespace, Table: table.ID.Name}, sequence.Column
			values = append(values, value)
		}
	}
	return values, nil
}

// ListOtherObjects implements [cdc.StructureReader].
func (t *task) ListOtherObjects(tables []cdc.TableRef) ([]cdc.Omission, error) {
	return t.conn.OtherObjects(oidsOf(tables))
}
