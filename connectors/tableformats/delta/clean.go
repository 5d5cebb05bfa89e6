package delta

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
)

// Clean removes the sink's own data files and the deletion vectors that no version within the retention has, the lists of
// staged files that a commit has left behind, and the expired part of the log.
func (l *tableLog) Clean(ctx context.Context, now time.Time) error {
	v, err := l.Load(ctx)
	if err != nil || !v.Exists() {
		return err
	}
	if err := l.checkpointIfDue(ctx); err != nil {
		return err
	}

	retention, isNeeded := l.metadata.fileRetention(), map[string]bool{}
	for path := range v.StagedFiles() {
		isNeeded[path] = true
	}
	for _, a := range l.files {
		isNeeded[a.file.Path], isNeeded[a.Vector.path()] = true, true
	}
	for _, r := range l.tombstones {
		if r.Time >= now.Add(-retention).UnixMilli() {
			isNeeded[r.Path], isNeeded[r.Vector.path()] = true, true
		}
	}

	expiry := now.Add(-max(retention, logtables.MinOrphanAge))
	entries, err := l.folder.List(ctx, "", "")
	if err != nil {
		return err
	}
	var unneeded []string
	for _, e := range entries {
		isOurs := strings.HasSuffix(e.Name, dataSuffix) || strings.HasPrefix(e.Name, vectorPrefix) || e.IsUnfinished()
		isAwaited := v.IsLoading() && strings.HasSuffix(e.Name, loadSuffix)
		isOrphan := isOurs && !isNeeded[e.Name] && !isAwaited && e.Modified.Before(expiry)
		if isOrphan || l.isDeadList(e) {
			unneeded = append(unneeded, e.Name)
		}
	}

	err = filestore.RemoveEach(ctx, l.folder, unneeded)
	if err != nil || strings.EqualFold(l.metadata.Configuration["delta.enableExpiredLogCleanup"], "false") {
		return err
	}
	return l.cleanLog(ctx, now.Add(-max(l.metadata.retention(logRetentionProperty, 30*day), logtables.MinOrphanAge)))
}

// cleanLog removes what comes before the last checkpoint that is older than a time. The order matters, see logtables.NextEntry.
func (l *tableLog) cleanLog(ctx context.Context, expiry time.Time) error {
	entries, err := l.log.List(ctx, "", "")
	if err != nil {
		return err
	}
	expired := slices.DeleteFunc(entries, func(e filestore.Entry) bool { return !e.Modified.Before(expiry) })

	// The sink's last commit stays, since the commits from there on show that nobody has restored the table.
	firstKept, _ := newestCheckpoint(slices.DeleteFunc(slices.Clone(expired), func(e filestore.Entry) bool {
		number, _, _ := splitName(e.Name)
		return l.ownCommits > 0 && number >= l.ownCommits
	}))
	for _, e := range expired {
		if number, _, isNumbered := splitName(e.Name); isNumbered && number < firstKept || e.IsUnfinished() {
			if err := l.log.Remove(ctx, e.Name); err != nil {
				return err
			}
		}
	}
	return nil
}

// Drop writes a checkpoint, which is the last file to go.
func (l *tableLog) Drop(ctx context.Context) error {
	if err := filestore.RemoveFiles(ctx, l.folder, "", filestore.All); err != nil {
		return err
	}
	if err := l.checkpoint(ctx); err != nil {
		return err
	}

	last := checkpointName(l.commits - 1)
	if err := filestore.RemoveFiles(ctx, l.log, "", func(e filestore.Entry) bool { return e.Name != last }); err != nil {
		return err
	}
	defer l.folder.RemoveEmpty()
	return l.log.Remove(ctx, last)
}

// DataFolders returns the table's own folder.
func (*tableLog) DataFolders() []string { return []string{""} }

// DropHistory writes a checkpoint, and removes the log before it, the files that have tombstones, and dead lists of staged files.
func (l *tableLog) DropHistory(ctx context.Context) error {
	isNeeded := map[string]bool{}
	for _, a := range l.files {
		isNeeded[a.file.Path] = true
	}
	var unneeded []string
	for _, r := range l.tombstones {
		if path, err := localPath(r.Path); err == nil && !isNeeded[path] {
			unneeded = append(unneeded, path)
		}
	}
	if err := filestore.RemoveEach(ctx, l.folder, unneeded); err != nil {
		return err
	}
	if err := filestore.RemoveFiles(ctx, l.folder, "", l.isDeadList); err != nil {
		return err
	}

	if err := l.checkpoint(ctx); err != nil {
		return err
	}
	return filestore.RemoveFiles(ctx, l.log, "", func(e filestore.Entry) bool {
		number, _, isNumbered := splitName(e.Name)
		return isNumbered && number < l.commits-1 || logtables.IsAbandoned(e)
	})
}
