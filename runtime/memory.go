package runtime

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/penstockio/penstock/internal/format/javaregexp"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/transform"
)

const (
	// taskSize is about how many bytes any task takes, with its Kafka clients, its goroutines and its small buffers.
	taskSize = 512 << 10

	// configFactor is how often a task holds its configuration: as it is stored, resolved, parsed, and in the filter of its log.
	configFactor = 4
)

// openAccount charges a task to the owner of its connector, before anything is made from its configuration. If the task
// takes too much later, its context ends.
func (s *supervisor) openAccount(t *task, connectorConfig, taskConfig map[string]string) (*budget.Account, error) {
	owner := OwnerOf(t.spec.Connector).User
	if owner == "" {
		return nil, nil
	}

	bytes := taskSize + transform.MemorySize(connectorConfig)
	bytes += javaregexp.BytesPerPatternByte * len(connectorConfig["topics.regex"])
	for _, cfg := range []map[string]string{connectorConfig, taskConfig} {
		for key, value := range cfg {
			bytes += configFactor * (len(key) + len(value))
		}
	}
	for key, value := range connectorConfig {
		if isTopicCreationPattern(key) {
			bytes += javaregexp.BytesPerPatternByte * len(value)
		}
	}
	return s.budgets.OpenTask(owner, bytes, t.cancel)
}

// checkTransformMemory returns an error if the transforms of one task would take more than a quarter of their owner's budget.
// Validation must not make those.
func (e *environment) checkTransformMemory(cfg map[string]string) error {
	bytes, limit := int64(transform.MemorySize(cfg)), e.cfg.UserMemory.Bytes/4
	if cfg[OwnerKey] == "" || limit == 0 || bytes <= limit {
		return nil
	}
	return fmt.Errorf("the transforms and predicates could take %d MiB of memory in each task, and the limit is %d MiB, "+
		"a quarter of %s: use fewer, or shorten their regular expressions", bytes>>20, limit>>20, budget.Key)
}

// startPlugin starts a process of a connector's plugin. It refuses a connector of a pipeline whose plugin speaks another pipeline
// protocol.
func (e *environment) startPlugin(
	ctx context.Context, class *plugins.ConnectorClass, cfg map[string]string, log *slog.Logger,
) (*host.Process, error) {
	if IsReplica(cfg) {
		if err := class.CheckPipelineProtocol(); err != nil {
			return nil, err
		}
	}
	return e.launchPlugin(ctx, class, cfg, log)
}

// launchPlugin starts a plugin process, which is restricted and charged as the owner of a connector is. The caller stops it.
func (e *environment) launchPlugin(
	ctx context.Context, class *plugins.ConnectorClass, cfg map[string]string, log *slog.Logger,
) (*host.Process, error) {
	owner := OwnerOf(cfg).User
	if owner == "" { // a warm process has none of the limits of a tenant
		if process := e.plugins.TakeWarm(class, log); process != nil {
			return process, nil
		}
	}

	process, err := e.plugins.StartRestricted(ctx, class, e.restrictionsOf(class, cfg), log)
	if err != nil {
		return nil, err
	}

	if account := e.budgets.OpenPlugin(owner, process.ResidentBytes, process.KillFor); account != nil {
		go func() {
			<-process.Done()
			account.Close()
		}()
	}
	return process, nil
}
