package files

import (
	"cmp"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/filereader"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// revision counts the changes in how files are read. A table whose note has an earlier one is reviewed once.
//
//	1  reads LZ4, 16-bit floats and intervals in Parquet, and has workbooks, archives and JSON arrays.
//	2  keeps values of CSV, JSON and workbooks that a guess has changed before, such as "", CRLF, NA and long numbers.
const revision = 2

// review looks at a table whose files are as a release with an earlier revision has left them. If that release may have misread
// them, the table is loaded again. Otherwise it merely gets the checks and the warnings of this release.
func (t *tables) review(next *table, known sourcedb.Version, earlier int) (isSettled bool, err error) {
	isPaused := known.Problem != ""
	if isPaused && (t.readsNewFormats || earlier > 0) || !isPaused && slices.ContainsFunc(next.files, t.isText) {
		return t.define(next)
	}

	err = t.describe(next)
	if earlier > 0 {
		next.correction = ""
	}
	if err == nil && isPaused {
		err = scan{t.settings, next}.readFiles(t.ctx, func(*sourcedb.Table, *sourcedb.Row) error { return nil })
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
		t.replicas.Define(sourcedb.Version{ID: next.id, Note: next.note().String()})
		t.advance()
	}
	return true, nil
}

// isText reports whether a file is read as text, as a sheet is too.
func (s *settings) isText(f inboxFile) bool {
	format, _ := s.FormatOf(cmp.Or(f.part.Member, f.name))
	return format != filereader.Parquet && format != filereader.Avro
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
