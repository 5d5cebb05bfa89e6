package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/rest"
)

const probeFlag = "probe-listen"

// probes serves the health and the metrics of penstock sync from the start of the process. The REST API can't do that: it
// needs the users in the data directory, which a standby lacks, and it must not be reachable from outside without them.
//
// Its methods may be called on nil.
type probes struct {
	state atomic.Pointer[probedState]
}

type probedState struct {
	health  func(context.Context) (started bool, err error)
	metrics prometheus.Gatherer
}

var errStarting = errors.New("it is starting")

func (p *probes) noteStarting() { p.noteWaiting(errStarting) }

func (p *probes) noteStandby() { p.noteWaiting(rest.ErrStandby) }

func (p *probes) noteWaiting(cause error) {
	build, metrics := installation.This(), prometheus.NewRegistry()
	metrics.MustRegister(rest.BuildInfo(build.Version, build.Commit))
	p.note(probedState{health: func(context.Context) (bool, error) { return false, cause }, metrics: metrics})
}

// noteRunning reports the health of a worker once the pipeline is applied. If the process were ready before that, a
// command that follows the start would find no pipeline, or the pipeline of an earlier file.
func (p *probes) noteRunning(worker probedState, applied <-chan struct{}) {
	p.note(probedState{metrics: worker.metrics, health: func(ctx context.Context) (bool, error) {
		select {
		case <-applied:
			return worker.health(ctx)
		default:
			return false, errStarting
		}
	}})
}

func (p *probes) note(state probedState) {
	if p != nil {
		p.state.Store(&state)
	}
}

// serveDuring listens on an address until run has returned.
func (p *probes) serveDuring(ctx context.Context, address string, run func(context.Context) error) error {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return fmt.Errorf("opening the listener of --%s: %w. Give it a free host:port, such as :8084", probeFlag, err)
	}

	p.noteStarting()
	server := rest.NewProbes(rest.Config{
		Listeners: []net.Listener{listener},
		Log:       slog.New(slog.DiscardHandler),
		Metrics:   prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) { return p.state.Load().metrics.Gather() }),
		Security:  rest.Security{Hosts: []string{"*"}}, // a scraper may use any name of a service
	}, func(ctx context.Context) (bool, error) { return p.state.Load().health(ctx) })
	served := make(chan error, 1)
	go func() { served <- server.Serve() }()

	err = run(ctx)

	stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	return errors.Join(err, server.Shutdown(stopping), <-served)
}
