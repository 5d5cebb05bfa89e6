package pipeline

import (
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// option is a key of a target that both its sink and the source must support. Each has the same setting for it.
type option struct {
	key, setting, value string
}

// optionsOf returns the options of a target that do not have their default values.
func optionsOf(target api.PipelineTarget) (options []option) {
	if target.Schema == tablestream.FullSchema || target.Schema == tablestream.DatabaseSchema {
		options = append(options, option{"schema", tablestream.SchemaKey, target.Schema})
	}
	if target.Consistency == tablestream.Transactional {
		options = append(options, option{"consistency", tablestream.ConsistencyKey, target.Consistency})
	}
	return options
}

// addOptions adds the options of some targets to the settings of the source or of a sink. A plugin that lacks the setting would
// ignore it, so it is refused.
func (in Input) addOptions(fixed map[string]string, e endpoint, targets ...string) error {
	fixed[tablestream.SchemaKey], fixed[tablestream.ConsistencyKey] = "", ""

	for _, name := range targets {
		for _, o := range optionsOf(in.File.Targets[name]) {
			if o.setting == tablestream.SchemaKey && e.class.Type() == pipelinefile.SourceName && in.isSearchIndex(name) {
				continue
			}
			if _, exists := e.class.Config.Key(o.setting); !exists {
				role := "target"
				if e.class.Type() == pipelinefile.SourceName {
					role = "source"
				}
				return fmt.Errorf("targets.%s: a %s with %s:// does not support %s: %s. Remove that key or the flag --%[4]s, or "+
					"upgrade the plugin %[6]s if it is an old one", name, role, e.url.Scheme, o.key, o.value, e.class.Name)
			}
			if o.value == tablestream.DatabaseSchema { // the worker copies the rest
				if e.class.Type() != pipelinefile.SourceName && !e.class.Capabilities.CutsOver {
					return fmt.Errorf("targets.%s: schema: database needs a SQL database of the source's kind. Use schema: full", name)
				}
				o.value = tablestream.FullSchema
			}
			fixed[o.setting] = o.value
		}
	}
	return nil
}

// addSyncedAt has a sink add the column _synced_at, if its target asks for that.
func (in Input) addSyncedAt(fixed map[string]string, e endpoint, name string) error {
	const setting = "replica.synced.at"
	target := in.File.Targets[name]
	if needsTimeOfDelete := target.Keep != "" && target.Mode == "soft_delete"; !target.HasSyncedAt && !needsTimeOfDelete {
		return nil
	}
	if _, exists := e.class.Config.Key(setting); !exists {
		return fmt.Errorf("targets.%s: the plugin %s does not support synced_at. Upgrade it, or remove that key", name, e.class.Name)
	}

	fixed[setting] = "true"
	return nil
}

// askForWholeRows has a source fetch unchanged TOAST values if the sink of a target needs them. With a source that
// lacks the setting, such a sink resyncs the table instead.
func (in Input) askForWholeRows(config map[string]string, source endpoint) {
	if _, exists := source.class.Config.Key(tablestream.WholeRowsKey); !exists {
		return
	}
	for _, target := range in.File.Targets {
		if sink, err := in.findEndpoint(target.URL, "sink"); err == nil && sink.class.Capabilities.NeedsWholeRows {
			config[tablestream.WholeRowsKey] = "true"
		}
	}
}

// isSearchIndex reports whether the sink of a target declares that it is a search index.
func (in Input) isSearchIndex(target string) bool {
	e, err := in.findEndpoint(in.File.Targets[target].URL, "sink")
	return err == nil && e.class.Capabilities.IsSearchIndex
}

// checkMappings returns an error if a rule has settings for search indexes that no target would use.
func (in Input) checkMappings() error {
	hasSettings := func(r api.TableRule) bool { return len(r.Mapping) > 0 || len(r.IndexSettings) > 0 }
	i, targets := slices.IndexFunc(in.File.Tables, hasSettings), pipelinefile.TargetNames(in.File)
	if i < 0 || len(targets) == 0 || slices.ContainsFunc(targets, in.isSearchIndex) {
		return nil
	}
	return fmt.Errorf("tables: rule %d has mapping or index_settings, but no target is a search index that uses them. Remove "+
		"them, or upgrade the plugin of the search target if it is an old one", i+1)
}

// checkKeep returns an error if a target has a keep that it can't follow.
func (in Input) checkKeep(e endpoint, name string) error {
	target := in.File.Targets[name]
	switch _, err := pipelinefile.ParseInterval(target.Keep); {
	case target.Keep == "":
	case err != nil, strings.HasSuffix(target.Keep, "m"): // whoever means months by 6m would lose the history at once
		return fmt.Errorf("targets.%s.keep must be a time in days, hours or seconds, such as 90d or 12h. Write months as days",
			name)
	case !e.class.Capabilities.RemovesRows:
		return fmt.Errorf("targets.%s: a target with %s:// can't remove past rows. Remove keep, or upgrade the plugin %s if it is "+
			"an old one", name, e.url.Scheme, e.class.Name)
	case !keepsPastRows(target.Mode):
		return fmt.Errorf("targets.%s: a mirror has no past rows. Remove keep, or use the mode history or soft_delete", name)
	}
	return nil
}
