package shapes

import (
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// WithGenerations returns a designer whose mirrors also have the column with [replica.RoleGeneration].
func (ds *Designer) WithGenerations() *Designer {
	marking := *ds
	marking.addsGenerations = ds.cfg.Mode == replica.Mirror
	return &marking
}

// Holds reports whether each value of one schema is also a value of a wider one.
func Holds(wider, s tablestream.Schema) bool {
	return wider.Equal(s.Schema) || holdsAllOf(table.TypeOf(wider.Schema), table.TypeOf(s.Schema))
}
