package tables

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/apache/iceberg-go/catalog"
	"github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/wait"
)

// Version N of a table in a bucket is metadata/vN.metadata.json, and metadata/version-hint.text has the newest N for readers. A
// listing costs as much as a write, so the versions are listed only when another process has changed them. A commit takes three
// requests:
//
//  1. It creates the version after its base, with a conditional write.
//  2. It checks that the base still exists. The write also succeeds if the table was dropped, or if others have committed so often
//     that the version has been deleted. The new file is then a stray, which the commit removes.
//  3. It replaces the hint that it knows, again with a conditional write. So a request that arrives late can't hide a later commit.
//
// A process may be killed before it has removed its stray. Therefore a version counts only if it is the first, if the one before
// it exists, or if the hint names it.

const hintName = "version-hint.text"

var versionName = regexp.MustCompile(`/v([0-9]{1,9})(\.gz)?\.metadata\.json$`)

// version is a metadata file.
type version struct {
	number   int
	object   objstore.Object
	metadata table.Metadata
	hint     string // the store's version of the hint while that has this number; empty if it is not known
}

// versionFolder is the folder with the metadata of a table. Its methods must not be called at the same time.
type versionFolder struct {
	bucket     filestore.Bucket
	prefix     string
	isReadOnly bool // loads repair nothing
}

func (f versionFolder) nameOf(number int) string {
	return fmt.Sprintf("%sv%d.metadata.json", f.prefix, number)
}

func (f versionFolder) urlOf(name string) string {
	location := f.bucket.Folder
	location.Path = name
	return location.String()
}

func (f versionFolder) explain(err error) error { return filestore.Explain(f.bucket.Connection, err) }

// stat returns the store's version of an object, or "" if there is no such object.
func (f versionFolder) stat(ctx context.Context, name string) (string, error) {
	object, err := f.bucket.Stat(ctx, name)
	return object.Version, f.explain(objstore.UnlessMissing(err))
}

// isNewest reports whether it is certain that a version is still the newest, and that the hint names it.
func (f versionFolder) isNewest(ctx context.Context, v *version) (bool, error) {
	if v == nil || v.hint == "" || v.object.Version == "" {
		return false, nil
	}

	var found [3]string
	err := forEach([]string{v.object.Name, f.prefix + hintName, f.nameOf(v.number + 1)}, func(i int, name string) (err error) {
		found[i], err = f.stat(ctx, name)
		return err
	})
	return found == [3]string{v.object.Version, v.hint, ""}, err
}

// findNewest lists the folder. It returns the newest version without its metadata, and the names of the strays after it.
func (f versionFolder) findNewest(ctx context.Context) (_ *version, strays []string, _ error) {
	objects := map[int]objstore.Object{}
	for object, err := range f.bucket.Connection.List(ctx, objstore.Query{Prefix: f.prefix + "v"}) {
		if err != nil {
			return nil, nil, f.explain(err)
		}
		if match := versionName.FindStringSubmatch(object.Name); match != nil {
			number, _ := strconv.Atoi(match[1])
			objects[number] = object
		}
	}

	for _, number := range slices.Backward(slices.Sorted(maps.Keys(objects))) {
		if _, hasBase := objects[number-1]; !hasBase && number > 1 {
			if hinted, _, err := f.readHint(ctx); err != nil {
				return nil, nil, err
			} else if hinted != number {
				strays = append(strays, objects[number].Name)
				continue
			}
		}
		return &version{number: number, object: objects[number]}, strays, nil
	}
	return nil, strays, catalog.ErrNoSuchTable
}

// load returns the newest version. known is an earlier result, or nil. It writes the hint if a commit was interrupted before that,
// since readers would not see that commit until the next one.
func (f versionFolder) load(ctx context.Context, known *version) (*version, error) {
	if isNewest, err := f.isNewest(ctx, known); err != nil || isNewest {
		return known, err
	}

	v, strays, err := f.findNewest(ctx)
	if !f.isReadOnly {
		if err := f.remove(ctx, strays); err != nil {
			return nil, err
		}
	}
	if err != nil {
		return nil, err
	}

	if known != nil && known.object.Name == v.object.Name && known.object.Version == v.object.Version {
		v.metadata = known.metadata
	} else if v.metadata, err = f.readMetadata(ctx, v.object.Name); err != nil {
		return nil, fmt.Errorf("reading %s: %w", f.urlOf(v.object.Name), f.explain(err))
	}
	if isStray, err := f.isOfDroppedTable(ctx, v, known); err != nil {
		return nil, err
	} else if isStray && f.isReadOnly {
		return known, nil
	} else if isStray {
		return known, f.remove(ctx, []string{v.object.Name})
	}

	hinted, hint, err := f.readHint(ctx)
	if err == nil && hinted == v.number {
		v.hint = hint
	} else if err == nil && !f.isReadOnly {
		err = f.repairHint(ctx, v, hinted, hint)
	}
	if errors.Is(err, errHintChanged) { // another process is writing it
		err = nil
	}
	return v, err
}

// isOfDroppedTable reports whether the version after a known one is a stray from an earlier table of the same name. The present
// table may have reached its number without a listing.
func (f versionFolder) isOfDroppedTable(ctx context.Context, v, known *version) (bool, error) {
	if known == nil || v.number != known.number+1 || v.metadata.TableUUID() == known.metadata.TableUUID() {
		return false, nil
	}
	found, err := f.stat(ctx, known.object.Name)
	return found != "" && found == known.object.Version, err
}

func (f versionFolder) readMetadata(ctx context.Context, name string) (table.Metadata, error) {
	text, _, err := objstore.ReadAll(ctx, f.bucket.Connection, name)
	if err != nil {
		return nil, err
	}
	return parseMetadata(name, bytes.NewReader(text))
}

// parseMetadata reads a metadata file, which its name may mark as compressed.
func parseMetadata(name string, in io.Reader) (_ table.Metadata, err error) {
	if strings.HasSuffix(name, ".gz.metadata.json") {
		if in, err = gzip.NewReader(in); err != nil {
			return nil, err
		}
	}
	return table.ParseMetadata(in)
}

// readHint returns the number in the hint, and the store's version of that. Both are zero if there is no hint.
func (f versionFolder) readHint(ctx context.Context) (number int, hint string, _ error) {
	text, object, err := objstore.ReadAll(ctx, f.bucket.Connection, f.prefix+hintName)
	number, _ = strconv.Atoi(strings.TrimSpace(string(text)))
	return number, object.Version, f.explain(objstore.UnlessMissing(err))
}

var errHintChanged = errors.New("another writer has changed " + hintName)

// repairHint replaces a hint that was read, unless that names a later version which exists.
func (f versionFolder) repairHint(ctx context.Context, v *version, hinted int, hint string) error {
	if hinted > v.number {
		if later, err := f.stat(ctx, f.nameOf(hinted)); err != nil {
			return err
		} else if later != "" {
			return errHintChanged
		}
	}
	return f.writeHint(ctx, v, hint)
}

// writeHint makes the hint name a version, if it is still the one that the caller knows. That is empty if there is to be none.
func (f versionFolder) writeHint(ctx context.Context, v *version, replaces string) error {
	name, content := f.prefix+hintName, objstore.Bytes([]byte(strconv.Itoa(v.number)))
	options := objstore.PutOptions{IsNew: replaces == "", Replaces: replaces, Version: &v.hint}
	err := f.bucket.Put(ctx, name, content, options)

	// Some stores take only one write a second for an object. If a failed write has had its effect, the next finds the hint changed.
	for _, delay := range []time.Duration{200 * time.Millisecond, time.Second, 2 * time.Second} {
		if errors.Is(err, objstore.ErrUnavailable) && wait.Sleep(ctx, delay) {
			err = f.bucket.Put(ctx, name, content, options)
		}
	}
	if errors.Is(err, objstore.ErrUnsupported) { // some stores know If-None-Match, but not If-Match
		err = f.bucket.Put(ctx, name, content, objstore.PutOptions{Version: &v.hint})
	}
	if errors.Is(err, objstore.ErrExist) || errors.Is(err, objstore.ErrChanged) {
		return errHintChanged
	}
	return f.explain(err)
}

// errOutdatedBase is the error of a commit that has to begin again with the newest version.
var errOutdatedBase = fmt.Errorf("%w: another writer has changed the table", table.ErrCommitFailed)

// commit stores the version after a base, which is the zero value for a new table.
func (f versionFolder) commit(ctx context.Context, base *version, metadata table.Metadata) (*version, error) {
	text, err := json.Marshal(metadata)
	if err != nil {
		return nil, err
	}

	v := &version{number: base.number + 1, object: objstore.Object{Name: f.nameOf(base.number + 1)}, metadata: metadata}
	options := objstore.PutOptions{IsNew: true, ContentType: "application/json", Version: &v.object.Version}
	if err := f.bucket.Put(ctx, v.object.Name, objstore.Bytes(text), options); errors.Is(err, objstore.ErrExist) {
		return nil, errOutdatedBase
	} else if err != nil {
		return nil, f.explain(err)
	}

	if base.number > 0 {
		if found, err := f.stat(ctx, base.object.Name); err != nil {
			return nil, err
		} else if found != base.object.Version {
			return nil, errors.Join(errOutdatedBase, f.remove(ctx, []string{v.object.Name}))
		}
	}

	if err := f.writeHint(ctx, v, base.hint); !errors.Is(err, errHintChanged) {
		return v, err
	}
	return f.confirm(ctx, v)
}

// confirm returns a new version if it is a part of the table. Others may have committed on top of it, but the base of a stray can
// also have been left behind by mistake.
func (f versionFolder) confirm(ctx context.Context, v *version) (*version, error) {
	f.isReadOnly = false
	newest, err := f.load(ctx, v)
	if err != nil || newest.object.Name == v.object.Name {
		return newest, err
	}

	for earlier := range newest.metadata.PreviousFiles() {
		if earlier.MetadataFile == f.urlOf(v.object.Name) && earlier.TimestampMs == v.metadata.LastUpdatedMillis() {
			return v, nil
		}
	}
	return nil, errOutdatedBase
}

func (f versionFolder) remove(ctx context.Context, names []string) error {
	return forEach(names, func(_ int, name string) error { return f.explain(f.bucket.Delete(ctx, name)) })
}
