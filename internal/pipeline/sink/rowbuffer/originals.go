package rowbuffer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/contract"
)

// takeOriginals keeps those originals of the present row that the target stores, and reports the values that it lacks.
func (rb *Builder) takeOriginals(originals tablestream.Originals) error {
	rb.noteInvalidDates(originals)
	enc := rb.Encoder
	for o := range originals.All() {
		switch c := &enc.Columns[o.Column]; {
		case rb.stores(c, o):
			enc.originals = enc.originals.Append(o)
		case o.Loss == "":
		case c.IsKey:
			return keyError(c, o.Data)
		case enc.Casts[o.Column] != nil && o.Loss != tablestream.LossOfZero && !slices.Contains(rb.Hidden, o.Column):
			return enc.castError(o.Column, fmt.Errorf("its value %.40q would be replaced", o.Data))
		default:
			rb.NoteReplaced(conditionOfLoss(enc.Name, c, o.Loss))
		}
	}
	return nil
}

func (rb *Builder) noteInvalidDates(originals tablestream.Originals) {
	for o := range originals.All() {
		if o.Loss == tablestream.LossOfDate {
			rb.State.HasValidDates = false
		}
	}
}

func (rb *Builder) stores(c *contract.Column, o tablestream.Original) bool {
	return rb.Keeper != nil && rb.Keeper.FormsOf(rb.Encoder.Table, *c).Has(o.Form)
}

// lossCodes has the codes that the MySQL source gives to the same losses when it reports them itself.
var lossCodes = map[tablestream.Loss]string{
	tablestream.LossOfDate: table.CodeInvalidDate,
	tablestream.LossOfZero: table.CodeInvalidDate,
}

func conditionOfLoss(name contract.Name, c *contract.Column, loss tablestream.Loss) connectapi.Condition {
	condition := connectapi.Condition{
		Code:     cmp.Or(lossCodes[loss], contract.CodeValueReplaced),
		Subject:  connectapi.Subject{Table: name.String(), Column: c.Name},
		Severity: connectapi.SeverityDataLoss,
		Message:  fmt.Sprintf("column %s of %s %s", c.Name, name, loss.Clause()),
	}

	// A zero date stands for no date, so null in its place loses no data.
	if loss == tablestream.LossOfZero {
		condition.Severity = connectapi.SeverityWarning
	}
	return condition
}

// keyError returns the error for a value in a key that the target would change. Another row may have the changed value, now or
// later, and the two would become one.
func keyError(c *contract.Column, value []byte) error {
	described := "a value that is empty or hidden" // the value is empty for a hashed column, whose original is not sent
	if len(value) > 0 {
		described = "the value '" + strings.Trim(fmt.Sprintf("%.200q", value), `"`) + "'"
	}
	return &contract.BlockedError{Err: fmt.Errorf("the column %s of its key has %s, which the target can't hold, so different "+
		"rows could become one. Change that value in the source, or leave its row out with where in the table's rule",
		c.Name, described)}
}

// appendField appends the field of one column of the present row.
func (enc *Encoder) appendField(dst []byte, column int, replaced func(connectapi.Condition)) ([]byte, error) {
	c, v := &enc.Columns[column], enc.values[column]
	if _, isStandIn := enc.originals.Of(column); isStandIn && c.IsKey {
		return connectapi.AppendNested(dst, connectapi.NewValue(c.Type.Schema, v.Encoded()))
	} else if isStandIn {
		return connectapi.AppendNull(dst), nil
	}

	v, err := enc.cast(column, v)
	if err != nil {
		return dst, enc.castError(column, err)
	}

	dst, conditions, err := enc.fitters[column].Append(dst, v)
	if c.IsKey && !v.IsNull() && (err != nil || len(conditions) > 0) && enc.fitters[column].Changes(v) {
		return dst, keyError(c, tablescan.AppendValue(nil, table.TypeOf(v.Schema()), v))
	}
	if err != nil {
		return dst, fmt.Errorf("column %s: %w", c.Name, err)
	}

	for _, condition := range conditions {
		replaced(condition)
	}
	return dst, nil
}

// appendPickedOriginals appends the originals of the fields that appendFields has picked. rests has what follows the fields of
// each row.
func (enc *Encoder) appendPickedOriginals(dst []byte, rests [2]tablestream.Originals, pick func(column int) int) []byte {
	place := 0
	for column := range enc.Columns {
		picked := pick(column)
		if picked == none {
			continue
		}

		if o, exists := rests[picked].Of(column); exists {
			o.Column = place
			dst = tablestream.Originals(dst).Append(o)
		}
		place++
	}
	return dst
}
