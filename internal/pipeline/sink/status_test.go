package sink

import (
	"context"
	"errors"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/sink/rowbuffer"
)

//tier:race Its goroutines share state.

// writeOnly is a target without atomic writes.
type writeOnly struct {
	replica.Target
	write func() error
}

func (w writeOnly) Write(context.Context, *replica.Step, []*replica.Batch) error { return w.write() }

type idleWorker struct{ connectapi.SinkContext }

func (idleWorker) RequestCommit() {}

func (idleWorker) Report(string, map[string]float64) {}

func (idleWorker) ReportActivity(string) {}

// Another table's writer may report meanwhile, and the leader would then start a resync.
func TestATableNeedsNoLoadUnlessItsGuardedWriteFails(t *testing.T) {
	p := plainParts(replica.Config{})
	_, err := table.Open(t.Context(), idleWorker{}, table.Options{}, func(task *table.Task) (table.Writer, error) {
		return p.startTask(task, waitingDecisions{}), nil
	})
	if err != nil {
		t.Fatal(err)
	}

	r := p.newReplica(p.newTable(replica.Name{}))
	r.table.encoder = &rowbuffer.Encoder{Table: &replica.Table{}}
	r.writer.buffer = &rowbuffer.Buffer{Encoder: r.table.encoder, DeletesRows: true}
	needsLoad := func() bool {
		var status connectapi.TableStatus
		r.describe(&status)
		return status.NeedsLoad
	}

	errGone := errors.New("the server is gone")
	p.target.Target = writeOnly{write: func() error {
		if needsLoad() {
			t.Error("the table needs a load while it is written")
		}
		if r.table.stored.NeedsLoad { // the guard
			return errGone
		}
		return nil
	}}
	if err := r.writer.writeBuffer(t.Context()); !errors.Is(err, errGone) || !needsLoad() {
		t.Errorf("the error is %v, and it is %t that the table needs a load", err, needsLoad())
	}
}
