package herder

import (
	"cmp"
	"context"
	"path/filepath"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/plugins"
)

// pluginLister describes the installed plugins.
type pluginLister struct {
	info    api.ServerInfo
	runtime *runtime.Runtime
}

// Plugins returns the classes of connectors, and with connectorsOnly=false also those of transforms,
// converters and the like. Files that are no usable plugins come last.
func (l *pluginLister) Plugins(ctx context.Context, connectorsOnly bool) []api.PluginInfo {
	// Right after the start, the plugins are still being asked for their classes. One that hangs must not hold up the list.
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	l.runtime.Plugins().Scan(ctx)

	infos := []api.PluginInfo{}
	for _, class := range l.runtime.Classes(connectorsOnly) {
		version := cmp.Or(class.Version, l.info.Version) // built-in classes have none of their own
		infos = append(infos, api.PluginInfo{Class: class.Class, Type: class.Type, Version: version})
	}
	for _, problem := range l.runtime.Plugins().Problems() {
		infos = append(infos, api.PluginInfo{Class: filepath.Base(problem.Path), Type: "unknown", Error: problem.Err.Error()})
	}
	return infos
}

// PluginConfig returns the configuration keys of a class.
func (l *pluginLister) PluginConfig(ctx context.Context, class, versions string) ([]api.ConfigKey, error) {
	keys, err := l.runtime.Definitions(ctx, plugins.Selector{Class: class, Versions: versions})
	if err != nil {
		return nil, errs.Errorf(errs.NotFound, "%v", err)
	}

	infos := []api.ConfigKey{}
	for i := range keys {
		infos = append(infos, *describeKey(&keys[i]))
	}
	return infos, nil
}

func describeKey(key *connectapi.ConfigKey) *api.ConfigKey {
	info := &api.ConfigKey{
		Name:          key.Name,
		Type:          key.Type.String(),
		Required:      key.Required,
		Importance:    key.Importance.String(),
		Documentation: key.Doc,
		Width:         key.Width.String(),
		DisplayName:   key.Display,
		Dependents:    emptyIfNil(key.Dependents),
		Order:         -1,
	}

	if key.Default != nil {
		value := *key.Default
		if key.Type == connectapi.PasswordConfig {
			value = connectapi.Hidden
		}
		info.DefaultValue = &value
	}
	if key.Group != "" {
		group := key.Group
		info.Group, info.Order = &group, key.Order
	}
	info.OrderInGroup = info.Order
	info.DisplayName = cmp.Or(info.DisplayName, key.Name)

	return info
}

// emptyIfNil makes the JSON of a list without elements [], not null.
func emptyIfNil(s []string) []string {
	if s == nil {
		return []string{}
	}
	return s
}

// PluginDetails returns the classes of connectors, each once with all its names.
func (l *pluginLister) PluginDetails(ctx context.Context) api.Page[api.PluginDetails] {
	page := api.Page[api.PluginDetails]{Items: []api.PluginDetails{}}
	for _, info := range l.Plugins(ctx, true) {
		if info.Error != "" {
			page.Warnings = append(page.Warnings, info.Class+": "+info.Error)
		}
	}

	for _, class := range l.runtime.Plugins().All() {
		names, can := class.Names(), plugins.CapabilitiesOf(class)
		var examples []string
		for _, endpoint := range can.Endpoints {
			examples = append(examples, cmp.Or(endpoint.Example, endpoint.Schemes[0]+"://"))
		}

		page.Items = append(page.Items, api.PluginDetails{
			Name:    class.Name,
			Aliases: names[:len(names)-1],
			Type:    class.Type(),
			Version: class.Version,
			Doc:     class.Doc,
			IsJava:  class.IsJava,
			Path:    class.Path,

			URLSchemes:    can.URLSchemes,
			PipelineURLs:  examples,
			PipelineKinds: pipelineKindsOf(class),
			CopySettings:  can.CopySettings,
			CopyNeedsRows: can.CopyNeedsRows,
		})
	}
	page.Total = len(page.Items)
	return page
}
