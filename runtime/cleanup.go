package runtime

import (
	"context"
	"fmt"

	"github.com/penstockio/penstock/runtime/plugins"
)

// MayNeedCleanup reports whether a connector may keep something in the other system that has to be removed at its
// deletion. That is also so for a source whose plugin is missing, since only the plugin knows.
func (r *Runtime) MayNeedCleanup(ctx context.Context, cfg map[string]string) bool {
	if r.isSink(cfg) {
		return false
	}
	class, err := r.plugins.Find(ctx, plugins.SelectorOf(cfg))
	return err != nil || class.CleansUp
}

// CleanUp has a source remove what it keeps in the other system, see [connectapi.Source.Delete]. Its tasks must have
// ended. The configuration may hold references.
func (r *Runtime) CleanUp(ctx context.Context, connector string, cfg map[string]string) (err error) {
	class, err := r.plugins.Find(ctx, plugins.SelectorOf(cfg))
	if err != nil {
		return err
	}
	resolved, err := r.resolve(cfg)
	if err != nil {
		return err
	}
	defer func() { err = resolved.HideInError(err) }()

	committed, err := r.Offsets(ctx, connector, cfg)
	if err != nil {
		return fmt.Errorf("reading its offsets: %w", err)
	}

	process, err := r.startPlugin(ctx, class, OwnerOf(cfg).User, r.pluginLog(connector, class, resolved))
	if err != nil {
		return err
	}
	defer func() { _ = process.Stop(ctx) }() // only its answer matters, not how it ends

	return process.Delete(ctx, class.Name, resolved.Values, committed)
}
