package plugins

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/penstockio/penstock/internal/wait"
)

const (
	scanInterval = time.Second

	// maxDescribing is how many files are described at the same time.
	maxDescribing = 4
)

// pluginFile is an executable file in one of the folders, as it was when it was last described.
type pluginFile struct {
	size    int64
	modTime time.Time
	classes []*ConnectorClass

	err            error // why it can't be used
	isBeingWritten bool  // so err means nothing yet

	// A file that has failed is tried again, since its process may have been killed from outside.
	retryBackoff wait.Backoff
	retryAt      time.Time
}

func (f *pluginFile) hasChanged(info fs.FileInfo) bool {
	return f.size != info.Size() || !f.modTime.Equal(info.ModTime())
}

// mustDescribeAgain reports whether a file that has not changed must be described once more.
func (f *pluginFile) mustDescribeAgain() bool {
	return f.isBeingWritten || f.err != nil && !time.Now().Before(f.retryAt)
}

// Run scans the folders until ctx ends.
func (r *Registry) Run(ctx context.Context) {
	tick := time.NewTicker(scanInterval)
	defer tick.Stop()

	for {
		r.scan()
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// Scan scans the folders, and waits until all new files are described.
// Only tests call it.
func (r *Registry) Scan(ctx context.Context) {
	r.scan()
	r.waitForDescriptions(ctx, func() bool { return false })
}

// waitForDescriptions returns when isFound returns true, or when no new file is being described any more. It calls
// isFound after each description.
func (r *Registry) waitForDescriptions(ctx context.Context, isFound func() bool) {
	for {
		r.mu.Lock()
		described := r.described
		hasNewFiles := false
		for _, isNew := range r.beingDescribed {
			hasNewFiles = hasNewFiles || isNew
		}
		r.mu.Unlock()
		if isFound() || !hasNewFiles {
			return
		}

		select {
		case <-described:
		case <-ctx.Done():
			return
		case <-r.ctx.Done():
			return
		}
	}
}

// scan starts to describe the files that are new, have changed, or are due for another attempt. It does not wait for
// the answers, so a file that hangs delays no other.
func (r *Registry) scan() {
	r.mu.Lock()
	defer r.mu.Unlock()

	exists := map[string]bool{}
	for _, dir := range r.dirs {
		entries, err := os.ReadDir(dir)
		if err != nil {
			continue // the folder may be created later, and UnknownClassError names it
		}
		for _, entry := range entries {
			path := filepath.Join(dir, entry.Name())
			info, err := os.Stat(path)
			if err != nil || !info.Mode().IsRegular() || info.Mode()&0o111 == 0 {
				continue
			}
			exists[path] = true
			r.describeIfNeeded(path, info)
		}
	}

	for path := range r.files {
		if !exists[path] {
			delete(r.files, path)
			r.log.Info("plugin removed", "path", path)
		}
	}
}

// describeIfNeeded describes a file in a goroutine of its own. The caller holds the lock.
func (r *Registry) describeIfNeeded(path string, info fs.FileInfo) {
	known := r.files[path]
	isNew := known == nil || known.hasChanged(info)
	_, isBeingDescribed := r.beingDescribed[path]
	if r.isClosed || isBeingDescribed || !isNew && !known.mustDescribeAgain() {
		return
	}

	r.beingDescribed[path] = isNew
	r.describing.Go(func() {
		select {
		case r.describingPermit <- struct{}{}:
			defer func() { <-r.describingPermit }()
		case <-r.ctx.Done():
			return
		}

		described := &pluginFile{size: info.Size(), modTime: info.ModTime()}
		described.classes, described.err = r.describe(r.ctx, path)
		if r.ctx.Err() == nil {
			r.publish(path, described, known)
		}
	})
}

// describe starts a plugin, asks which connector classes it has, and stops it.
func (r *Registry) describe(ctx context.Context, path string) ([]*ConnectorClass, error) {
	process, err := r.start(ctx, path, r.log.With("plugin", filepath.Base(path)))
	if err != nil {
		return nil, err
	}
	defer func() { _ = process.Stop(ctx) }() // only its answer matters, not how it ends

	descriptions, err := process.Describe(ctx)
	if err != nil {
		return nil, err
	}
	classes := make([]*ConnectorClass, 0, len(descriptions.Connectors))
	for _, d := range descriptions.Connectors {
		classes = append(classes, &ConnectorClass{Path: path, Description: d})
	}
	return classes, nil
}

// publish makes known what a file has answered. before is what was known about it, or nil.
func (r *Registry) publish(path string, f, before *pluginFile) {
	hasFailedBefore := before != nil && before.err != nil
	f.isBeingWritten = errors.Is(f.err, syscall.ETXTBSY)
	f.retryBackoff = wait.Backoff{First: 3 * time.Second, Max: time.Minute}
	if hasFailedBefore {
		f.retryBackoff = before.retryBackoff
	}
	f.retryAt = time.Now().Add(f.retryBackoff.Next())
	r.logDescription(path, f, hasFailedBefore && f.err != nil && before.err.Error() == f.err.Error())

	r.mu.Lock()
	defer r.mu.Unlock()
	r.files[path] = f
	delete(r.beingDescribed, path)
	close(r.described)
	r.described = make(chan struct{})
}

func (r *Registry) logDescription(path string, f *pluginFile, isSameError bool) {
	switch {
	case f.isBeingWritten, isSameError:
	case f.err != nil:
		r.log.Warn("a file in plugin.path is no usable plugin", "path", path, "error", f.err)
	default:
		for _, c := range f.classes {
			r.log.Info("plugin found", "path", path, "connector", c.Name, "type", c.Type(), "version", c.Version)
		}
	}
}
