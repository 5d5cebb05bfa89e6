package herder

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control/service"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime"
)

// sealEarlierSecrets seals the secrets that were stored in clear, each time that this worker begins to lead a group which must
// seal them. It returns when ctx ends.
//
// It waits until all workers have the key, since their running connectors would fail otherwise. It leaves a group without users
// alone: a server that starts before its other workers can't know that they lack its key.
func (h *Herder) sealEarlierSecrets(ctx context.Context) {
	c := &h.configurator
	isDue := func() bool { return h.membership.allHaveKey(c.secrets.Keyring) && c.mustSeal() }
	seal := func(name string, config map[string]string) map[string]string { return c.sealed(ctx, name, config) }

	h.onceAsLeader(ctx, "secrets that were stored in clear could not be sealed yet; this is retried", isDue, func() error {
		err := errors.Join(c.rewriteConnectors(ctx, seal), h.RewritePipelines(ctx, seal))
		if h.cfg.Buses != nil {
			err = errors.Join(err, h.cfg.Buses.SealSecrets(ctx))
		}
		return err
	})
}

// markStoredOwners notes in connectors and pipelines that their owners are stored users, each time that this worker begins to
// lead a group with users. Earlier releases did not note that, and without it the deletion of an owner has no effect. It returns
// when ctx ends.
func (h *Herder) markStoredOwners(ctx context.Context) {
	c := &h.configurator
	users := c.secrets.Access
	hasUsers := func() bool { return users != nil && !users.IsOpen() }
	mark := func(_ string, config map[string]string) map[string]string {
		owner := runtime.OwnerOf(config)
		if _, isStored := users.User(owner.User); !isStored || owner.WasStored {
			return config
		}

		owner.WasStored = true
		config = maps.Clone(config)
		config[runtime.OwnerKey] = runtime.FormatOwner(owner)
		return config
	}

	h.onceAsLeader(ctx, "the owners of connectors could not be marked as stored users yet; this is retried", hasUsers, func() error {
		return errors.Join(c.rewriteConnectors(ctx, mark), h.RewritePipelines(ctx, mark))
	})
}

// onceAsLeader calls work each time that it becomes true that this worker leads and the work is due. It logs the warning and
// retries while the work fails. It returns when ctx ends.
func (h *Herder) onceAsLeader(ctx context.Context, warning string, isDue func() bool, work func() error) {
	const interval = 500 * time.Millisecond

	isDone := false
	retry := wait.Backoff{First: time.Second, Max: time.Minute}
	for wait.Sleep(ctx, interval) {
		if !h.membership.leads() || !isDue() {
			isDone = false
			continue
		}
		if isDone {
			continue
		}

		err := work()
		isDone = err == nil
		if !isDone && ctx.Err() == nil {
			h.log.Warn(warning, "error", err)
			wait.Sleep(ctx, retry.Next())
		}
	}
}

// sealed returns a stored configuration with its literal secrets sealed.
func (c *configurator) sealed(ctx context.Context, name string, config map[string]string) map[string]string {
	_, _ = c.runtime.ClassOf(ctx, config) // it waits until the plugins are known; without one, only names and values decide
	return c.secrets.Keyring.Seal(name, config, c.runtime.KeysOf(config))
}

// rewriteConnectors replaces the configurations of the connectors that belong to no pipeline. Those that change are restarted.
func (c *configurator) rewriteConnectors(ctx context.Context, rewrite service.Rewrite) error {
	var problems []error
	for _, name := range c.configs.Names() {
		stored, exists := c.configs.Get(name)
		if !exists || c.configs.PipelineOf(name) != "" || maps.Equal(stored.Config, rewrite(name, stored.Config)) {
			continue
		}

		_, err := c.replaceConfig(ctx, name, func(stored map[string]string) (map[string]string, error) {
			if stored == nil {
				return nil, notFoundError(name)
			}
			return rewrite(name, stored), nil
		})
		if err != nil && errs.KindOf(err) != errs.NotFound {
			problems = append(problems, fmt.Errorf("connector %s: %w", name, err))
		}
	}
	return errors.Join(problems...)
}
