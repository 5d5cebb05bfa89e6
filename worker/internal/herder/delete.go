package herder

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control/service"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/topics"
)

// These limits together are shorter than the minute for which a worker waits for the leader's answer.
const (
	tasksEndTimeout = 30 * time.Second
	cleanupTimeout  = 20 * time.Second
)

// deleter deletes connectors, and has sources remove what they keep in other systems.
type deleter struct {
	configs *topics.Config
	runtime *runtime.Runtime

	log        *slog.Logger
	writeGate  *writeGate
	catalog    *catalog
	controller *controller
}

// Delete deletes a connector for a user. Its source offsets and its consumer group stay, as in Kafka Connect. A sink for
// which a transit topic waits is not deleted, since that topic would keep all its records from then on.
//
// A source first removes what it keeps in the other system. If that fails, it is deleted all the same, since that system
// may be gone for good, and the result has a warning.
func (d *deleter) Delete(ctx context.Context, name string, options api.DeleteOptions) (api.DeleteResult, error) {
	// Only a leader that may write is sure to know the connector.
	var connector topics.Connector
	var exists bool
	err := d.writeGate.writeAsLeader(ctx, func(context.Context, *topics.ConfigWriter) error {
		connector, exists = d.configs.Get(name)
		return service.RefuseIfInPipeline(ctx, d.configs, name)
	})
	if err != nil {
		return api.DeleteResult{}, err
	}

	if !exists || options.KeepResources || !d.runtime.MayNeedCleanup(ctx, connector.Config) {
		return api.DeleteResult{}, d.deleteIf(ctx, name, d.requireNoTransit)
	}
	return d.cleanUpAndDelete(context.WithoutCancel(ctx), name) // it is not given up halfway if the user goes away
}

// cleanUpAndDelete stops a source, has it clean up, and deletes it. The configuration goes last: if this worker dies in
// between, the connector is still there and can be deleted again, so nothing is left behind unnoticed.
func (d *deleter) cleanUpAndDelete(ctx context.Context, name string) (result api.DeleteResult, err error) {
	stopped, err := d.stopForDeletion(ctx, name)
	if err != nil {
		return result, err
	}

	if err := d.cleanUp(ctx, name, stopped.Config); err != nil {
		d.log.Warn("a connector that is being deleted may leave something behind in its source",
			"connector", name, "error", err)
		result.Warnings = []string{fmt.Sprintf("connector %s is deleted, but what it has made in its source, such as "+
			"a replication slot, may be left there: %v", name, err)}
	}

	return result, d.deleteIf(ctx, name, func(context.Context, string) error {
		if now, _ := d.configs.Get(name); !isStopped(now) || now.TasksOffset != stopped.TasksOffset {
			return errs.Errorf(errs.Failed, "Connector %s is not deleted, because another request has changed it meanwhile. "+
				"What it had made in its source may be removed already: see its status, or delete it again", name)
		}
		return nil
	})
}

// stopForDeletion stops a connector, and returns it when its tasks have ended.
func (d *deleter) stopForDeletion(ctx context.Context, name string) (topics.Connector, error) {
	ctx, cancel := context.WithTimeout(ctx, tasksEndTimeout)
	defer cancel()

	if err := d.controller.Stop(ctx, name); err != nil {
		return topics.Connector{}, err
	}

	stopped, err := d.controller.awaitTasksEnded(ctx, name)
	if err != nil && errs.KindOf(err) != errs.NotFound {
		return stopped, errs.Errorf(errs.Failed, "Connector %s was stopped but is not deleted: not all workers have confirmed "+
			"in time that its tasks have ended, or it was resumed. Delete it again. With ?keep_resources=true "+
			"(--keep-resources) that does not wait, but what it has made in its source stays there", name)
	}
	return stopped, err
}

// cleanUp has a source remove what it keeps in the other system, unless another connector needs that.
func (d *deleter) cleanUp(ctx context.Context, name string, config map[string]string) error {
	for _, resource := range d.catalog.Capabilities(config).Resources {
		isUser := func(otherName string) bool {
			other, _ := d.configs.Get(otherName)
			return otherName != name && runtime.SharesResource(resource, config, d.catalog.Capabilities(other.Config), other.Config)
		}
		if resource.IsDeleted && slices.ContainsFunc(d.configs.Names(), isUser) {
			return errors.New("nothing was removed, because another connector has the same " + resource.Kind)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()
	defer context.AfterFunc(d.writeGate.workerCtx, cancel)()
	return d.runtime.CleanUp(ctx, name, config)
}

// transitCheckTimeout bounds how long a deletion waits for the settings of a sink's topics.
const transitCheckTimeout = 5 * time.Second

// requireNoTransit returns an error if a transit topic names the group of a connector. If that can't be found out, it returns
// nil: it must be possible to delete a broken connector, and the topic only keeps more records than it has to.
func (d *deleter) requireNoTransit(ctx context.Context, name string) error {
	connector, exists := d.configs.Get(name)
	if !exists {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, transitCheckTimeout)
	defer cancel()
	group, transit, err := d.runtime.TransitTopics(ctx, name, connector.Config)
	if err != nil {
		d.log.Info("it is not known whether transit topics wait for a connector", "connector", name, "error", err)
	}
	if len(transit) == 0 {
		return nil
	}
	return errs.Errorf(errs.Invalid, "Connector %s is not deleted, because transit topics keep their records until its group "+
		"%s has them: %.500s. First take the group out of their lists with penstock topic alter --transit-groups",
		name, group, strings.Join(transit, ", "))
}

// deleteConnector deletes only the configuration, and does not look at transit topics. It is for the worker's own
// connectors.
func (d *deleter) deleteConnector(ctx context.Context, name string) error {
	return d.deleteIf(ctx, name, func(context.Context, string) error { return nil })
}

// deleteIf deletes a connector unless check returns an error. A worker that can't write does not wait for the check.
func (d *deleter) deleteIf(ctx context.Context, name string, check func(ctx context.Context, name string) error) error {
	err := d.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
		if _, exists := d.configs.Get(name); !exists {
			return notFoundError(name)
		}
		if err := check(ctx, name); err != nil {
			return err
		}
		return w.DeleteConnector(ctx, name)
	})
	if err == nil {
		d.log.Info("connector deleted", "connector", name)
	}
	return err
}
