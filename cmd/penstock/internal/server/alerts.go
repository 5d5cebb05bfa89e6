package server

import (
	"context"
	"sync"

	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/rest"
	"github.com/penstockio/penstock/rest/alerts"
	"github.com/penstockio/penstock/rest/logging"
)

// openAlerts makes the node's monitor. That comes before the broker and the worker, which register their metrics with it.
func (n *node) openAlerts() error {
	cfg, err := alerts.ParseConfig(n.settings.values)
	if err != nil {
		return err
	}

	build := installation.This()
	n.metrics.MustRegister(rest.BuildInfo(build.Version, build.Commit))
	n.alerts = alerts.New(cfg, n.metrics, n.log.With(logging.NameKey, "alerts"))
	return nil
}

// startAlerts evaluates the rules until ctx ends or stop is called. name is what alerts call this node.
func (n *node) startAlerts(ctx context.Context, name string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { n.alerts.Run(ctx, name) })

	return func() {
		cancel()
		running.Wait()
	}
}
