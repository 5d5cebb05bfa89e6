package logtables

import (
	"cmp"
	"context"
	"errors"
	"io/fs"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/filestore"
)

// NextEntry is the file by which a log gets its next version.
//
// A conditional write only shows that the name was free. So it is, too, if the table was dropped, or if a later version has
// been committed and this number has been cleaned away. The entry counts only if the one before it, its base, is there both before
// and after the write. That is enough, because a log loses its entries in their order.
type NextEntry struct {
	Log  filestore.Store
	Name string
	Text []byte

	// HasBase reports whether the log has the base as it was loaded, or needs none.
	HasBase func() (bool, error)

	// MayCount is called if the base has gone during the write. It reports whether that may have another cause than a drop.
	MayCount func() (bool, error)
}

var errBaseRemoved = errors.New("the earlier versions of the table were removed during the commit")

// Write returns fs.ErrExist if the entry does not count. After any other error it may.
func (e NextEntry) Write(ctx context.Context) error {
	if hasBase, err := e.HasBase(); err != nil || !hasBase {
		return cmp.Or(err, fs.ErrExist)
	}
	if err := filestore.WriteNew(ctx, e.Log, e.Name, e.Text); err != nil {
		return err
	}
	if hasBase, err := e.HasBase(); err != nil || hasBase {
		return err
	}

	if mayCount, err := e.MayCount(); err != nil || mayCount {
		return cmp.Or(err, connectapi.Retry(errBaseRemoved, 0))
	}
	return cmp.Or(e.Log.Remove(ctx, e.Name), fs.ErrExist) // or else it would pass for a table
}
