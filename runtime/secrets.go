package runtime

import (
	"context"
	"log/slog"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/providers"
)

const reloadActionKey = "config.action.reload"

// KeysOf returns the keys of a connector's plugin, or nil if that is missing. It never starts a plugin.
func (e *environment) KeysOf(cfg map[string]string) *connectapi.ConfigDef {
	if class := e.plugins.Select(plugins.SelectorOf(cfg)); class != nil {
		return class.Config
	}
	if class := e.plugins.Select(plugins.SelectorOf(cfg).AnyVersion()); class != nil {
		return class.Config
	}
	return nil
}

// secretsOf returns the resolver for a connector with this configuration, and for its tasks.
func (e *environment) secretsOf(connector string, cfg map[string]string) providers.Resolver {
	if cfg[OwnerKey] == "" {
		return e.cfg.Secrets
	}
	return e.cfg.Secrets.OwnedBy(e.rightsOf(connector, cfg).session)
}

// pluginLog returns the logger for a plugin process that is started for one call.
func (e *environment) pluginLog(connector string, class *plugins.ConnectorClass, config *providers.Resolved) *slog.Logger {
	var filter providers.LogFilter
	filter.Add(config, class.Config)
	return filter.Logger(e.connectorLog(connector)).With("plugin", class.Name)
}

// restartOnNewSecret reads the values of a configuration's references now and then, until ctx ends. If one has changed, it
// has the loop call restart. While they can't be read, the connector goes on with those that it has.
func (r *Runner) restartOnNewSecret(ctx context.Context, config *providers.Resolved, restart func()) {
	interval := r.rt.cfg.SecretRefreshInterval
	if interval == 0 || !config.HasReferences() || policy.Is(config.Values[reloadActionKey], "none") {
		return
	}

	isFailing := false
	for wait.Sleep(ctx, interval) {
		hasChanged, err := r.rt.secretsOf(r.name, config.Values).HasChanged(r.name, config)
		if err != nil && !isFailing {
			r.log.Warn("secrets can't be read again, so the connector goes on with those that it has", "error", err)
		}
		isFailing = err != nil

		if hasChanged {
			r.log.Info("the value of a reference has changed, restarting")
			r.schedule(func() {
				if ctx.Err() == nil {
					restart()
				}
			})
			return
		}
	}
}
