package serve

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
	"github.com/penstockio/penstock/internal/settingname"
)

// server answers the worker's calls. Those about whole connectors are in this file; Source and Sink, which
// run tasks, are in source.go and sink.go.
type server struct {
	connectpb.UnimplementedConnectorServer
	connectpb.UnimplementedTablesServer

	ctx             context.Context // ends when the process should end
	connectors      []*connectapi.Definition
	maxMessageBytes int
	worker          workerLiveness
	log             *slog.Logger

	mu          sync.Mutex
	taskCount   int
	allTasksEnd chan struct{} // closed when taskCount returns to 0, and made anew for the next task

	sources     map[string]connectapi.SourceTask // the last task of each source, while it runs
	sourceCount int                              // of the tasks that were opened
}

func newServer(ctx context.Context, connectors []*connectapi.Definition, maxMessageBytes int) *server {
	s := &server{
		ctx:             ctx,
		connectors:      connectors,
		maxMessageBytes: maxMessageBytes,
		log:             slog.New(slog.NewJSONHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug})),
	}
	s.worker.init(maxWorkerSilence())
	return s
}

// beginTask and endTask count the running tasks and watches.
func (s *server) beginTask() {
	s.worker.hasWork.Store(true)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.taskCount++; s.taskCount == 1 {
		s.allTasksEnd = make(chan struct{})
	}
}

func (s *server) endTask() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.taskCount--; s.taskCount == 0 {
		close(s.allTasksEnd)
	}
}

// waitForTasks waits until no task runs, or the time is over.
func (s *server) waitForTasks(timeout time.Duration) {
	s.mu.Lock()
	taskCount, allTasksEnd := s.taskCount, s.allTasksEnd
	s.mu.Unlock()
	if taskCount == 0 {
		return
	}

	select {
	case <-allTasksEnd:
	case <-time.After(timeout):
	}
}

// callConnector calls code of a connector. A panic becomes an error that contains the stack trace (I4).
func callConnector(call func() error) (err error) {
	defer func() {
		if reason := recover(); reason != nil {
			err = &connectapi.Error{
				Kind:  connectapi.System,
				Err:   fmt.Errorf("the connector panicked: %v", reason),
				Trace: string(debug.Stack()),
			}
		}
	}()

	if err = call(); err != nil {
		_ = err.Error() // an error that is a nil pointer must panic here, and not where it would end the process
	}
	return err
}

// prepare returns the connector with the name, or the gRPC error NOT_FOUND. From now on, the messages of this process call
// settings as the configuration says.
func (s *server) prepare(name string, config *connectpb.Config) (*connectapi.Definition, error) {
	i := slices.IndexFunc(s.connectors, func(d *connectapi.Definition) bool { return d.Name == name })
	if i < 0 {
		return nil, status.Errorf(codes.NotFound, "this plugin has no connector %q", name)
	}

	if len(config.GetValues()) > 0 { // a session with a running task has none
		settingname.Use(config.GetValues())
	}
	return s.connectors[i], nil
}

// SettingName returns what a message should call a configuration key. That is the key itself, unless the user has written
// something else in a pipeline, such as "the URL's password".
func SettingName(key string) string { return settingname.Of(key) }

// Describe returns the descriptions of all connectors.
func (s *server) Describe(context.Context, *connectpb.DescribeRequest) (*connectpb.Descriptions, error) {
	descriptions := &connectpb.Descriptions{}
	for _, d := range s.connectors {
		descriptions.Connectors = append(descriptions.Connectors, wire.EncodeDescription(d))
	}
	return descriptions, nil
}

// Validate checks a configuration. The connector's own functions are called only if the definition of its keys finds
// no errors.
func (s *server) Validate(ctx context.Context, config *connectpb.Config) (*connectpb.Validation, error) {
	d, err := s.prepare(config.GetConnector(), config)
	if err != nil {
		return nil, err
	}

	findings := d.Config.WithPhrases(settingname.Phrase).Findings(config.Values)
	if slices.ContainsFunc(findings, func(f connectapi.Finding) bool { return len(f.Errors) > 0 }) {
		return &connectpb.Validation{Findings: wire.EncodeFindings(findings)}, nil
	}

	exactlyOnce := false
	err = callConnector(func() error {
		if d.Validate != nil {
			ownFindings, err := d.Validate(wire.WithShapeOf(ctx, config), config.Values)
			if err != nil {
				return err
			}
			findings = append(findings, ownFindings...)
		}
		if d.ExactlyOnce != nil {
			exactlyOnce = d.ExactlyOnce(config.Values)
		}
		return nil
	})
	if err != nil {
		return nil, wire.ToStatus(err)
	}
	return &connectpb.Validation{Findings: wire.EncodeFindings(findings), ExactlyOnce: exactlyOnce}, nil
}

// Tasks returns the configurations of a connector's tasks.
func (s *server) Tasks(ctx context.Context, r *connectpb.TasksRequest) (*connectpb.TasksReply, error) {
	d, err := s.prepare(r.Config.GetConnector(), r.Config)
	if err != nil {
		return nil, err
	}

	configs := []map[string]string{r.Config.GetValues()}
	if d.Tasks != nil {
		err := callConnector(func() (err error) {
			configs, err = d.Tasks(wire.WithShapeOf(ctx, r.Config), r.Config.GetValues(), int(r.Max))
			return err
		})
		if err != nil {
			return nil, wire.ToStatus(err)
		}
	}

	reply := &connectpb.TasksReply{}
	for _, config := range configs {
		reply.Tasks = append(reply.Tasks, &connectpb.Config{Connector: d.Name, Values: config})
	}
	return reply, nil
}

// Watch sends a message whenever the connector wants new task configurations, until the worker ends the call or the
// connector stops watching.
func (s *server) Watch(config *connectpb.Config, stream connectpb.Connector_WatchServer) error {
	d, err := s.prepare(config.GetConnector(), config)
	if err != nil {
		return err
	}
	if d.Watch == nil {
		return status.Errorf(codes.Unimplemented, "connector %s has nothing to watch", d.Name)
	}

	s.beginTask() // so that it can clean up before the process ends
	defer s.endTask()
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()

	var sending sync.Mutex // gRPC allows only one goroutine to send
	reportChange := func() {
		sending.Lock()
		defer sending.Unlock()
		if stream.Send(&connectpb.Changed{}) != nil {
			cancel()
		}
	}
	err = callConnector(func() error { return d.Watch(wire.WithShapeOf(ctx, config), config.Values, reportChange) })
	if ctx.Err() != nil {
		return nil
	}
	return wire.ToStatus(err)
}

// Alter asks the connector whether source offsets may be changed, and lets it change those that it stores itself.
func (s *server) Alter(ctx context.Context, r *connectpb.AlterRequest) (*connectpb.AlterReply, error) {
	d, err := s.prepare(r.Config.GetConnector(), r.Config)
	if err != nil {
		return nil, err
	}
	if d.AlterOffsets == nil {
		return &connectpb.AlterReply{}, nil
	}
	positions, err := wire.DecodePositions(r.Positions)
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}

	reply := &connectpb.AlterReply{}
	err = callConnector(func() (err error) {
		reply.External, err = d.AlterOffsets(wire.WithShapeOf(ctx, r.Config), r.Config.GetValues(), positions, r.DryRun)
		return err
	})
	if err != nil {
		return nil, wire.ToStatus(err)
	}
	return reply, nil
}

// Locate asks the connector for the source offsets that belong to a time.
func (s *server) Locate(ctx context.Context, r *connectpb.LocateRequest) (*connectpb.LocateReply, error) {
	d, err := s.prepare(r.Config.GetConnector(), r.Config)
	if err != nil {
		return nil, err
	}
	if d.OffsetsAt == nil {
		return nil, status.Error(codes.Unimplemented, "the connector can't find offsets by time")
	}

	var at time.Time
	if r.TimeMs != connectapi.NoTime {
		at = time.UnixMilli(r.TimeMs)
	}
	var positions []connectapi.Position
	err = callConnector(func() (err error) {
		positions, err = d.OffsetsAt(ctx, r.Config.GetValues(), at)
		return err
	})
	return &connectpb.LocateReply{Positions: wire.EncodePositions(positions)}, wire.ToStatus(err)
}

// Delete has the connector remove what it keeps in the other system.
func (s *server) Delete(ctx context.Context, r *connectpb.DeleteRequest) (*connectpb.DeleteReply, error) {
	d, err := s.prepare(r.Config.GetConnector(), r.Config)
	if err != nil {
		return nil, err
	}
	if d.Delete == nil {
		return nil, status.Error(codes.Unimplemented, "the connector has nothing to remove")
	}
	committed, err := wire.DecodePositions(r.Committed)
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}

	// The connector has to give up before the worker does, or the user would not get its error, which says what is left.
	if deadline, hasDeadline := ctx.Deadline(); hasDeadline {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)*3/4)
		defer cancel()
	}

	err = callConnector(func() error { return d.Delete(ctx, r.Config.GetValues(), committed) })
	return &connectpb.DeleteReply{}, wire.ToStatus(err)
}
