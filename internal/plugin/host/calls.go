package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
	"github.com/penstockio/penstock/internal/wait"
)

// Descriptions is what a binary says about its connectors.
type Descriptions struct {
	Connectors []Description
	DependsOn  []string // folders; Describe must be called again when one of them changes
}

// Description describes a connector.
type Description struct {
	connectapi.Info
	Sink                  bool // otherwise it is a source
	Config                *connectapi.ConfigDef
	TransactionBoundaries bool // its tasks mark where transactions begin and end
	CleansUp              bool // it has something to remove at its deletion, see [Process.Delete]
	PipelineProtocol      int  // the version that it speaks; 0 if it names none
}

// Validation is what a plugin has found out about a configuration.
type Validation struct {
	Findings    []connectapi.Finding
	ExactlyOnce bool // tasks that resume at an offset neither lose nor repeat records
}

// callPlugin makes a call that has to be answered within the CallTimeout. An error that the connector itself returns is
// a [*connectapi.Error]. Any other error says why there is no answer. It wraps an [*ExitError] if the process has ended,
// and the cause of ctx's end if that was the reason. purpose completes "asking the plugin for".
func callPlugin[Reply any](
	ctx context.Context, p *Process, purpose string, call func(context.Context) (Reply, error),
) (Reply, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, p.opts.CallTimeout,
		fmt.Errorf("no response within %v: %w", p.opts.CallTimeout, context.DeadlineExceeded))
	defer cancel()

	reply, err := call(ctx)
	if err == nil {
		return reply, nil
	}
	if pluginErr, isPluginError := wire.FromStatus(err); isPluginError {
		return reply, pluginErr
	}
	if reason, ok := decodingError(err); ok {
		return reply, fmt.Errorf("asking plugin %s for %s: %s", p.opts.Path, purpose, reason)
	}

	err = p.explain(ctx, err)
	if status.Code(err) == codes.Internal { // also used when the headers of the answer are too large
		err = fmt.Errorf("its response cannot be read, perhaps the text of an error above %d bytes: %w", maxHeaderBytes, err)
	}
	return reply, fmt.Errorf("asking plugin %s for %s: %w", p.opts.Path, purpose, err)
}

// Describe returns the connectors that the binary has.
func (p *Process) Describe(ctx context.Context) (*Descriptions, error) {
	reply, err := callPlugin(ctx, p, "its description", func(ctx context.Context) (*connectpb.Descriptions, error) {
		return p.api.Describe(ctx, &connectpb.DescribeRequest{})
	})
	if err != nil {
		return nil, err
	}
	if err := checkDescriptions(reply); err != nil {
		return nil, fmt.Errorf("reading the description of plugin %s: %w", p.opts.Path, err)
	}

	descriptions := &Descriptions{DependsOn: reply.DependsOn}
	for _, d := range reply.Connectors {
		info := wire.DecodeInfo(d)
		config, err := wire.DecodeConfigDef(d.Config)
		if err == nil {
			info.Capabilities, err = wire.DecodeCapabilities(d)
		}
		if err != nil {
			return nil, fmt.Errorf("reading the description of connector %s of %s: %w", d.Name, p.opts.Path, err)
		}
		descriptions.Connectors = append(descriptions.Connectors, Description{
			Info:                  info,
			Sink:                  d.Kind == connectpb.Description_SINK,
			Config:                config,
			TransactionBoundaries: d.TransactionBoundaries,
			CleansUp:              d.CleansUp,
			PipelineProtocol:      int(d.PipelineProtocol),
		})
	}
	return descriptions, nil
}

// Validate asks a connector to check a configuration. The connector may connect to other systems.
func (p *Process) Validate(ctx context.Context, connector string, config map[string]string) (*Validation, error) {
	reply, err := callPlugin(ctx, p, "a validation", func(ctx context.Context) (*connectpb.Validation, error) {
		return p.api.Validate(ctx, wire.EncodeConfig(ctx, connector, config))
	})
	if err != nil {
		return nil, err
	}
	return &Validation{Findings: wire.DecodeFindings(reply.Findings), ExactlyOnce: reply.ExactlyOnce}, nil
}

// Tasks asks a connector for the configurations of at most maxTasks tasks.
func (p *Process) Tasks(
	ctx context.Context, connector string, config map[string]string, maxTasks int,
) ([]map[string]string, error) {
	reply, err := callPlugin(ctx, p, "tasks", func(ctx context.Context) (*connectpb.TasksReply, error) {
		return p.api.Tasks(ctx, &connectpb.TasksRequest{
			Config: wire.EncodeConfig(ctx, connector, config),
			Max:    uint32(maxTasks),
		})
	})
	if err != nil {
		return nil, err
	}
	if err := checkTaskConfigs(reply.Tasks, maxTasks); err != nil {
		return nil, fmt.Errorf("plugin %s, connector %s: %w", p.opts.Path, connector, err)
	}

	configs := make([]map[string]string, len(reply.Tasks))
	for i, task := range reply.Tasks {
		configs[i] = task.Values
	}
	return configs, nil
}

// Watch calls onChange whenever the connector wants new task configurations, until ctx ends. It returns nil when the
// connector stops watching, which is at once if it has nothing to watch.
func (p *Process) Watch(ctx context.Context, connector string, config map[string]string, onChange func()) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := p.api.Watch(ctx, wire.EncodeConfig(ctx, connector, config))
	if err == nil {
		err = receiveChanges(stream, onChange)
	}

	hasEnded := errors.Is(err, io.EOF) && ctx.Err() == nil
	if status.Code(err) == codes.Unimplemented || hasEnded {
		return nil
	}
	if pluginErr, isPluginError := wire.FromStatus(err); isPluginError {
		return pluginErr
	}
	return fmt.Errorf("watching connector %s: %w", connector, p.explain(ctx, err))
}

// receiveChanges calls onChange for the messages of a plugin until the stream ends, and returns why it did. Several
// messages of the stream within the watchChangeInterval count as one, since new configurations restart the connector's
// tasks.
func receiveChanges(stream connectpb.Connector_WatchClient, onChange func()) (err error) {
	changed, ended := wait.NewSignal(), make(chan error, 1)
	go func() {
		for {
			if _, err := stream.Recv(); err != nil {
				ended <- err
				return
			}
			changed.Set()
		}
	}()

	// A connector may report a change and stop watching at once.
	defer func() {
		if errors.Is(err, io.EOF) && len(changed) > 0 {
			onChange()
		}
	}()

	mayCall := time.NewTimer(0)
	defer mayCall.Stop()
	for {
		select {
		case err := <-ended:
			return err
		case <-mayCall.C:
		}
		select {
		case err := <-ended:
			return err
		case <-changed:
			onChange()
			mayCall.Reset(watchChangeInterval)
		}
	}
}

// AlterOffsets asks a connector whether source offsets may be changed as a user wants. An error refuses the change.
// isComplete is the result of [connectapi.Source.AlterOffsets].
func (p *Process) AlterOffsets(
	ctx context.Context, connector string, config map[string]string, to []connectapi.Position, dryRun bool,
) (isComplete bool, err error) {
	reply, err := callPlugin(ctx, p, "a change of offsets", func(ctx context.Context) (*connectpb.AlterReply, error) {
		return p.api.Alter(ctx, &connectpb.AlterRequest{
			Config:    wire.EncodeConfig(ctx, connector, config),
			Positions: wire.EncodePositions(to),
			DryRun:    dryRun,
		})
	})
	if status.Code(err) == codes.Unimplemented {
		return false, nil
	}
	return reply.GetExternal(), err
}

// OffsetsAt returns the source offsets that belong to a time, see [connectapi.Source.OffsetsAt].
func (p *Process) OffsetsAt(
	ctx context.Context, connector string, config map[string]string, at time.Time,
) ([]connectapi.Position, error) {
	request := &connectpb.LocateRequest{Config: wire.EncodeConfig(ctx, connector, config), TimeMs: connectapi.NoTime}
	if !at.IsZero() {
		request.TimeMs = at.UnixMilli()
	}

	reply, err := callPlugin(ctx, p, "the offsets of a time", func(ctx context.Context) (*connectpb.LocateReply, error) {
		return p.api.Locate(ctx, request)
	})
	if status.Code(err) == codes.Unimplemented {
		return nil, fmt.Errorf("%s can't find the offsets of a time or of its end: give the offsets themselves", connector)
	}
	if err != nil {
		return nil, err
	}
	return wire.DecodePositions(reply.Positions)
}

// Delete has a source remove what it keeps in the other system, see [connectapi.Source.Delete].
func (p *Process) Delete(
	ctx context.Context, connector string, config map[string]string, committed []connectapi.Position,
) error {
	_, err := callPlugin(ctx, p, "its cleanup", func(ctx context.Context) (*connectpb.DeleteReply, error) {
		return p.api.Delete(ctx, &connectpb.DeleteRequest{
			Config:    wire.EncodeConfig(ctx, connector, config),
			Committed: wire.EncodePositions(committed),
		})
	})
	if status.Code(err) == codes.Unimplemented {
		return nil
	}
	return err
}
