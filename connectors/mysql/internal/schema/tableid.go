package schema

import "github.com/penstockio/penstock/connect-api/cdc"

// ToCDC returns the name of a table as the driver has it.
func ToCDC(id TableID) cdc.TableID {
	return cdc.TableID{Namespace: id.Database, Name: id.Name}
}

// FromCDC is the reverse of ToCDC.
func FromCDC(id cdc.TableID) TableID {
	return TableID{Database: id.Namespace, Name: id.Name}
}
