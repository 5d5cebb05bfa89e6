package captures

import (
	"errors"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/postgres/internal/values"
)

// AddOriginal adds to a row the original of a value for which the codec of a column has returned an error. It
// returns what is left of the error for [Capture.HandleBadValue], or nil.
func (c *Capture) AddOriginal(row *sourcedb.Row, column int, codec *values.Codec, value []byte, problem error) error {
	if !c.settings.IsReplica || errors.Is(problem, errTooLarge) {
		return problem
	}

	original, isNeeded := codec.Original(value, problem)
	if c.KeepsDimensions && errors.Is(problem, values.ErrDimensions) {
		original.Loss, isNeeded = tablestream.LossOfValue, true
	}
	if !isNeeded {
		return problem
	}

	original.Column = column
	row.Originals = row.Originals.Append(original)

	isAsWanted := original.Loss == "" || original.Loss == tablestream.LossOfDetail
	isReported := isAsWanted || c.settings.LeavesLossesToSinks() && c.settings.OnBadValue != "fail"
	switch {
	case !isReported:
		return problem
	case errors.Is(problem, values.ErrUnknownLabel):
		return values.ErrUnknownLabel
	}
	return nil
}

// AddAllOriginals completes the originals of a row from ReadRow, whose query has asked for texts. See
// [sourcedb.TableRead.NeedsOriginals].
func (c *Capture) AddAllOriginals(row *sourcedb.Row, cells [][]byte, places []int) {
	noticed := row.Originals
	for i, place := range places {
		if _, exists := noticed.Of(i); exists || place < 0 || cells[place] == nil || c.Columns[i].IsVerbatim() {
			continue
		}

		original := c.Columns[i].Verbatim(cells[place])
		original.Column = i
		row.Originals = row.Originals.Append(original)
	}
}
