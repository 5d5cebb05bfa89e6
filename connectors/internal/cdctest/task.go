package cdctest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/test/shapetest"
)

const (
	maxBatchBytes = 1 << 20
	restartDelay  = 50 * time.Millisecond
)

// runningTask is the goroutine that runs a connector's task.
type runningTask struct {
	cancel context.CancelFunc
	done   chan struct{}
	err    error // valid when done is closed
}

func (c *Connector) runWithRestarts(ctx context.Context, config map[string]string) error {
	for {
		err := c.runTask(ctx, config)
		kind := connectapi.KindOf(err)
		canRetry := kind == connectapi.Transient || kind == connectapi.NotConnected
		if !canRetry || ctx.Err() != nil {
			return err
		}

		c.logger().Info("the test restarts the task", "error", err)
		c.update(func() { c.rollBack(len(c.positions)) })
		select {
		case <-time.After(restartDelay):
		case <-ctx.Done():
			return err
		}
	}
}

// runTask opens a task, and reads from it until it fails or ctx ends.
func (c *Connector) runTask(ctx context.Context, config map[string]string) error {
	task, err := c.definition.OpenSource(shapetest.Context(ctx, config), config, c.newSourceContext())
	if err != nil {
		return err
	}
	defer func() { _ = task.Close(context.WithoutCancel(ctx)) }()

	if config[streamspec.LoadsKey] == streamspec.InRanges {
		copiersCtx, stop := context.WithCancel(ctx)
		var copiers sync.WaitGroup
		defer copiers.Wait()
		defer stop()
		copiers.Go(func() { c.runCopiers(copiersCtx, task, config) })
	}

	catalog, directory := connectapi.NewCatalog(), connectapi.NewDirectory()
	batch := connectapi.NewBatch(catalog)
	batch.SetLimit(maxBatchBytes)
	for ctx.Err() == nil {
		batch.Reset()
		readErr := task.Read(ctx, batch)

		if err := announce(catalog, directory); err != nil {
			return err
		}
		c.update(func() { err = c.storeBatch(batch, directory) })
		if err != nil {
			return fmt.Errorf("decoding a batch: %w", err)
		}
		if readErr != nil {
			return readErr
		}
		if err := c.acknowledge(ctx, task, batch); err != nil {
			return err
		}
		c.awaitEndOfStall(ctx)
	}
	return ctx.Err()
}

// announce adds the catalog's new schemas and routes to the directory.
func announce(catalog *connectapi.Catalog, directory *connectapi.Directory) error {
	var errs []error
	schemas, routes := catalog.Announce()
	for _, s := range schemas {
		errs = append(errs, directory.AddSchema(s.ID, s.Schema))
	}
	for _, r := range routes {
		errs = append(errs, directory.AddRoute(r.ID, r.Route))
	}
	return errors.Join(errs...)
}

func (c *Connector) acknowledge(ctx context.Context, task connectapi.SourceTask, batch *connectapi.Batch) error {
	c.mu.Lock()
	isWithholding := c.isWithholdingAcks
	c.mu.Unlock()
	if isWithholding {
		return nil
	}

	var durable []connectapi.Position
	for _, mark := range batch.Marks() {
		if mark.Partition != "" {
			durable = append(durable, connectapi.Position{Partition: mark.Partition, Offset: mark.Offset})
		}
	}

	if acker, ok := task.(connectapi.Acker); ok && len(durable) > 0 {
		return acker.Ack(ctx, durable)
	}
	return nil
}

// storeBatch stores the rows and positions of a batch in their order. The caller holds mu.
func (c *Connector) storeBatch(batch *connectapi.Batch, directory *connectapi.Directory) error {
	rows := connectapi.NewRows(batch.Encoded(), batch.Base(), directory)
	marks := batch.Marks()
	for stored := 0; ; stored++ {
		for ; len(marks) > 0 && marks[0].RowsBefore == stored; marks = marks[1:] {
			if mark := marks[0]; mark.Partition != "" && !mark.AckOnly {
				c.commit(mark.Partition, mark.Offset)
			}
		}

		var row connectapi.RawRow
		if !rows.Next(&row) {
			return rows.Err()
		}
		if err := c.storeRow(&row); err != nil {
			return err
		}
	}
}

func (c *Connector) storeRow(row *connectapi.RawRow) error {
	if row.Route.Raw {
		c.appendRaw(row.Route.Topic, row.Key.Encoded(), row.Value.Encoded())
		return nil
	}

	record, err := decodeRecord(row)
	if err != nil {
		return fmt.Errorf("topic %s: %w", row.Route.Topic, err)
	}
	if c.Markers == nil || !c.Markers.Observe(record) {
		c.records = append(c.records, record)
	}
	return nil
}

// sourceContext is the [connectapi.SourceContext] of one task.
type sourceContext struct {
	connector *Connector
	committed map[connectapi.Partition]connectapi.Offset
}

func (c *Connector) newSourceContext() *sourceContext {
	committed := map[connectapi.Partition]connectapi.Offset{}
	for _, position := range c.Positions() {
		committed[position.Partition] = position.Offset
		if position.Offset == "" {
			delete(committed, position.Partition)
		}
	}
	return &sourceContext{connector: c, committed: committed}
}

func (s *sourceContext) Committed() map[connectapi.Partition]connectapi.Offset {
	return s.committed
}

func (s *sourceContext) Log() *slog.Logger {
	return s.connector.logger()
}

func (s *sourceContext) Report(waitingFor string, metrics map[string]float64) {
	c := s.connector
	c.update(func() { c.reports = append(c.reports, Report{WaitingFor: waitingFor, Metrics: maps.Clone(metrics)}) })
}

func (s *sourceContext) ReportActivity(text string) {
	s.ReportStatus(connectapi.StatusReport{Activity: text})
}

func (s *sourceContext) ReportStatus(report connectapi.StatusReport) {
	c := s.connector
	c.update(func() {
		c.status, c.tables = report, byOwnName(report.Tables)
		c.hasListedNone = c.hasListedNone || report.Tables != nil && len(report.Tables) == 0
	})
}

func (c *Connector) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(logWriter{c}, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// logWriter stores each write as a line of a connector's log.
type logWriter struct{ connector *Connector }

func (w logWriter) Write(line []byte) (int, error) {
	c := w.connector
	c.update(func() { c.logLines = append(c.logLines, strings.TrimSpace(string(line))) })
	return len(line), nil
}
