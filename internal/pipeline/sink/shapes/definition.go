package shapes

import "github.com/penstockio/penstock/connect-api/tablestream"

// Definition returns the columns that a shape has of its source, and their key. It is not sealed.
func (s *Shape) Definition() *tablestream.Definition {
	d := &tablestream.Definition{Key: s.SourceKey}
	for _, c := range s.SourceColumns() {
		d.Columns = append(d.Columns, tablestream.Column{ID: c.SourceID, Name: c.Source, RenamedFrom: c.RenamedFrom, Schema: c.Schema})
	}
	return d
}
