package herder

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/worker/topics"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/providers"
)

// catalog answers what the internal topics say about connectors: their configurations as users may see them, their
// capabilities and their topics. It writes nothing.
type catalog struct {
	configs      *topics.Config
	runtime      *runtime.Runtime
	secrets      providers.Resolver
	showsSecrets bool
	statuses     *topics.Statuses

	configCache configCache
}

// ActiveTopics returns the topics that a connector has used since it was created, or since they were reset.
func (c *catalog) ActiveTopics(connector string) []string {
	return c.statuses.ActiveTopics(connector)
}

// TopicResets returns a number that changes when topics may have been forgotten. It is part of
// [runtime.TopicTracker].
func (c *catalog) TopicResets() uint64 { return c.statuses.TopicResets() }

// shownConfig returns a stored configuration as users see it.
func (c *catalog) shownConfig(name string, stored map[string]string) map[string]string {
	if c.showsSecrets {
		return c.plainConfig(name, stored)
	}
	return c.maskedConfig(name, stored)
}

func (c *catalog) maskedConfig(name string, stored map[string]string) map[string]string {
	masked := maps.Clone(c.factsOf(name, stored).masked())
	removeOwnKeys(masked)
	return masked
}

func (c *catalog) plainConfig(name string, stored map[string]string) map[string]string {
	plain, err := c.secrets.Keyring.Unseal(name, stored)
	if err != nil { // the connector's status says why
		return c.maskedConfig(name, stored)
	}
	removeOwnKeys(plain)
	return plain
}

// removeOwnKeys removes what the worker has added to a configuration. Tools that reconcile connectors compare what they read with
// what they have sent.
func removeOwnKeys(config map[string]string) {
	delete(config, runtime.OwnerKey)
	delete(config, runtime.StampKey)
}

// shownTaskConfig returns the configuration of a task as users see it. connector is the one from which it was made.
func (c *catalog) shownTaskConfig(name string, task, connector map[string]string) map[string]string {
	if c.showsSecrets {
		return c.plainConfig(name, task)
	}
	masked := providers.MaskTask(task, connector, c.runtime.KeysOf(connector))
	removeOwnKeys(masked)
	return masked
}

// shownTrace returns the trace of a failure without secrets. A Java worker, or an earlier version, may have written it.
func (c *catalog) shownTrace(name, trace string, connector topics.Connector) string {
	if trace == "" {
		return ""
	}
	const room = 100 // for the connector's own trace, and for its events
	return c.factsOf(name, connector.Config).hide(trace, 2*len(connector.Tasks)+room)
}

// limitedCaller returns the session of the user who has made a call, or nil if the caller may do everything.
func (c *catalog) limitedCaller(ctx context.Context) *access.Session {
	caller := access.FromContext(ctx)
	if caller == nil || caller.IsSuper() || c.secrets.Access.IsOpen() {
		return nil
	}
	return caller
}

// configsExcept returns the configurations of all connectors but one that the caller may see, by name.
func (c *catalog) configsExcept(ctx context.Context, name string) map[string]map[string]string {
	caller := c.limitedCaller(ctx)
	configs := map[string]map[string]string{}
	for _, other := range c.configs.Names() {
		isVisible := caller == nil || caller.IsAllowed(access.Describe, access.Connector, other)
		if connector, exists := c.configs.Get(other); exists && other != name && isVisible {
			configs[other] = connector.Config
		}
	}
	return configs
}

// currentConnector returns a connector, even if another worker has only just created or changed it.
func (c *catalog) currentConnector(ctx context.Context, name string) (topics.Connector, error) {
	if err := c.CatchUp(ctx); err != nil {
		return topics.Connector{}, err
	}
	connector, exists := c.configs.Get(name)
	if !exists {
		return connector, notFoundError(name)
	}
	return connector, nil
}

func (c *catalog) findReload(sink string) (_ reload, exists bool) {
	loader, exists := c.configs.Get(loaderOf(sink))
	return reload{sink, loader.Config}, exists && loader.Config[connectapi.RebuildOfKey] == sink
}

// isSourceOfReload reports whether a reload from a snapshot of a connector is under way.
func (c *catalog) isSourceOfReload(source string) bool {
	return slices.ContainsFunc(c.configs.Names(), func(name string) bool {
		sink, mayBeLoader := strings.CutSuffix(name, loaderOf(""))
		if !mayBeLoader {
			return false
		}
		r, exists := c.findReload(sink)
		return exists && r.source() == source
	})
}

// tablesOfTopics returns regular expressions for the tables that a source writes to some topics. If the topics are not
// simply named after them, it returns one for all tables.
func (c *catalog) tablesOfTopics(source map[string]string, topics []string) (tables []string, areNamed bool) {
	allTables := []string{".*"}
	if findTransform(source, "Router") != "" {
		return allTables, false
	}

	prefix := c.Capabilities(source).TopicPrefix(source) + "."
	for _, topic := range topics {
		table, hasPrefix := strings.CutPrefix(topic, prefix)
		if !hasPrefix {
			return allTables, false
		}
		tables = append(tables, regexp.QuoteMeta(table))
	}
	return tables, true
}

// adviceConfig returns a configuration for the placeholders of a plugin's advice, which must show no secret.
func (c *catalog) adviceConfig(name string, config map[string]string) map[string]string {
	shown := providers.Mask(config, c.runtime.KeysOf(config))
	shown["name"] = name
	return shown
}

// isChangeSource reports whether a connector writes the changes of a database.
func (c *catalog) isChangeSource(config map[string]string) bool {
	return c.Capabilities(config).TopicPrefix(config) != ""
}

// changeSourceOf returns a connector that writes the changes of a database to one of the topics, or "" if the caller
// can see none.
func (c *catalog) changeSourceOf(ctx context.Context, topics []string) string {
	return cmp.Or(c.changeSourcesOf(ctx, topics)...)
}

// changeSourcesOf is like changeSourceOf, but returns all such connectors.
func (c *catalog) changeSourcesOf(ctx context.Context, topics []string) (sources []string) {
	caller := c.limitedCaller(ctx)
	topics = slices.Sorted(slices.Values(topics))
	isAsked := func(topic string) bool {
		_, isFound := slices.BinarySearch(topics, topic)
		return isFound
	}

	for _, name := range c.configs.Names() {
		connector, _ := c.configs.Get(name)
		isVisible := caller == nil || caller.IsAllowed(access.Describe, access.Connector, name)
		if isVisible && slices.ContainsFunc(c.ActiveTopics(name), isAsked) && c.isChangeSource(connector.Config) {
			sources = append(sources, name)
		}
	}
	return sources
}

// CatchUp waits until this worker's view of the config topic has everything that was written before the call.
func (c *catalog) CatchUp(ctx context.Context) error { return c.configs.ReadToEnd(ctx) }

// Connectors returns the names of all connectors, sorted.
func (c *catalog) Connectors() []string { return c.configs.Names() }

// ActiveWorkOf names the connectors of an owner that are not stopped. For those of a pipeline it names the pipeline, unless
// that is paused.
func (c *catalog) ActiveWorkOf(owner string) (work []string) {
	for _, name := range c.configs.Names() {
		connector, _ := c.configs.Get(name)
		if runtime.OwnerOf(connector.Config).User != owner || connector.Target == runtime.TargetStopped {
			continue
		}

		pipeline := c.configs.PipelineOf(name)
		if pipeline == "" {
			work = append(work, "connector "+name)
		} else if p, _ := c.configs.Pipeline(pipeline); !p.IsPaused {
			work = append(work, "pipeline "+pipeline)
		}
	}
	slices.Sort(work)
	return slices.Compact(work)
}

// HasConfig reports whether a connector exists with exactly this configuration, whose secrets are not masked.
func (c *catalog) HasConfig(name string, config api.Config) bool {
	connector, exists := c.configs.Get(name)
	return exists && maps.Equal(c.plainConfig(name, connector.Config), config)
}

// Info returns the configuration of a connector and the ids of its tasks.
func (c *catalog) Info(name string) (api.ConnectorInfo, error) {
	connector, exists := c.configs.Get(name)
	if !exists {
		return api.ConnectorInfo{}, notFoundError(name)
	}

	info := api.ConnectorInfo{
		Name:   name,
		Config: c.shownConfig(name, connector.Config),
		Tasks:  []api.TaskID{},
		Type:   c.typeOf(connector.Config),
	}
	for task := range connector.Tasks {
		info.Tasks = append(info.Tasks, api.TaskID{Connector: name, Task: task})
	}
	return info, nil
}

// typeOf returns "source" or "sink", or "unknown" if no plugin has the connector's class. It never starts a plugin.
func (c *catalog) typeOf(config map[string]string) string {
	if class := c.runtime.Plugins().Lookup(config["connector.class"]); class != nil {
		return class.Type()
	}
	return "unknown"
}

// Capabilities returns what the connector of a configuration can do. It never starts a plugin. The caller must not
// change the result.
func (c *catalog) Capabilities(config map[string]string) *connectapi.Capabilities {
	return c.runtime.Plugins().Capabilities(config)
}

// Tasks returns the configurations of a connector's tasks.
func (c *catalog) Tasks(name string) ([]api.TaskInfo, error) {
	connector, exists := c.configs.Get(name)
	if !exists {
		return nil, notFoundError(name)
	}

	tasks := []api.TaskInfo{}
	for id, config := range connector.Tasks {
		config = c.shownTaskConfig(name, config, connector.AppliedConfig)
		tasks = append(tasks, api.TaskInfo{ID: api.TaskID{Connector: name, Task: id}, Config: config})
	}
	return tasks, nil
}
