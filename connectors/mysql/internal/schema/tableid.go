package schema

import "github.com/penstockio/penstock/connect-api/sourcedb"

// ToCDC returns the name of a table as the driver has it.
func ToCDC(id TableID) sourcedb.TableID {
	return sourcedb.TableID{Namespace: id.Database, Name: id.Name}
}

// FromCDC is the reverse of ToCDC.
func FromCDC(id sourcedb.TableID) TableID {
	return TableID{Database: id.Namespace, Name: id.Name}
}
