package plugins

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/wait"
)

// A file has to be started to learn what it has. On a busy machine, starting all files takes so long that the few which are
// needed miss their timeouts. The names of the bundled plugins tell which file probably has a class or takes a URL, so that
// file is described at once, without waiting for its turn. A registry that describes on demand starts the other files only
// when that guess has failed, or when somebody lists all plugins.

// DescribeOnDemand keeps the registry from starting files that nobody needs. It must be called before the first scan.
func (r *Registry) DescribeOnDemand() { r.isOnDemand = true }

// pluginName returns the name of a file without the usual prefix and without a version.
func pluginName(path string) string {
	return versionInFileName.ReplaceAllString(strings.TrimPrefix(filepath.Base(path), filePrefix), "")
}

// demandFor returns a channel that is closed when the plugin with a name is needed. The caller holds the lock.
func (r *Registry) demandFor(plugin string) chan struct{} {
	if r.demands[plugin] == nil {
		r.demands[plugin] = make(chan struct{})
	}
	return r.demands[plugin]
}

// isNeeded reports whether somebody has asked for the plugin with a name. The caller holds the lock.
func (r *Registry) isNeeded(plugin string) bool {
	return wait.IsClosed(r.demandFor(plugin))
}

// need has the next scan describe a bundled plugin. With "" it describes all files.
func (r *Registry) need(plugin string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if plugin == "" {
		r.isOnDemand = false
	} else if !r.isNeeded(plugin) {
		close(r.demandFor(plugin))
	}
}

// needClass has the next scan describe the files that may have a class.
func (r *Registry) needClass(class string) {
	if class = strings.TrimSpace(class); class != "" {
		r.need(installation.PluginForClass(ownName(class)))
	}
}

// search describes the needed files, and then all others, until isFound returns true.
func (r *Registry) search(ctx context.Context, isFound func() bool) {
	r.scan()
	r.waitForDescriptions(ctx, isFound)
	if isFound() || ctx.Err() != nil {
		return
	}

	r.need("")
	r.scan()
	r.waitForDescriptions(ctx, isFound)
}

// URLKind is the scheme of a pipeline's URL, and the type of the class that has to take it: "source" or "sink".
type URLKind struct{ Type, Scheme string }

func (k URLKind) plugin() string { return installation.PluginForScheme(k.Type, k.Scheme) }

func (k URLKind) isTakenBy(c *ConnectorClass) bool {
	hasScheme := func(e connectapi.Endpoint) bool { return slices.Contains(e.Schemes, k.Scheme) }
	return c.Type() == k.Type && c.Capabilities != nil && slices.ContainsFunc(c.Capabilities.Endpoints, hasScheme)
}

// AwaitURLs returns when a class is known for each kind of URL, when no file is left that may have one, or when ctx ends.
// It does not look further for a kind whose bundled plugin has missed its timeout, since the machine is too busy for that.
func (r *Registry) AwaitURLs(ctx context.Context, kinds []URLKind) {
	isOpen := func(k URLKind) bool {
		return !slices.ContainsFunc(r.All(), k.isTakenBy) &&
			!slices.ContainsFunc(r.Problems(), func(p Problem) bool { return p.IsPluginFor(k) && p.IsTimeout() })
	}
	isSettled := func() bool { return !slices.ContainsFunc(kinds, isOpen) }
	if isSettled() {
		return
	}

	for _, k := range kinds {
		r.need(k.plugin())
	}
	r.search(ctx, isSettled)
}

// ExpectURLs has the next scan describe the bundled plugins that take some kinds of URL, before anybody waits for them.
func (r *Registry) ExpectURLs(kinds []URLKind) {
	for _, k := range kinds {
		if plugin := k.plugin(); plugin != "" {
			r.need(plugin)
		}
	}
}

// IsPluginFor reports whether the file has the name of the bundled plugin that takes a kind of URL.
func (p Problem) IsPluginFor(k URLKind) bool {
	return k.plugin() != "" && pluginName(p.Path) == k.plugin()
}

var errStillStarting = errors.New("it is still starting")

// IsTimeout reports whether the file may only have been too slow.
func (p Problem) IsTimeout() bool {
	start, isOfStart := errors.AsType[*host.StartError](p.Err)
	return isOfStart && start.Timeout > 0 || errors.Is(p.Err, errStillStarting)
}

// Unavailable returns [Registry.Problems], and then the new files that have not answered yet.
func (r *Registry) Unavailable() []Problem {
	var starting []Problem
	r.mu.Lock()
	for path, isNew := range r.beingDescribed {
		if isNew {
			starting = append(starting, Problem{Path: path, Err: errStillStarting})
		}
	}
	r.mu.Unlock()

	slices.SortFunc(starting, func(a, b Problem) int { return strings.Compare(a.Path, b.Path) })
	return append(r.Problems(), starting...)
}
