package shapes

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// FillFor returns the batch for [replica.Step.Fill]. If older rows have values in a new column that can't be filled in, it
// notes that the evolution needs a load, and returns nil.
//
// Only a mirror is filled. In the other modes the table also has rows that the source had deleted before it got the column.
// Nor is a table with _synced_at, whose readers would miss the new values.
func (ds *Designer) FillFor(e *evolution, d *tablestream.Definition, tableAllows bool) *replica.Batch {
	if len(e.backfilled) == 0 {
		return nil
	}
	mayFill := ds.traits.FillsColumns && ds.cfg.Mode == replica.Mirror && !ds.cfg.HasSyncedAt && tableAllows

	fill, schema := &replica.Batch{Op: replica.Patch, Rows: [][]byte{nil}}, connectapi.NewStruct("")
	for _, i := range e.backfilled {
		c := e.Next.Columns[i].Column()
		var field []byte
		if mayFill && e.Next.Columns[i].Conversion.To == "" {
			field = ds.fitFill(&c, d.Columns[i])
		}
		if field == nil {
			e.NeedLoad("the new column %s has values in older rows", d.Columns[i].Name)
			return nil
		}

		fill.Columns, fill.Rows[0] = append(fill.Columns, c), append(fill.Rows[0], field...)
		schema.Field(c.Name, c.Type.Schema)
	}
	fill.Schema = schema.MustBuild() // it can't fail, since the columns of a shape have different names
	return fill
}

// fitFill returns the fill of a source's column as a field of the target's column c, and gives c the type of that field. It returns
// nil unless the value is known, and the target holds it unchanged. Any other value is left to a load, which raises its condition.
func (ds *Designer) fitFill(c *replica.Column, of tablestream.Column) []byte {
	v, isKnown := of.FillValue()
	if !isKnown || v.IsNull() {
		return nil
	}

	_, limits := ds.target.ColumnType(replica.Column{ID: c.ID, Name: c.Name, Type: c.Type, IsKey: c.IsKey})
	fitter, err := limits.NewFitter("", c.Name, c.Type, c.IsKey)
	if err != nil {
		return nil
	}
	field, conditions, err := fitter.Append(nil, v)
	if err != nil || len(conditions) > 0 {
		return nil
	}

	c.Type = table.TypeOf(fitter.Schema)
	return field
}
