package herder

import (
	"cmp"
	"context"
	"path/filepath"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/worker/errs"
)

// Plugins returns the classes of connectors, and with connectorsOnly=false also those of transforms,
// converters and the like. Files that are no usable plugins come last.
func (h *Herder) Plugins(ctx context.Context, connectorsOnly bool) []api.PluginInfo {
	// Right after the start, the plugins are still being asked for their classes. One that hangs must not hold up the list.
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	h.cfg.Runtime.Plugins().Scan(ctx)

	infos := []api.PluginInfo{}
	for _, class := range h.cfg.Runtime.Classes(connectorsOnly) {
		version := cmp.Or(class.Version, h.cfg.Info.Version) // built-in classes have none of their own
		infos = append(infos, api.PluginInfo{Class: class.Class, Type: class.Type, Version: version})
	}
	for _, problem := range h.cfg.Runtime.Plugins().Problems() {
		infos = append(infos, api.PluginInfo{Class: filepath.Base(problem.Path), Type: "unknown", Error: problem.Err.Error()})
	}
	return infos
}

// PluginConfig returns the configuration keys of a class.
func (h *Herder) PluginConfig(ctx context.Context, class, versions string) ([]api.ConfigKey, error) {
	keys, err := h.cfg.Runtime.Definitions(ctx, plugins.Selector{Class: class, Versions: versions})
	if err != nil {
		return nil, errs.Errorf(errs.NotFound, "%v", err)
	}

	infos := []api.ConfigKey{}
	for i := range keys {
		infos = append(infos, *describeKey(&keys[i]))
	}
	return infos, nil
}

// Validate checks the configuration of a connector of some class. What is wrong with it is part of the
// result, not an error.
func (h *Herder) Validate(ctx context.Context, class string, config api.Config) (api.ConfigInfos, error) {
	given := config["connector.class"]
	if given == "" {
		return api.ConfigInfos{}, errs.Errorf(errs.Invalid, "%v", runtime.ErrNoClass)
	}
	if !h.cfg.Runtime.SameClass(class, given) {
		return api.ConfigInfos{}, errs.Errorf(errs.Invalid,
			"Included connector type %s does not match request type %s", given, class)
	}

	stored, _ := h.cfg.Configs.Get(config["name"])
	config, err := h.configToStore(ctx, config, stored.Config)
	if err != nil {
		return api.ConfigInfos{}, err
	}

	validation, err := h.examine(ctx, config, stored.Config)
	if err != nil {
		return api.ConfigInfos{}, err
	}

	infos := api.ConfigInfos{
		Name:       given,
		ErrorCount: len(validation.Errors()),
		Groups:     emptyIfNil(validation.Groups),
		Configs:    []api.ConfigInfo{},
	}
	for _, item := range validation.Items {
		info := api.ConfigInfo{Value: &api.ConfigValue{
			Name:              item.Value.Name,
			Value:             item.Text,
			RecommendedValues: emptyIfNil(item.Value.Recommended),
			Errors:            emptyIfNil(item.Value.Errors),
			Visible:           item.Value.Visible,
			Warnings:          item.Value.Warnings,
			IsHarmless:        item.IsHarmless && len(item.Value.Warnings) == 1,
		}}
		if item.Key != nil {
			info.Definition = describeKey(item.Key)
		}
		infos.Configs = append(infos.Configs, info)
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
	if info.DisplayName == "" {
		info.DisplayName = key.Name
	}

	return info
}

// emptyIfNil makes the JSON of a list without elements [], not null.
func emptyIfNil(s []string) []string {
	if s == nil {
		return []string{}
	}
	return s
}
