package service

import (
	"context"
	"errors"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/spec/topicspec"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/runtime/traffic"
)

// connectorRuntime is what the service needs of the plugins on this worker. The methods are those of [runtime.Runtime].
type connectorRuntime interface {
	Plugins() pluginRegistry
	KeysOf(config map[string]string) *connectapi.ConfigDef
	ReplicationOf(config map[string]string) runtime.Replication
	ResolveForRequests(config map[string]string, keys ...string) (*providers.Resolved, *httpclient.Allowlist, error)
	Traffic() *traffic.Store

	WriteSignal(ctx context.Context, config map[string]string, value []byte) error
	Offsets(ctx context.Context, connector string, config map[string]string) ([]connectapi.Position, error)
	MayNeedCleanup(ctx context.Context, config map[string]string) bool

	// withScanner calls do with a session in a plugin process of its own.
	withScanner(ctx context.Context, connector string, config map[string]string, do func(connectapi.Scanner) error) error
	StartSinkReader(ctx context.Context, connector string, config map[string]string) (*runtime.SinkReader, error)

	// hashFolder returns where sources that poll keep their hashes, or "" if there is no such place.
	hashFolder() string

	// hurryOffsets has the next offsets of a pipeline's source stored without delay, if its task runs on this worker.
	hurryOffsets(name string)

	// callSource passes a message to the task of a pipeline's source on this worker.
	callSource(ctx context.Context, connector string, request []byte) ([]byte, error)
}

// pluginRegistry is what the service needs of a [plugins.Registry].
type pluginRegistry interface {
	All() []*plugins.ConnectorClass
	Unavailable() []plugins.Problem
	Select(plugins.Selector) *plugins.ConnectorClass
	Find(context.Context, plugins.Selector) (*plugins.ConnectorClass, error)
	AwaitURLs(context.Context, []plugins.URLKind)
}

// processRuntime is the connectorRuntime whose plugins are processes.
type processRuntime struct {
	*runtime.Runtime
	group Group
}

func (r processRuntime) Plugins() pluginRegistry { return r.Runtime.Plugins() }

func (r processRuntime) hashFolder() string {
	if r.Runtime == nil {
		return ""
	}
	return r.Runtime.Plugins().HashFolder()
}

func (r processRuntime) withScanner(
	ctx context.Context, connector string, config map[string]string, do func(connectapi.Scanner) error,
) error {
	if topicspec.IsSet(config) {
		planner, err := r.OpenTopicPlanner(connector, config)
		if err != nil {
			return err
		}
		return do(planner)
	}

	reader, err := r.StartSinkReader(ctx, connector, config)
	if err != nil {
		return err
	}
	scanner, err := reader.OpenScanner(ctx)
	if err != nil {
		reader.Stop()
		return err
	}

	// The session has nothing to store. But after any failure, the process may still be working on a call.
	err = do(scanner)
	if closeErr := scanner.Close(context.WithoutCancel(ctx)); err != nil || closeErr != nil || ctx.Err() != nil {
		reader.Stop()
	} else {
		reader.Release()
	}
	return err
}

func (r processRuntime) hurryOffsets(name string) {
	if runner := r.group.RunnerOf(sourceOf(name)); runner != nil {
		runner.HurryOffsets()
	}
}

func (r processRuntime) callSource(ctx context.Context, connector string, request []byte) ([]byte, error) {
	runner := r.group.RunnerOf(connector)
	if runner == nil {
		return nil, errors.New("the source's task does not run on this worker")
	}
	session, err := runner.OpenScanner(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = session.Close(context.WithoutCancel(ctx)) }() // it has nothing to store

	if load.AwaitsOffset(request) {
		runner.HurryOffsets()
	}
	refuseData := func([]byte) error { return errors.New("the scheduler has sent data that was not asked for") }
	return session.Scan(ctx, request, refuseData)
}
