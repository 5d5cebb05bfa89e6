package herder

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/penstockio/penstock/access"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/worker/errs"
	"github.com/penstockio/penstock/worker/topics"
)

// Create creates a connector.
func (h *Herder) Create(ctx context.Context, request api.CreateRequest) (api.ConnectorInfo, error) {
	name, config := request.Stored()
	if given, ok := request.Config["name"]; ok && given != name {
		return api.ConnectorInfo{}, errs.Errorf(errs.Invalid,
			"Connector name configuration (%s) doesn't match connector name in the request (%s)", given, name)
	}

	target, err := parseInitialState(request.InitialState)
	if err != nil {
		return api.ConnectorInfo{}, err
	}
	config, validation, err := h.accept(ctx, config, nil)
	if err != nil {
		return api.ConnectorInfo{}, err
	}

	err = h.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
		if _, exists := h.cfg.Configs.Get(name); exists {
			return errs.Errorf(errs.AlreadyExists, "Connector %s already exists", name)
		}
		return w.PutConnector(ctx, name, config, target)
	})
	if err != nil {
		return api.ConnectorInfo{}, err
	}
	h.log.Info("connector created", "connector", name, "class", config["connector.class"])
	return h.reportConfigured(name, validation)
}

// reportConfigured returns the answer to a call that has stored a configuration. Warnings that last also go into the
// connector's status, since tools do not show the answer.
func (h *Herder) reportConfigured(name string, validation *runtime.Validation) (api.ConnectorInfo, error) {
	for _, condition := range validation.Conditions {
		h.statusWriter.putCondition(name, runtime.ConnectorUnit, condition)
	}

	info, err := h.Info(name)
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
func (h *Herder) PutConfig(
	ctx context.Context, name string, config api.Config,
) (info api.ConnectorInfo, created bool, err error) {
	full := map[string]string(maps.Clone(config))
	if given, ok := full["name"]; ok && given != name {
		return api.ConnectorInfo{}, false, errs.Errorf(errs.Invalid,
			"Connector name configuration (%s) doesn't match connector name in the URL (%s)", given, name)
	}
	full["name"] = name

	var validation *runtime.Validation
	created, err = h.replaceConfig(ctx, name, func(stored map[string]string) (config map[string]string, err error) {
		if caller := h.limitedCaller(ctx); caller != nil && stored != nil { // it may have been created during the call
			if err := caller.Require(access.AlterConfigs, access.Connector, name); err != nil {
				return nil, err
			}
		}
		config, validation, err = h.accept(ctx, full, stored)
		return config, err
	})
	if err != nil {
		return api.ConnectorInfo{}, false, err
	}

	info, err = h.reportConfigured(name, validation)
	return info, created, err
}

// PatchConfig changes some keys of a connector's configuration.
func (h *Herder) PatchConfig(ctx context.Context, name string, patch api.Patch) (api.ConnectorInfo, error) {
	var validation *runtime.Validation
	_, err := h.replaceConfig(ctx, name, func(stored map[string]string) (config map[string]string, err error) {
		if stored == nil {
			return nil, notFoundError(name)
		}

		config = h.shownConfig(name, stored)
		for key, value := range patch {
			if value == nil {
				delete(config, key)
			} else {
				config[key] = *value
			}
		}
		config["name"] = name
		config, validation, err = h.accept(ctx, config, stored)
		return config, err
	})
	if err != nil {
		return api.ConnectorInfo{}, err
	}
	return h.reportConfigured(name, validation)
}

// accept returns the form in which a configuration that a user has sent is stored, if it is allowed and valid.
func (h *Herder) accept(ctx context.Context, given, stored map[string]string) (map[string]string, *runtime.Validation, error) {
	config, err := h.configToStore(ctx, given, stored)
	if err != nil {
		return nil, nil, err
	}

	validation, err := h.examine(ctx, config, stored)
	if err != nil {
		return nil, nil, err
	}
	if err := h.requireValid(config["name"], validation); err != nil {
		return nil, nil, err
	}
	return config, validation, h.checkSealed(config)
}

// updateConfig lets edit change a copy of a connector's stored configuration, and writes the result; see replaceConfig.
func (h *Herder) updateConfig(ctx context.Context, name string, edit func(config map[string]string) error) error {
	_, err := h.replaceConfig(ctx, name, func(stored map[string]string) (map[string]string, error) {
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
func (h *Herder) replaceConfig(
	ctx context.Context, name string, replace func(stored map[string]string) (map[string]string, error),
) (created bool, err error) {
	for {
		before, existed := h.cfg.Configs.Get(name)
		config, err := replace(before.Config)
		if err != nil {
			return false, err
		}

		isStale := false
		err = h.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
			now, exists := h.cfg.Configs.Get(name)
			isStale = exists != existed || !maps.Equal(now.Config, before.Config)
			if isStale || exists && maps.Equal(config, before.Config) {
				return nil
			}
			if err := w.PutConnector(ctx, name, config, nil); err != nil {
				return err
			}

			if exists {
				h.log.Info("connector configuration changed", "connector", name)
			} else {
				h.log.Info("connector created", "connector", name, "class", config["connector.class"])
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
func (h *Herder) validate(ctx context.Context, config map[string]string) error {
	validation, err := h.examine(ctx, config, nil)
	if err != nil {
		return err
	}
	return h.requireValid(config["name"], validation)
}

// examine validates a configuration by itself, beside the other connectors, and as a change of the stored one, which may be
// nil.
func (h *Herder) examine(ctx context.Context, config, stored map[string]string) (*runtime.Validation, error) {
	validation, err := h.cfg.Runtime.Validate(ctx, config)
	if err != nil {
		return nil, validationError(err)
	}

	name := config["name"]
	others := h.configsExcept(ctx, name)
	validation.AddConflicts(config, others)

	// The other warnings would tell anybody whether they have guessed a stored value, or an earlier name.
	if caller := h.limitedCaller(ctx); caller != nil && !caller.IsAllowed(access.AlterConfigs, access.Connector, name) {
		return validation, nil
	}

	switch {
	case stored != nil:
		h.cfg.Runtime.AddChange(validation, runtime.Change{
			Before: h.plainConfig(name, stored),
			After:  h.plainConfig(name, config),
			Owner:  runtime.OwnerOf(config).User,
			Topics: h.ActiveTopics(name),
			Others: others,
		})
	case len(validation.Errors()) == 0:
		h.cfg.Runtime.AddStoredOffsets(ctx, validation, config)
	}
	return validation, nil
}

// requireValid returns an error that lists all that a validation has found wrong. If there is nothing, it logs the warnings.
func (h *Herder) requireValid(name string, validation *runtime.Validation) error {
	problems := validation.Errors()
	if len(problems) == 0 {
		for _, warning := range validation.Warnings() {
			h.log.Warn("about a connector's configuration", "connector", name, "warning", warning)
		}
		return nil
	}
	return errs.Errorf(errs.Invalid, "Connector configuration is invalid and contains the following %d error(s):\n%s\n"+
		"You can also find the above list of errors at the endpoint `/connector-plugins/{connectorType}/config/validate`",
		len(problems), strings.Join(problems, "\n"))
}

// configsExcept returns the configurations of all connectors but one that the caller may see, by name.
func (h *Herder) configsExcept(ctx context.Context, name string) map[string]map[string]string {
	caller := h.limitedCaller(ctx)
	configs := map[string]map[string]string{}
	for _, other := range h.cfg.Configs.Names() {
		isVisible := caller == nil || caller.IsAllowed(access.Describe, access.Connector, other)
		if connector, exists := h.cfg.Configs.Get(other); exists && other != name && isVisible {
			configs[other] = connector.Config
		}
	}
	return configs
}

// validationError returns the error for a configuration that could not be validated.
func validationError(err error) error {
	var unknownClass *plugins.UnknownClassError
	if errors.Is(err, runtime.ErrNoClass) || errors.Is(err, runtime.ErrTooLarge) || errors.As(err, &unknownClass) {
		return errs.Errorf(errs.Invalid, "%v", err)
	}
	return err
}

// Pause pauses the tasks of a connector. They stay on their workers.
func (h *Herder) Pause(ctx context.Context, name string) error {
	return h.writeGate.write(ctx, func(ctx context.Context) error {
		return h.putTargetState(ctx, name, runtime.TargetPaused, "connector paused")
	})
}

// Resume lets a paused or stopped connector go on.
func (h *Herder) Resume(ctx context.Context, name string) error {
	return h.writeGate.write(ctx, func(ctx context.Context) error {
		return h.putTargetState(ctx, name, runtime.TargetStarted, "connector resumed")
	})
}

// Stop stops a connector and commits that it has no tasks.
func (h *Herder) Stop(ctx context.Context, name string) error {
	return h.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
		if err := h.putTargetState(ctx, name, runtime.TargetStopped, "connector stopped"); err != nil {
			return err
		}
		if err := w.PutTasks(ctx, name, nil); err != nil {
			return fmt.Errorf("connector %s is stopped, but removing its tasks' configurations failed; stop it again: %w",
				name, err)
		}
		return nil
	})
}

// putTargetState writes the target state of a connector and logs message.
func (h *Herder) putTargetState(ctx context.Context, name string, target runtime.TargetState, message string) error {
	if _, exists := h.cfg.Configs.Get(name); !exists {
		return errs.Errorf(errs.NotFound, "Unknown connector %s", name)
	}
	if err := h.cfg.Configs.PutTargetState(ctx, name, target); err != nil {
		return err
	}
	h.log.Info(message, "connector", name)
	return nil
}

// RequestLogLevel asks every worker of the group, this one included, to change the level of a logger. It does
// not wait until they have done so.
func (h *Herder) RequestLogLevel(ctx context.Context, logger, level string) error {
	return h.writeGate.write(ctx, func(ctx context.Context) error {
		return h.cfg.Configs.PutLogLevel(ctx, logger, level)
	})
}
