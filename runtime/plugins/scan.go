package plugins

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	scanInterval = time.Second

	// So many files are described at the same time. Java plugins take much longer, and must not delay the others.
	maxDescribing     = 4
	maxDescribingJava = 2
)

// pluginFile is an executable file in one of the folders, or a Java plugin, as it was when it was last described.
type pluginFile struct {
	state   fileState
	classes []*ConnectorClass

	err            error // why it can't be used
	isBeingWritten bool  // so err means nothing yet

	// A file that has failed is tried again, since its process may have been killed from outside.
	retryBackoff wait.Backoff
	retryAt      time.Time
}

// fileState changes when a plugin or its checksum file does.
type fileState struct {
	size                  int64
	mode                  fs.FileMode
	modTime, checksumTime int64 // Unix ns
	jars                  int   // of a Java plugin, whose size and modTime are the sums of theirs
}

func (s fileState) isJava() bool { return s.jars > 0 }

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

// StartScan scans the folders once, and does not wait until the new files are described.
func (r *Registry) StartScan() { r.scan() }

// Scan scans the folders, and waits until all new files are described.
func (r *Registry) Scan(ctx context.Context) {
	r.need("")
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
	r.scanning.Lock()
	defer r.scanning.Unlock()
	executables, javaPlugins := r.executables(), r.javaPlugins()

	r.mu.Lock()
	defer r.mu.Unlock()
	for _, states := range []map[string]fileState{executables, javaPlugins} {
		for _, path := range slices.Sorted(maps.Keys(states)) {
			r.describeIfNeeded(path, states[path])
		}
	}

	for path := range r.files {
		if _, isThere := executables[path]; !isThere && !javaPlugins[path].isJava() {
			delete(r.files, path)
			r.log.Info("plugin removed", "path", path)
		}
	}
}

// executables returns the state of each file that may be a plugin, by its path.
func (r *Registry) executables() map[string]fileState {
	states := map[string]fileState{}
	for i, dir := range r.allDirs() {
		entries, err := os.ReadDir(dir)
		if err != nil {
			continue // the folder may be created later, and UnknownClassError names it
		}

		isOfJava := sync.OnceValue(func() bool { return hasJavaArchives(dir) })
		for _, entry := range entries {
			if isProgramDir := i == len(r.dirs); isProgramDir && !strings.HasPrefix(entry.Name(), filePrefix) { // I3
				continue
			}
			path := filepath.Join(dir, entry.Name())
			info, err := os.Stat(path)
			if err != nil || !mayBePlugin(info) || entry.Name() == javaHostName {
				continue
			}
			if strings.HasPrefix(entry.Name(), filePrefix) || !isOfJava() { // I3
				states[path] = fileState{info.Size(), info.Mode(), info.ModTime().UnixNano(), checksumTime(path), 0}
			}
		}
	}
	return states
}

// filePrefix begins the usual name of a plugin.
const filePrefix = installation.FilePrefix

// mayBePlugin reports whether a file is meant to be a plugin. A download lacks the permission to be executed, and on some
// volumes every file has it.
func mayBePlugin(info fs.FileInfo) bool {
	isOtherFile := slices.Contains([]string{".jar", ".yaml", checksumSuffix}, filepath.Ext(info.Name()))
	return info.Mode().IsRegular() && !isOtherFile && (isExecutable(info.Mode()) || strings.HasPrefix(info.Name(), filePrefix))
}

func isExecutable(mode fs.FileMode) bool { return mode&0o111 != 0 }

var versionInFileName = regexp.MustCompile(`[-_.@]v?[0-9].*$`)

// isDescribingVersionOf reports whether a new file is being described whose name differs from that of a plugin only by a
// version. Which version a connector gets must not depend on which file answers first.
func (r *Registry) isDescribingVersionOf(path string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	withoutVersion := func(path string) string { return versionInFileName.ReplaceAllString(filepath.Base(path), "") }
	for other, isNew := range r.beingDescribed {
		if isNew && withoutVersion(other) == withoutVersion(path) {
			return true
		}
	}
	return false
}

// describeIfNeeded describes a file in a goroutine of its own. The caller holds the lock.
func (r *Registry) describeIfNeeded(path string, state fileState) {
	known := r.files[path]
	isNew := known == nil || known.state != state
	_, isBeingDescribed := r.beingDescribed[path]
	if r.isClosed || isBeingDescribed || !isNew && !known.mustDescribeAgain() {
		return
	}

	if r.isOnDemand && !r.isNeeded(pluginName(path)) {
		return
	}

	r.beingDescribed[path] = isNew
	var needed chan struct{} // stays nil for a Java plugin, which always waits for its turn
	if !state.isJava() {
		needed = r.demandFor(pluginName(path))
	}
	r.describing.Go(func() {
		permit := r.describingPermit
		if state.isJava() {
			permit = r.describingJavaPermit
		}
		select {
		case permit <- struct{}{}:
			defer func() { <-permit }()
		case <-needed:
		case <-r.ctx.Done():
			return
		}

		described := &pluginFile{state: state, err: errors.New("the file is not executable: run chmod +x on it")}
		if isExecutable(state.mode) || state.isJava() {
			described.classes, described.err = r.describe(r.ctx, ConnectorClass{Path: path, IsJava: state.isJava()})
		}
		if r.ctx.Err() == nil {
			r.publish(path, described, known)
		}
	})
}

// describe starts a plugin, asks which connector classes it has, and releases it. The argument has no description yet.
func (r *Registry) describe(ctx context.Context, plugin ConnectorClass) ([]*ConnectorClass, error) {
	isUseful := r.isWorthKeepingWarm(plugin)
	process, err := r.Start(ctx, &plugin, r.log.With("plugin", filepath.Base(plugin.Path)))
	if err != nil {
		return nil, err
	}

	descriptions, err := process.Describe(ctx)
	if err != nil {
		_ = process.Stop(ctx) // the error of the call says more
		return nil, err
	}
	classes := make([]*ConnectorClass, 0, len(descriptions.Connectors))
	for _, d := range descriptions.Connectors {
		classes = append(classes, &ConnectorClass{Path: plugin.Path, IsJava: plugin.IsJava, Description: d})
	}

	if isUseful {
		r.Release(ctx, process, classes...)
	} else {
		_ = process.Stop(ctx) // only its answer matters, not how it ends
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
