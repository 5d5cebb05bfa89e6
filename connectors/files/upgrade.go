package files

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
)

// revision counts the changes in how files are read. A table whose note has an earlier one is reviewed once.
const revision = 1

// review looks at a table whose files are as an earlier release has left them. Only if that release has misread them, the
// table is resynced. Otherwise it merely gets the checks and the warnings of this release.
func (t *tables) review(next *table, known cdc.Version) (isSettled bool, err error) {
	isPaused := known.Problem != ""
	if isPaused && t.readsNewFormats {
		return t.define(next)
	}

	err = t.describe(next)
	if err == nil && isPaused {
		err = scan{t.settings, next}.readFiles(t.ctx, func(*cdc.Table, *cdc.Row) error { return nil })
	}
	if err == nil && !isPaused && next.correction == "" { // a load checks it otherwise
		err = t.checkKey(next)
	}
	if err != nil {
		return t.refuse(next, err)
	}

	t.use(next)
	switch {
	case isPaused:
		t.pause(next.id, fmt.Errorf("table %s is not read: %s", next.id, causeNewFormat()), next.digest)
	case next.correction != "":
		t.resyncMisread(next)
	default:
		t.replicas.Define(cdc.Version{ID: next.id, Note: next.note().String()})
		t.advance()
	}
	return true, nil
}

func (t *tables) resyncMisread(next *table) {
	reason := "an earlier release has loaded wrong values from " + next.correction
	t.advance()
	t.replicas.Invalidate(next.id, 0, reason)
	t.replicas.Define(next.version())
	t.replicas.Resync(next.id, reason)

	t.status.Set(connectapi.Condition{
		Code:     codeCorrected,
		Subject:  connectapi.Subject{Table: next.id.String()},
		Severity: connectapi.SeverityWarning,
		Message:  fmt.Sprintf("table %s is resynced, since %s. Check what was derived from the table", next.id, reason),
	})
}
