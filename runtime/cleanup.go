package runtime

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"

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

const (
	slotNameKey     = "slot.name"
	databaseNameKey = "database.dbname"
)

// ShareSlot reports whether two sources name the same replication slot of a PostgreSQL server. They do when one takes
// over from the other under a new name. References are not resolved for this.
func ShareSlot(cfg, other map[string]string) bool {
	portOf := func(cfg map[string]string) string { return cmp.Or(valueOf(cfg, "database.port"), "5432") }
	isSameHost := strings.EqualFold(valueOf(cfg, "database.hostname"), valueOf(other, "database.hostname"))

	slot := slotOf(cfg)
	return slot != "" && slot == slotOf(other) && isSameHost && portOf(cfg) == portOf(other)
}

var notInSlotName = regexp.MustCompile(`[^a-z0-9_]`)

// slotOf returns the name of the replication slot of a PostgreSQL source, or "" for another connector.
func slotOf(cfg map[string]string) string {
	if valueOf(cfg, databaseNameKey) == "" {
		return ""
	}
	if strings.HasSuffix(valueOf(cfg, "connector.class"), "PostgresConnector") {
		return cmp.Or(valueOf(cfg, slotNameKey), "debezium")
	}
	return cmp.Or(valueOf(cfg, slotNameKey), notInSlotName.ReplaceAllString(strings.ToLower(TopicPrefixOf(cfg)), "_"))
}
