package hudi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
	"github.com/penstockio/penstock/internal/objstore"
)

const (
	timelineFolder = ".hoodie"
	logFolder      = ".hoodie/.penstock/log"
	pendingFolder  = ".hoodie/.penstock/files" // has the files that are not published

	logFormat = 1
)

// entry is a file of the sink's own log. It has a whole version.
type entry struct {
	Format   int                `json:"format"`
	Time     int64              `json:"time"` // in milliseconds
	Contents logtables.Contents `json:"contents"`
	Replica  *logtables.Replica `json:"replica,omitempty"`

	Instant string  `json:"instant"`          // of the last commit that readers see
	Commit  *commit `json:"commit,omitempty"` // nil if this one changes nothing for them
}

func entryName(number int64) string { return fmt.Sprintf("%020d.json", number) }

// tableLog is the logtables.Log of a Hudi table.
type tableLog struct {
	folder, log filestore.Store
	name        string
	retention   time.Duration

	number int64 // of the last entry; the first has 1
	text   []byte
	last   *entry // nil if there is none

	isPublished bool   // the last entry, and nothing else was seen on the timeline after it
	properties  []byte // as they are stored; nil if that is not known
}

// MemoryBytes counts the last entry, as text and parsed.
func (l *tableLog) MemoryBytes() int64 { return 3 * int64(len(l.text)) }

// Load reads the last entry, and publishes it if that is not done (I2).
func (l *tableLog) Load(ctx context.Context) (*logtables.Version, error) {
	if err := l.catchUp(ctx); err != nil {
		return nil, fmt.Errorf("reading the Hudi table %s: %w", l.folder.URL(), err)
	}
	if l.last == nil {
		return &logtables.Version{}, nil
	}
	return &logtables.Version{Contents: l.last.Contents, Time: time.UnixMilli(l.last.Time), Replica: l.last.Replica}, nil
}

func (l *tableLog) catchUp(ctx context.Context) error {
	if isCurrent, err := l.isCurrent(ctx); err != nil || isCurrent {
		return err
	}
	l.isPublished, l.properties = false, nil

	// The timeline is listed first. So each instant of another task in it is in the log too.
	timeline, err := l.listTimeline(ctx)
	if err != nil {
		return err
	}
	if err := l.readLast(ctx); err != nil {
		return err
	}

	if name := l.unknownIn(timeline); name != "" {
		return fmt.Errorf("another program has written %s/%s, but the sink must be the table's only writer. "+
			"Remove the table's folder, or write into another one", timelineFolder, name)
	}
	if l.isPublished = l.isCompleteIn(timeline); l.isPublished {
		return nil
	}
	return l.publish(ctx)
}

// isCurrent reports whether the log still ends with the entry that was published last. It lists nothing.
func (l *tableLog) isCurrent(ctx context.Context) (bool, error) {
	if l.last == nil || !l.isPublished {
		return false, nil
	}
	if _, err := l.log.Read(ctx, entryName(l.number+1)); !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	return l.hasLast(ctx) // if the next entry has expired, this one has done so before
}

// hasLast reports whether the log still has the entry that was read or written last.
func (l *tableLog) hasLast(ctx context.Context) (bool, error) {
	text, err := l.log.Read(ctx, entryName(l.number))
	return err == nil && bytes.Equal(text, l.text), objstore.UnlessMissing(err)
}

// listTimeline returns the files of the timeline from the last instant on.
func (l *tableLog) listTimeline(ctx context.Context) ([]filestore.Entry, error) {
	return l.folder.List(ctx, timelineFolder, cmp.Or(l.last, &entry{}).Instant)
}

// unknownIn returns a file of the timeline that the last entry does not account for, or "".
func (l *tableLog) unknownIn(timeline []filestore.Entry) string {
	for _, e := range timeline {
		instant, isInstant := instantIn(e.Name)
		if l.last == nil && (isInstant || e.Name == propertiesName) || isInstant && instant > l.last.Instant {
			return e.Name
		}
	}
	return ""
}

// isCompleteIn reports whether the timeline shows readers all that the last entry changes for them.
func (l *tableLog) isCompleteIn(timeline []filestore.Entry) bool {
	return l.last == nil || l.last.Commit == nil || hasFile(timeline, l.last.Instant+"."+l.last.Commit.Action)
}

func hasFile(entries []filestore.Entry, name string) bool {
	return slices.ContainsFunc(entries, func(e filestore.Entry) bool { return e.Name == name })
}

// instantIn returns the instant in the name of a file of the timeline.
func instantIn(name string) (instant string, isInstant bool) {
	instant, _, _ = strings.Cut(name, ".")
	return instant, instant != "" && '0' <= instant[0] && instant[0] <= '9'
}

// listLog returns the entries that sort behind a name.
func (l *tableLog) listLog(ctx context.Context, after string) ([]filestore.Entry, error) {
	entries, err := l.log.List(ctx, "", after)
	return slices.DeleteFunc(entries, filestore.Entry.IsUnfinished), err
}

func (l *tableLog) readLast(ctx context.Context) error {
	entries, err := l.listLog(ctx, entryName(max(l.number-1, 0)))
	if err == nil && len(entries) == 0 && l.number > 1 { // the table was dropped or replaced
		entries, err = l.listLog(ctx, "")
	}
	if err != nil {
		return err
	}
	if len(entries) == 0 {
		l.number, l.text, l.last = 0, nil, nil
		return nil
	}

	name := entries[len(entries)-1].Name
	text, err := l.log.Read(ctx, name)
	if err != nil || bytes.Equal(text, l.text) {
		return err
	}
	number, err := strconv.ParseInt(strings.TrimSuffix(name, ".json"), 10, 64)
	if err != nil {
		return fmt.Errorf("%s/%s is not the sink's. Remove it", logFolder, name)
	}
	last, err := parseEntry(text)
	if err != nil {
		return fmt.Errorf("%s/%s: %w", logFolder, name, err)
	}

	l.number, l.text, l.last = number, text, last
	return nil
}

func parseEntry(text []byte) (*entry, error) {
	var e entry
	switch err := json.Unmarshal(text, &e); {
	case e.Format > logFormat:
		return nil, errors.New("a later version of the sink has written it. Upgrade the plugin")
	case err != nil:
		return nil, fmt.Errorf("it is damaged: %w. Restore it, or remove the table's folder", err)
	}
	return &e, nil
}

// Commit adds an entry to the log, and publishes it.
func (l *tableLog) Commit(ctx context.Context, next *logtables.Version, op logtables.Operation) error {
	before := cmp.Or(l.last, &entry{})
	e := &entry{Format: logFormat, Time: next.Time.UnixMilli(), Contents: next.Contents, Replica: next.Replica, Instant: before.Instant}
	hasSameFiles := maps.Equal(next.Files, before.Contents.Files)
	if !hasSameFiles || !next.Columns.Equal(before.Contents.Columns) || !slices.Equal(next.Key, before.Contents.Key) {
		e.Instant = instantOf(next.Time)
		e.Commit, e.Contents.Files = newCommit(before.Contents.Files, next.Files, e.Instant, op)
	}

	text, err := json.Marshal(e)
	if err != nil {
		return err
	}
	if err := l.writeNext(ctx, text); err != nil {
		return fmt.Errorf("committing to %s: %w", l.folder.URL(), err)
	}

	if l.number, l.text, l.last = l.number+1, text, e; e.Commit == nil {
		return nil
	}
	return l.publish(ctx)
}

// writeNext writes the next entry. A log that has lost the last one since it was loaded counts as changed by another writer.
func (l *tableLog) writeNext(ctx context.Context, text []byte) error {
	next := logtables.NextEntry{Log: l.log, Name: entryName(l.number + 1), Text: text}
	if l.last == nil {
		return filestore.WriteNew(ctx, l.log, next.Name, text)
	}
	if err := l.checkTimeline(ctx); err != nil {
		return err
	}

	next.HasBase = func() (bool, error) { return l.hasLast(ctx) }
	next.MayCount = func() (bool, error) { // an entry expires only after a cleaning has been announced
		timeline, err := l.listTimeline(ctx)
		return slices.ContainsFunc(timeline, func(e filestore.Entry) bool { return path.Ext(e.Name) == cleanSuffix }), err
	}
	return next.Write(ctx)
}

// checkTimeline returns fs.ErrExist unless the timeline is as the last entry has left it. The next load then finds out why.
//
// Hudi's own writers leave no trace under a name that is known beforehand, so this takes a listing. It can't be put off either:
// the next instant would hide theirs, and might replace their files.
func (l *tableLog) checkTimeline(ctx context.Context) error {
	timeline, err := l.listTimeline(ctx)
	if err != nil {
		return err
	}
	if !hasFile(timeline, propertiesName) {
		l.properties = nil
	}
	if l.isPublished = l.unknownIn(timeline) == "" && l.isCompleteIn(timeline); !l.isPublished {
		return fs.ErrExist
	}
	return nil
}

// Clean removes the entries that are older than the retention, with their instants and the files that they have replaced.
func (l *tableLog) Clean(ctx context.Context, now time.Time) error {
	l.isPublished = false // so that the load looks at the timeline
	v, err := l.Load(ctx)
	if err != nil || !v.Exists() {
		return err
	}
	inLog, err := l.log.List(ctx, "", "")
	if err != nil {
		return err
	}
	entries := slices.DeleteFunc(slices.Clone(inLog), filestore.Entry.IsUnfinished)

	expired := slices.IndexFunc(entries, func(file filestore.Entry) bool {
		return file.Name >= entryName(l.number) || file.Modified.After(now.Add(-l.retention))
	})
	cleaned, err := l.expire(ctx, entries[:max(expired, 0)])
	if err != nil {
		return err
	}

	isOrphan := func(e filestore.Entry) bool {
		return e.Modified.Before(now.Add(-max(l.retention, logtables.MinOrphanAge)))
	}
	isLeftOver := func(e filestore.Entry) bool { return e.IsUnfinished() && isOrphan(e) }
	return errors.Join(
		filestore.RemoveFiles(ctx, l.folder, timelineFolder, func(e filestore.Entry) bool {
			instant, isInstant := instantIn(e.Name)
			return isInstant && instant < cleaned || isLeftOver(e) // I3
		}),
		filestore.RemoveFiles(ctx, l.folder, pendingFolder, func(e filestore.Entry) bool {
			return isOrphan(e) && !v.IsLoading() // which it is while it has staged files
		}),
		filestore.ForEach(inLog, func(e filestore.Entry) error {
			if !isLeftOver(e) {
				return nil
			}
			return l.log.Remove(ctx, e.Name)
		}),
	)
}

// expire removes some entries and the files that they have replaced. It returns the instant of the last one.
func (l *tableLog) expire(ctx context.Context, files []filestore.Entry) (instant string, err error) {
	if len(files) == 0 {
		return "", nil
	}
	last, err := l.readEntry(ctx, files[len(files)-1].Name)
	if err == nil && last.Instant != "" {
		err = l.announceClean(ctx, last.Instant)
	}
	if err != nil {
		return "", err
	}

	err = filestore.ForEach(files, func(file filestore.Entry) error {
		e, err := l.readEntry(ctx, file.Name)
		if err != nil || e.Commit == nil {
			return err
		}
		return filestore.ForEach(e.Commit.Removed, func(name string) error { return l.folder.Remove(ctx, path.Base(name)) })
	})
	if err != nil {
		return "", err
	}

	for _, file := range files { // in their order, see logtables.NextEntry
		if err := l.log.Remove(ctx, file.Name); err != nil {
			return "", err
		}
	}
	return last.Instant, nil
}

func (l *tableLog) readEntry(ctx context.Context, name string) (*entry, error) {
	text, err := l.log.Read(ctx, name)
	if err != nil {
		return nil, err
	}
	e, err := parseEntry(text)
	if err != nil {
		return nil, fmt.Errorf("%s/%s: %w", logFolder, name, err)
	}
	return e, nil
}

// Drop removes the log last, from its oldest entry on.
func (l *tableLog) Drop(ctx context.Context) error {
	defer l.folder.RemoveEmpty()
	for _, folder := range []string{"", pendingFolder, timelineFolder, logFolder} {
		if err := filestore.RemoveFiles(ctx, l.folder, folder, filestore.All); err != nil {
			return err
		}
	}
	return nil
}

// DataFolders returns the folders of published and of pending files.
func (*tableLog) DataFolders() []string { return []string{"", pendingFolder} }

// DropHistory expires all entries before the last one.
func (l *tableLog) DropHistory(ctx context.Context) error {
	entries, err := l.listLog(ctx, "")
	if err != nil {
		return err
	}
	cleaned, err := l.expire(ctx, slices.DeleteFunc(entries, func(e filestore.Entry) bool { return e.Name >= entryName(l.number) }))
	if err != nil {
		return err
	}

	return filestore.RemoveFiles(ctx, l.folder, timelineFolder, func(e filestore.Entry) bool {
		instant, isInstant := instantIn(e.Name)
		return isInstant && instant < cleaned // I3
	})
}

// DescribeVersions names the last instant.
func (l *tableLog) DescribeVersions(context.Context) (string, error) {
	return "all commits up to " + cmp.Or(l.last, &entry{}).Instant, nil
}

// MayHaveBounds reports false, since neither the log nor the timeline has values of rows.
func (*tableLog) MayHaveBounds(context.Context, logtables.Selection, func(string) bool) (bool, error) {
	return false, nil
}
