package herder

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/worker/errs"
)

// sealEarlierSecrets seals the secrets that were stored in clear, each time that this worker begins to lead a group which must
// seal them. It returns when ctx ends.
//
// It waits until all workers have the key, since their running connectors would fail otherwise. It leaves a group without users
// alone: a server that starts before its other workers can't know that they lack its key.
func (h *Herder) sealEarlierSecrets(ctx context.Context) {
	const interval = 500 * time.Millisecond

	c, isDone := &h.configurator, false
	retry := wait.Backoff{First: time.Second, Max: time.Minute}
	for wait.Sleep(ctx, interval) {
		isDue := h.membership.leads() && h.membership.allHaveKey(c.secrets.Keyring) && c.mustSeal()
		if !isDue || isDone {
			isDone = isDone && isDue
			continue
		}

		err := errors.Join(c.sealConnectors(ctx), h.SealPipelines(ctx))
		if h.cfg.Buses != nil {
			err = errors.Join(err, h.cfg.Buses.SealSecrets(ctx))
		}
		if isDone = err == nil; !isDone && ctx.Err() == nil {
			h.log.Warn("secrets that were stored in clear could not be sealed yet; this is retried", "error", err)
			wait.Sleep(ctx, retry.Next())
		}
	}
}

// sealed returns a stored configuration with its literal secrets sealed.
func (c *configurator) sealed(ctx context.Context, name string, config map[string]string) map[string]string {
	_, _ = c.runtime.ClassOf(ctx, config) // it waits until the plugins are known; without one, only names and values decide
	return c.secrets.Keyring.Seal(name, config, c.runtime.KeysOf(config))
}

// sealConnectors seals the secrets of the connectors that belong to no pipeline. Those that change are restarted.
func (c *configurator) sealConnectors(ctx context.Context) error {
	var problems []error
	for _, name := range c.configs.Names() {
		stored, exists := c.configs.Get(name)
		if !exists || c.configs.PipelineOf(name) != "" || maps.Equal(stored.Config, c.sealed(ctx, name, stored.Config)) {
			continue
		}

		_, err := c.replaceConfig(ctx, name, func(stored map[string]string) (map[string]string, error) {
			if stored == nil {
				return nil, notFoundError(name)
			}
			return c.sealed(ctx, name, stored), nil
		})
		if err != nil && errs.KindOf(err) != errs.NotFound {
			problems = append(problems, fmt.Errorf("connector %s: %w", name, err))
		}
	}
	return errors.Join(problems...)
}
