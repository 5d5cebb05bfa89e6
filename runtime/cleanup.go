package runtime

import (
	"context"
	"fmt"

	"github.com/penstockio/penstock/runtime/plugins"
)

// MayNeedCleanup reports whether a connector may keep something in the other system that has to be removed at its
// deletion. That is also so for a source whose plugin is missing, since only the plugin knows.
func (o *sourceOperator) MayNeedCleanup(ctx context.Context, cfg map[string]string) bool {
	if o.isSink(cfg) {
		return false
	}
	class, err := o.plugins.Find(ctx, plugins.SelectorOf(cfg))
	return err != nil || class.CleansUp
}

// CleanUp has a source remove what it keeps in the other system, see [connectapi.Source.Delete]. Its tasks must have
// ended. The configuration may hold references.
func (o *sourceOperator) CleanUp(ctx context.Context, connector string, cfg map[string]string) (err error) {
	class, err := o.plugins.Find(ctx, plugins.SelectorOf(cfg))
	if err != nil {
		return err
	}
	resolved, err := o.resolve(cfg)
	if err != nil {
		return err
	}
	defer func() { err = resolved.HideInError(err) }()

	committed, err := o.offsetEditor.Offsets(ctx, connector, cfg)
	if err != nil {
		return fmt.Errorf("reading its offsets: %w", err)
	}

	// Delete is no part of the pipeline protocol. So a plugin that can no longer run its pipeline still drops its replication slot.
	process, err := o.launchPlugin(ctx, class, cfg, o.pluginLog(connector, class, resolved))
	if err != nil {
		return err
	}
	defer func() { _ = process.Stop(ctx) }() // only its answer matters, not how it ends

	return process.Delete(ctx, class.Name, resolved.Values, committed)
}
