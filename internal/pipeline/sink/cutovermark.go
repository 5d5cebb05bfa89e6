package sink

import (
	"context"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
)

// After a cutover, an application writes rows that exist nowhere else. The pipeline remembers that it has ended, but a new
// pipeline does not, and one with a lost data directory is told to adopt its tables. So the target itself keeps a mark for each
// table that it has handed over, and no pipeline takes a name that has one (I2).

// checkCutoverMark returns the obstacle of a table that a cutover has handed over, and nil for any other table.
func (c *catalog) checkCutoverMark(ctx context.Context, t *storedTable) (err error) {
	marker := c.target.CutoverMarker
	if marker == nil {
		return nil
	}

	name, mark := t.name, t.found.CutoverMark
	if !c.calls.canGroup() {
		err = c.calls.overlap(ctx, func() (err error) {
			mark, err = marker.FindCutoverMark(ctx, name)
			return err
		})
	}
	if mark == nil || err != nil {
		return err
	}

	return notOursError{&replica.BlockedError{
		Err: fmt.Errorf("a cutover has handed table %s over to an application at %.40s, so no pipeline writes it, even if "+
			"it may adopt it. To give up the application's rows, remove the cutover's mark in the target: %s",
			name, mark.Time, mark.Removal),
		Remedy: connectapi.Remedy{Action: connectapi.ActionRunStatement, Statement: mark.Removal},
	}}
}
