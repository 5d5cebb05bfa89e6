package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/wait"
)

type slotConfig struct {
	Calls  string `connect:"calls,required" doc:"File to which a line is appended for each call that the source gets."`
	Label  string `connect:"label" doc:"Text for the line of the deletion."`
	Fail   bool   `connect:"fail,default=false" doc:"Whether tasks fail at their start."`
	IsGone bool   `connect:"gone,default=false" doc:"Whether the deletion fails."`
}

// slotSource behaves like the reader of a replication slot whose tables are quiet: it sends only positions, and depends
// on the order of the calls that it gets.
var slotSource = connectapi.Source[slotConfig]{
	Info: connectapi.Info{
		Name:    "slot-source",
		Version: version,
		Doc:     "Emits positions without records, and writes down the calls that it gets.",
		Metrics: []connectapi.Metric{{Name: "reports", Help: "Reports of the task.", Counter: true}},
	},
	ExactlyOnce:           func(slotConfig) bool { return true },
	TransactionBoundaries: true,
	Open:                  openSlot,
	Delete:                deleteSlot,
}

var slotPartition = connectapi.NewPartition("server", "slot")

func (c slotConfig) note(format string, args ...any) error {
	file, err := os.OpenFile(c.Calls, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(file, format+"\n", args...)
	return errors.Join(err, file.Close())
}

func deleteSlot(_ context.Context, cfg slotConfig, committed []connectapi.Position) error {
	if cfg.IsGone {
		return errors.New("the server is gone: drop the slot by hand")
	}

	var offset connectapi.Offset
	if len(committed) > 0 {
		offset = committed[0].Offset
	}
	return cfg.note("delete %s %s", cfg.Label, offset)
}

type slotTask struct {
	cfg         slotConfig
	sent        int64
	stopReports context.CancelFunc
}

func openSlot(ctx context.Context, cfg slotConfig, t connectapi.SourceContext) (connectapi.SourceTask, error) {
	if cfg.Fail {
		return nil, connectapi.ConfigError("fail", errors.New("the task fails as it was told"))
	}

	task := &slotTask{cfg: cfg}
	task.sent, _ = t.Committed()[slotPartition].Int64("n") // 0 at the first start

	ctx, task.stopReports = context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		for n := 1; wait.Sleep(ctx, pollInterval); n++ {
			activity, _ := os.ReadFile(cfg.Calls + ".activity") // the test writes it
			t.Report("", map[string]float64{"reports": float64(n)})
			t.ReportActivity(string(activity))
		}
	}()
	return task, cfg.note("open %d", task.sent)
}

// Read adds the next position.
func (s *slotTask) Read(ctx context.Context, b *connectapi.Batch) error {
	if wait.Sleep(ctx, pollInterval) {
		s.sent++
		b.Position(slotPartition, connectapi.NewOffset("n", s.sent))
	}
	return nil
}

// Ack notes the position.
func (s *slotTask) Ack(_ context.Context, durable []connectapi.Position) error {
	n, err := durable[0].Offset.Int64("n")
	return errors.Join(err, s.cfg.note("ack %d", n))
}

// Close takes a while, so that a call that does not wait for it would come first.
func (s *slotTask) Close(context.Context) error {
	s.stopReports()
	time.Sleep(100 * time.Millisecond)
	return s.cfg.note("close %d", s.sent)
}
