package rowbuffer

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/originals"
)

// Losses says what a builder does with a value that its cell can't hold, if the table lacks the column _originals.
type Losses int

// The ways to deal with such a value.
const (
	AskForColumn Losses = iota // return [ErrLacksOriginals]
	Refuse                     // return a [replica.BlockedError]
	Replace                    // write the row with the replacement
)

// ErrLacksOriginals says that a row needs the column _originals.
var ErrLacksOriginals = errors.New("it needs the column _originals for a value that it can't hold")

var errUnknownOriginals = errors.New("a change lacks an unchanged TOAST value that may be in _originals. " +
	"Give the table REPLICA IDENTITY FULL in the source")

// lostValue is a value of the present row that its cell does not hold.
type lostValue struct {
	column int
	text   []byte // as the source has it
	reason string // a sentence about the column, without any value
}

// takeOriginals sorts the originals of the present row into those that its cells take and those that are lost. It ignores the
// originals of hidden columns.
func (rb *Builder) takeOriginals(sent tablestream.Originals) error {
	rb.noteInvalidDates(sent)
	enc := rb.Encoder
	for o := range sent.All() {
		switch c := &enc.Columns[o.Column]; {
		case slices.Contains(rb.Hidden, o.Column):
		case enc.FormsOf(o.Column).Takes(o):
			enc.originals = enc.originals.Append(o)
		case o.Loss == "":
		case c.IsKey:
			return keyError(c, o.Data)
		case o.Loss == tablestream.LossOfHash && rb.Losses != AskForColumn && enc.indexOf(replica.RoleOriginals) == none:
			// The user has given up the value itself, so its hash stops no table.
		case enc.Casts[o.Column] != nil && o.Loss != tablestream.LossOfZero:
			return enc.castError(o.Column, fmt.Errorf("its value %.40q would be replaced", o.Data))
		default:
			reason := fmt.Sprintf("column %s of %s %s", c.Name, enc.Name, o.Loss.Clause())
			enc.lost = append(enc.lost, lostValue{o.Column, o.Data, reason})
		}
	}
	return nil
}

func (rb *Builder) noteInvalidDates(sent tablestream.Originals) {
	for o := range sent.All() {
		if o.Loss == tablestream.LossOfDate {
			rb.State.HasValidDates = false
		}
	}
}

// FormsOf returns the forms of the originals that a column stores.
func (enc *Encoder) FormsOf(column int) tablestream.Forms {
	if enc.keeper == nil {
		return ""
	}
	return enc.keeper.FormsOf(enc.Table, enc.Columns[column])
}

// settleLosses is called for an encoded row that has lost values.
func (rb *Builder) settleLosses() error {
	enc := rb.Encoder
	switch first := enc.lost[0]; {
	case enc.indexOf(replica.RoleOriginals) != none, rb.Losses == Replace:
	case rb.Losses == AskForColumn:
		return ErrLacksOriginals
	case rb.Losses == Refuse:
		reason, _, _ := strings.Cut(first.reason, ", and has ")
		reason, _, _ = strings.Cut(reason, ", so its ")
		return &replica.BlockedError{Err: fmt.Errorf("%s, but the row with %s has such a value. Correct the row. To have the "+
			"target replace such values, add --allow-replaced, or set allow_replaced for the target in the pipeline file",
			reason, enc.describeRow())}
	}

	for _, v := range enc.lost {
		rb.State.NoteLostValue(enc.Shape.Columns[v.column])
	}
	return nil
}

// addPatch adds the present row without the values that its change lacks, which stay as the target has them.
//
// A target can only write _originals whole or leave it alone. It is written if no lacking column has ever had an original in this
// table, and left alone if only lacking columns have. With both kinds the new value is unknown, so the table is resynced. If that
// happens during a resync, the table fails instead of beginning again without end.
func (rb *Builder) addPatch(unavailable []int) error {
	enc, from := rb.Encoder, len(rb.Buffer.data)
	if err := rb.encode(false); err != nil {
		return err
	}

	var keepsSome, changesSome bool
	for i, c := range enc.Shape.SourceColumns() {
		if rb.State.Originals.NamesOf(c.ID) != nil && !slices.Contains(rb.Hidden, i) {
			isKept := slices.Contains(unavailable, i)
			keepsSome, changesSome = keepsSome || isKept, changesSome || !isKept
		}
	}

	missing := slices.Clone(unavailable)
	switch at, s := enc.indexOf(replica.RoleOriginals), rb.State; {
	case at == none || !keepsSome:
	case !changesSome:
		missing = append(missing, at)
	case s.IsApplying() || s.IsComparing:
		return errUnknownOriginals
	default:
		s.NeedResync(errUnknownOriginals.Error())
	}
	rb.Buffer.add(replica.Patch, from, missing)
	return nil
}

// appendLost appends the field of the column _originals. The source's columns must have been appended.
func (enc *Encoder) appendLost(dst []byte) []byte {
	if len(enc.lost) == 0 {
		return connectapi.AppendNull(dst)
	}

	texts := make(originals.Texts, len(enc.lost))
	for _, v := range enc.lost {
		texts[enc.Columns[v.column].Name] = v.text
	}
	return connectapi.AppendBytes(connectapi.AppendNotNull(dst), texts.AppendJSON(nil))
}

// keyError returns the error for a value in a key that the target would change. Another row may have the changed value, now or
// later, and the two would become one.
func keyError(c *replica.Column, value []byte) error {
	described := "the value '" + strings.Trim(fmt.Sprintf("%.200q", value), `"`) + "'"
	return &replica.BlockedError{Err: fmt.Errorf("the column %s of its key has %s, which the target can't hold, so different "+
		"rows could become one. Change that value in the source, or leave its row out with where in the table's rule",
		c.Name, described)}
}

// appendField appends the field of one column of the present row.
func (enc *Encoder) appendField(dst []byte, column int) ([]byte, error) {
	c, v := &enc.Columns[column], enc.values[column]
	if c.Role == replica.RoleOriginals {
		return enc.appendLost(dst), nil
	}
	if _, isStandIn := enc.originals.Of(column); isStandIn && c.IsKey {
		return connectapi.AppendNested(dst, connectapi.NewValue(c.Type.Schema, v.Encoded()))
	} else if isStandIn {
		return connectapi.AppendNull(dst), nil
	}

	v, err := enc.cast(column, v)
	if err != nil {
		return dst, enc.castError(column, err)
	}

	extended, conditions, err := enc.fitters[column].Append(dst, v)
	if c.IsKey && !v.IsNull() && (err != nil || len(conditions) > 0) && enc.fitters[column].Changes(v) {
		return dst, keyError(c, tablescan.AppendValue(nil, table.TypeOf(v.Schema()), v))
	}
	if err != nil {
		return dst, fmt.Errorf("column %s: %w", c.Name, err)
	}

	isLost := func(l lostValue) bool { return l.column == column }
	if len(conditions) == 0 || slices.ContainsFunc(enc.lost, isLost) {
		return extended, nil
	}

	text := table.TypeOf(enc.Shape.Columns[column].Schema.Schema).AppendSourceText(nil, v)
	if enc.FormsOf(column).Has(tablestream.AnyText) {
		o := tablestream.Original{Column: column, Form: tablestream.AnyText, Loss: tablestream.LossOfValue, Data: text}
		enc.originals = enc.originals.Append(o)
		return connectapi.AppendNull(dst), nil
	}
	enc.lost = append(enc.lost, lostValue{column, text, conditions[0].Message})
	return extended, nil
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
