package cdc

import (
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source"
)

// StructureReader is a [Database] that can describe the full schema of its tables. See [Options.ReadsStructures].
type StructureReader interface {
	// ReadStructures returns the structure of each table as the catalog has it now, with the names that the source has. That of
	// a table which is gone, or locked for the moment, is nil. With an error, it may still return those of the other tables.
	ReadStructures(tables []TableRef) ([]*tablestream.Structure, error)

	// CatalogVersion returns a text that changes whenever a structure may have. It is empty if the source calls
	// [Replicator.NoteAltered] instead.
	CatalogVersion() (string, error)

	// ReadSequences returns the present values of the sequences of some tables, with the names that the source has.
	ReadSequences(tables []TableRef) ([]tablescan.Sequence, error)

	// ListOtherObjects returns what belongs to no table and is not replicated, such as routines. It is for plans.
	ListOtherObjects(tables []TableRef) ([]Omission, error)
}

// TableRef names a table. Its number is that of its [Version].
type TableRef struct {
	ID     TableID
	Number uint32
}

func refOf(t source.TableRef) TableRef { return TableRef{idOf(t.Name), t.Number} }

// engineStructures is the [source.StructureReader].
type engineStructures struct{ StructureReader }

func (s engineStructures) ReadStructures(tables []source.TableRef) ([]*tablestream.Structure, error) {
	return s.StructureReader.ReadStructures(convertAll(tables, refOf))
}

func (s engineStructures) ReadSequences(tables []source.TableRef) ([]tablescan.Sequence, error) {
	return s.StructureReader.ReadSequences(convertAll(tables, refOf))
}

func (s engineStructures) ListOtherObjects(tables []source.TableRef) ([]source.Omission, error) {
	others, err := s.StructureReader.ListOtherObjects(convertAll(tables, refOf))
	return convertAll(others, Omission.forEngine), err
}
