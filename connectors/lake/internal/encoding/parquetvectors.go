package encoding

import (
	"encoding/binary"
	"math"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/table"
)

// AddColumns adds the rows of a batch, with the same values as [BulkParquet.Add] would give them.
func (p *BulkParquet) AddColumns(b *columns.Batch) error {
	for i, c := range p.staged.layout.columns {
		if v := &b.Vectors[i]; c.isStoredAsItIs(v) {
			scaled := v.Times(max(c.factor, 1), &p.numbers)
			p.file.Columns[c.firstLeaf].AddVector(&scaled)
		} else if c.kind == decimal128Kind && v.Form == columns.Bytes && p.widenDecimals(v) {
			p.file.Columns[c.firstLeaf].AddVector(&p.wide)
		} else if err := p.stageVector(c, v); err != nil {
			return table.Reject(err)
		}
	}
	return p.drain(b.Rows)
}

// isStoredAsItIs reports whether a file has the values of a vector, apart from the column's factor.
func (c *column) isStoredAsItIs(v *columns.Vector) bool {
	switch c.kind {
	case boolKind, int64Kind, floatKind, doubleKind, bytesKind, zonedKind:
		return true
	case stringKind:
		return v.Form == columns.Text
	case int32Kind:
		lowest, highest := v.Bounds()
		return math.MinInt32 <= lowest && highest <= math.MaxInt32
	case decimal32Kind, decimal64Kind:
		lowest, highest := v.Bounds()
		return v.Form == columns.Decimal && -c.limit64 < lowest && highest < c.limit64
	case checkedKind, dateKind:
		lowest, highest := v.Bounds()
		_, lowErr := c.checked(lowest)
		_, highErr := c.checked(highest)
		return lowErr == nil && highErr == nil
	}
	return false
}

// widenDecimals sets p.wide to the values of a vector in 128 bits. It reports false unless all are small enough for any precision.
func (p *BulkParquet) widenDecimals(v *columns.Vector) bool {
	wide := &p.wide
	*wide = columns.Vector{Form: columns.Bytes, Validity: v.Validity, Offsets: append(wide.Offsets[:0], 0), Data: wide.Data[:0]}
	for row := range v.Len() {
		n, isSmall := table.SmallUnscaled(v.BytesAt(row))
		if !isSmall {
			return false
		}

		if !v.IsNull(row) {
			wide.Data = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(wide.Data, uint64(n>>63)), uint64(n))
		}
		wide.Offsets = append(wide.Offsets, int32(len(wide.Data)))
	}
	return true
}

// stageVector stages the values of a vector by way of their encoded fields.
func (p *BulkParquet) stageVector(c *column, v *columns.Vector) (err error) {
	var fields, value []byte // the staged values refer to fields
	for row := range v.Len() {
		if fields, err = connectapi.AppendNested(fields, v.ValueAt(row, c.schema, &value)); err != nil {
			return err
		}
	}

	in := connectapi.NewReader(fields)
	for range v.Len() {
		if err := p.staged.addNested(c, &in, 0, 0); err != nil {
			return err
		}
	}
	return CheckEnd(&in)
}
