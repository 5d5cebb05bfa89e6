package merged

import (
	"fmt"
	"math"

	"github.com/penstockio/penstock/connect-api/replica"
)

// The engine numbers the rows of each part from 1. In the table, the parts take turns with blocks of numbers. So a part's
// rows keep their order, and its loads in ranges can leave wide gaps.
const (
	rowsPerPart  = 1 << 44 // in a block
	partsPerTurn = 1 << 8
)

// numberInTable returns the _row_number of a part's row.
func (p *part) numberInTable(own int64) int64 {
	return own/rowsPerPart*rowsPerPart*partsPerTurn + p.RowBase + own%rowsPerPart
}

// ownNumber is the inverse of numberInTable.
func (p *part) ownNumber(inTable int64) int64 {
	return (inTable-p.RowBase)/rowsPerPart/partsPerTurn*rowsPerPart + inTable%rowsPerPart
}

// checkNumbers returns an error if a part is about to run out of numbers.
func (t *sharedTable) checkNumbers(s *state) error {
	limit := int64(math.MaxInt64 / partsPerTurn)

	// The further parts take the blocks of numbers that the first parts would use in their second turn. So each part has only
	// one block.
	if len(s.Parts) > partsPerTurn {
		limit = rowsPerPart
	}

	for server, p := range s.Parts {
		if p.State.LastID > limit-limit/16 && (s.Mode == replica.History || len(s.Current().SourceKey) == 0) {
			return &replica.BlockedError{
				Err: fmt.Errorf("server %s has used up its values of _row_number. %s", server, t.adviseRename()),
			}
		}
	}
	return nil
}
