package herder

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"sync"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control/service"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/worker/topics"
)

// configurator validates and stores the configurations that users send.
type configurator struct {
	alwaysSeals bool

	refusesClearSecrets bool // the config topic is in an object store
	configs             *topics.Config
	runtime             *runtime.Runtime
	secrets             providers.Resolver
	userLimits          UserLimits
	workerID            string

	log          *slog.Logger
	membership   *membership
	statusWriter *statusWriter
	writeGate    *writeGate
	catalog      *catalog

	unsealedWarning sync.Once
}

// Create creates a connector.
func (c *configurator) Create(ctx context.Context, request api.CreateRequest) (api.ConnectorInfo, error) {
	name, config := request.Stored()
	if given, ok := request.Config["name"]; ok && given != name {
		return api.ConnectorInfo{}, errs.Errorf(errs.Invalid,
			"Connector name configuration (%s) doesn't match connector name in the request (%s)", given, name)
	}

	target, err := parseInitialState(request.InitialState)
	if err != nil {
		return api.ConnectorInfo{}, err
	}
	config, validation, err := c.accept(ctx, config, nil)
	if err != nil {
		return api.ConnectorInfo{}, err
	}

	err = c.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
		if _, exists := c.configs.Get(name); exists {
			return errs.Errorf(errs.AlreadyExists, "Connector %s already exists", name)
		}
		if err := service.RefuseIfPipeline(c.configs, name); err != nil {
			return err
		}
		return w.PutConnector(ctx, name, config, target)
	})
	if err != nil {
		return api.ConnectorInfo{}, err
	}
	c.log.Info("connector created", "connector", name, "class", config["connector.class"])
	return c.reportConfigured(name, validation)
}

// reportConfigured returns the answer to a call that has stored a configuration. Warnings that last also go into the
// connector's status, since tools do not show the answer.
func (c *configurator) reportConfigured(name string, validation *runtime.Validation) (api.ConnectorInfo, error) {
	for _, condition := range validation.Conditions {
		c.statusWriter.putCondition(name, runtime.ConnectorUnit, condition)
	}

	info, err := c.catalog.Info(name)
	info.Warnings = validation.Warnings()
	return info, err
}

// parseInitialState returns the target state that a new connector shall have, or nil if none was given.
func parseInitialState(state *string) (*runtime.TargetState, error) {
	if state == nil {
		return nil, nil
	}

	var target runtime.TargetState
	switch strings.ToUpper(*state) {
	case "RUNNING":
		target = runtime.TargetStarted
	case "PAUSED":
		target = runtime.TargetPaused
	case "STOPPED":
		target = runtime.TargetStopped
	default:
		return nil, errs.Errorf(errs.Invalid, "initial_state %q must be RUNNING, PAUSED or STOPPED", *state)
	}
	return &target, nil
}

// PutConfig replaces the configuration of a connector, or creates the connector.
func (c *configurator) PutConfig(
	ctx context.Context, name string, config api.Config,
) (info api.ConnectorInfo, created bool, err error) {
	full := map[string]string(maps.Clone(config))
	if given, ok := full["name"]; ok && given != name {
		return api.ConnectorInfo{}, false, errs.Errorf(errs.Invalid,
			"Connector name configuration (%s) doesn't match connector name in the URL (%s)", given, name)
	}
	full["name"] = name

	var validation *runtime.Validation
	created, err = c.replaceConfig(ctx, name, func(stored map[string]string) (config map[string]string, err error) {
		if caller := c.catalog.limitedCaller(ctx); caller != nil && stored != nil { // it may have been created during the call
			if err := caller.Require(access.AlterConfigs, access.Connector, name); err != nil {
				return nil, err
			}
		}
		config, validation, err = c.accept(ctx, full, stored)
		return config, err
	})
	if err != nil {
		return api.ConnectorInfo{}, false, err
	}

	info, err = c.reportConfigured(name, validation)
	return info, created, err
}

// PatchConfig changes some keys of a connector's configuration.
func (c *configurator) PatchConfig(ctx context.Context, name string, patch api.Patch) (api.ConnectorInfo, error) {
	var validation *runtime.Validation
	_, err := c.replaceConfig(ctx, name, func(stored map[string]string) (config map[string]string, err error) {
		if stored == nil {
			return nil, notFoundError(name)
		}

		config = c.catalog.shownConfig(name, stored)
		for key, value := range patch {
			if value == nil {
				delete(config, key)
			} else {
				config[key] = *value
			}
		}
		config["name"] = name
		config, validation, err = c.accept(ctx, config, stored)
		return config, err
	})
	if err != nil {
		return api.ConnectorInfo{}, err
	}
	return c.reportConfigured(name, validation)
}

// accept returns the form in which a configuration that a user has sent is stored, if it is allowed and valid.
func (c *configurator) accept(ctx context.Context, given, stored map[string]string) (map[string]string, *runtime.Validation, error) {
	config, err := c.configToStore(ctx, given, stored)
	if err != nil {
		return nil, nil, err
	}

	validation, err := c.examine(ctx, config, stored)
	if err != nil {
		return nil, nil, err
	}
	if err := c.requireValid(config["name"], validation); err != nil {
		return nil, nil, err
	}
	return config, validation, c.checkSealed(config)
}

// updateConfig lets edit change a copy of a connector's stored configuration, and writes the result; see replaceConfig.
func (c *configurator) updateConfig(ctx context.Context, name string, edit func(config map[string]string) error) error {
	_, err := c.replaceConfig(ctx, name, func(stored map[string]string) (map[string]string, error) {
		if stored == nil {
			return nil, notFoundError(name)
		}
		config := maps.Clone(stored)
		return config, edit(config)
	})
	return err
}

// replaceConfig writes the configuration that replace makes from a connector's stored one, which is nil if there is no such
// connector.
//
// replace runs outside the write gate, since it may wait for a plugin. If another call changes, creates or deletes the connector
// meanwhile, nothing is written and replaceConfig starts over.
//
// A record that changes nothing is not written, since it would do harm. It would come after the commit record of the connector's
// tasks, which are not committed again then. Compaction would remove the earlier record of the connector, and a worker that starts
// later would ignore the tasks, because they were committed for a connector that it does not know yet.
func (c *configurator) replaceConfig(
	ctx context.Context, name string, replace func(stored map[string]string) (map[string]string, error),
) (created bool, err error) {
	if err := service.RefuseIfInPipeline(ctx, c.configs, name); err != nil {
		return false, err
	}

	for {
		before, existed := c.configs.Get(name)
		config, err := replace(before.Config)
		if err != nil {
			return false, err
		}

		isStale := false
		err = c.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
			now, exists := c.configs.Get(name)
			isStale = exists != existed || !maps.Equal(now.Config, before.Config)
			if isStale || exists && maps.Equal(config, before.Config) {
				return nil
			}
			if err := service.RefuseIfPipeline(c.configs, name); err != nil {
				return err
			}
			if err := w.PutConnector(ctx, name, config, nil); err != nil {
				return err
			}

			if exists {
				c.log.Info("connector configuration changed", "connector", name)
			} else {
				c.log.Info("connector created", "connector", name, "class", config["connector.class"])
			}
			return nil
		})
		if err != nil || !isStale {
			return err == nil && !existed, err
		}
	}
}

func notFoundError(name string) error {
	return errs.Errorf(errs.NotFound, "Connector %s not found", name)
}

// validate returns an error that lists all that is wrong with the configuration of a new connector.
func (c *configurator) validate(ctx context.Context, config map[string]string) error {
	validation, err := c.examine(ctx, config, nil)
	if err != nil {
		return err
	}
	return c.requireValid(config["name"], validation)
}

// examine validates a configuration by itself, beside the other connectors, and as a change of the stored one, which may be
// nil.
func (c *configurator) examine(ctx context.Context, config, stored map[string]string) (*runtime.Validation, error) {
	validation, err := c.runtime.Validate(ctx, config)
	if err != nil {
		return nil, validationError(err)
	}

	name := config["name"]
	others := c.catalog.configsExcept(ctx, name)
	validation.AddConflicts(config, others)

	// The other warnings would tell anybody whether they have guessed a stored value, or an earlier name.
	if caller := c.catalog.limitedCaller(ctx); caller != nil && !caller.IsAllowed(access.AlterConfigs, access.Connector, name) {
		return validation, nil
	}

	switch {
	case stored != nil:
		c.runtime.AddChange(validation, runtime.Change{
			Before: c.catalog.plainConfig(name, stored),
			After:  c.catalog.plainConfig(name, config),
			Owner:  runtime.OwnerOf(config).User,
			Topics: c.catalog.ActiveTopics(name),
			Others: others,
		})
	case len(validation.Errors()) == 0:
		c.runtime.AddStoredOffsets(ctx, validation, config)
	}
	return validation, nil
}

// requireValid returns an error that lists all that a validation has found wrong. If there is nothing, it logs the warnings.
func (c *configurator) requireValid(name string, validation *runtime.Validation) error {
	problems := validation.Errors()
	if len(problems) == 0 {
		for _, warning := range validation.Warnings() {
			c.log.Warn("about a connector's configuration", "connector", name, "warning", warning)
		}
		return nil
	}
	return errs.Errorf(errs.Invalid, "Connector configuration is invalid and contains the following %d error(s):\n%s\n"+
		"You can also find the above list of errors at the endpoint `/connector-plugins/{connectorType}/config/validate`",
		len(problems), strings.Join(problems, "\n"))
}

// validationError returns the error for a configuration that could not be validated.
func validationError(err error) error {
	var unknownClass *plugins.UnknownClassError
	if errors.Is(err, runtime.ErrNoClass) || errors.Is(err, runtime.ErrTooLarge) || errors.As(err, &unknownClass) {
		return errs.Errorf(errs.Invalid, "%v", err)
	}
	return err
}

// Validate checks the configuration of a connector of some class. What is wrong with it is part of the
// result, not an error.
func (c *configurator) Validate(ctx context.Context, class string, config api.Config) (api.ConfigInfos, error) {
	given := config["connector.class"]
	if given == "" {
		return api.ConfigInfos{}, errs.Errorf(errs.Invalid, "%v", runtime.ErrNoClass)
	}
	if !c.runtime.SameClass(class, given) {
		return api.ConfigInfos{}, errs.Errorf(errs.Invalid,
			"Included connector type %s does not match request type %s", given, class)
	}

	stored, _ := c.configs.Get(config["name"])
	config, err := c.configToStore(ctx, config, stored.Config)
	if err != nil {
		return api.ConfigInfos{}, err
	}

	validation, err := c.examine(ctx, config, stored.Config)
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
