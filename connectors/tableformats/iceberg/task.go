package iceberg

import (
	"context"
	"errors"

	connectapi "github.com/penstockio/penstock/connect-api"
	toolkit "github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/progress"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/writers"
)

// task is the sink's table.Writer. It finds the tables of each record, and passes it to their writers.
type task struct {
	*writers.Set
	events *rowops.Reader
	named  namedTables

	hasSeenBlindUpsert, hasSeenRoutedSnapshot bool // see route.go
}

var (
	_ toolkit.Flusher     = (*task)(nil)
	_ toolkit.BatchWriter = (*task)(nil)
	_ connectapi.Assigner = (*task)(nil)
)

func open(ctx context.Context, cfg Config, host connectapi.SinkContext) (connectapi.SinkTask, error) {
	_, sinkTask, err := openTask(ctx, settings.Config(cfg), host)
	return sinkTask, err
}

// openTask returns no *task for replicas.
func openTask(ctx context.Context, cfg settings.Config, host connectapi.SinkContext) (*task, connectapi.SinkTask, error) {
	s, err := settings.New(cfg, connectapi.ShapeOf(ctx))
	if err != nil {
		return nil, nil, err
	}
	catalog, err := tables.Open(ctx, s.Catalog)
	if connectapi.IsUnreachable(err) {
		return nil, nil, connectapi.NotConnectedError(err)
	}
	if err != nil {
		return nil, nil, classify(err)
	}
	if s.IsEnabled {
		sinkTask, err := openReplicas(ctx, s, catalog, host)
		return nil, sinkTask, err
	}

	t := &task{events: rowops.NewReader(s.Mode, s.CDCField), named: namedTables{missing: s.NamedTables()}}
	options := toolkit.Options{StopsAtFailure: !s.SkipsFailures, ReaderOptions: toolkit.ReaderOptions{
		JSON:           toolkit.NestedJSON,
		SkipsKeys:      s.Mode == rowops.AppendMode,
		KeepsEnvelopes: s.Mode == rowops.AppendMode || s.CDCField != "",
	}}
	sinkTask, err := toolkit.Open(ctx, host, options, func(task *toolkit.Task) (toolkit.Writer, error) {
		t.Set = writers.NewSet(task, s, catalog)
		return t, nil
	})
	return t, sinkTask, err
}

// classify marks an error as one that may pass, unless it is known to stay.
func classify(err error) error {
	var marked *connectapi.Error
	_, isUnfit := errors.AsType[*toolkit.UnfitError](err)
	if err == nil || isUnfit || toolkit.IsRejection(err) || errors.As(err, &marked) || tables.IsRefusal(err) {
		return err
	}
	return connectapi.Retry(err, 0)
}

// BeginBatch makes room for a batch.
func (t *task) BeginBatch(ctx context.Context, _ *connectapi.Records) error {
	return classify(t.MakeRoom(ctx))
}

// EndBatch does nothing, since buffers last longer than a batch.
func (t *task) EndBatch(_ context.Context, err error) error { return err }

// Write puts a change into the buffers of its tables.
func (t *task) Write(ctx context.Context, c *toolkit.Change) error {
	origin := c.Record.Original
	p := t.PartitionOf(origin)
	err := t.write(ctx, c)
	if err == nil {
		p.Position = progress.Position{Next: origin.Offset + 1, History: origin.History}
	}

	if writers.IsKeyless(err) && t.SuspendKeyless(c.Record, err) {
		return nil
	}
	return classify(err)
}

func (t *task) write(ctx context.Context, c *toolkit.Change) error {
	e, err := t.events.Read(c)
	switch {
	case err != nil:
		return toolkit.Reject(err)
	case e.Operation == rowops.Nothing:
		return t.LeaveOut(ctx, c.Record.Topic, &e)
	case t.Settings.RouteField != "" && e.Envelope.IsNull():
		return t.writeByField(ctx, &e, e.Row)
	case t.Settings.RouteField != "":
		return t.writeByField(ctx, &e, e.Envelope)
	}

	names, err := t.Settings.Router.TablesOf(c.Record.Topic)
	if err != nil {
		return toolkit.Reject(err)
	}
	return t.WriteTo(ctx, names, &e)
}

// Flush commits the buffers that are due, or all.
func (t *task) Flush(ctx context.Context, all bool) error {
	defer t.report()
	t.named.check(ctx, t)
	return classify(t.CommitDue(ctx, all))
}
