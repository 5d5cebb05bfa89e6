package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/wait"
)

// Pipeline is a running pipeline. Its methods must be safe for concurrent use.
type Pipeline interface {
	// Observe returns what its connectors report now, and a channel that is closed when that may have changed.
	Observe() (control.Flow, <-chan struct{})

	// Readers returns how many ranges may be read at once, or 0 for the default.
	Readers() int

	OpenSource(ctx context.Context) (connectapi.Scanner, error)

	// OpenTarget returns an error that wraps tablescan.ErrUnsupported if the target holds no current rows.
	OpenTarget(ctx context.Context, name string) (connectapi.Scanner, error)
}

// Table is a table that is open at its source and in one target. It is not safe for concurrent use, but its two clients may be
// used at the same time.
type Table struct {
	Source, Target reads.Client
	Definition     *tablestream.Definition
	Masked         []string // columns

	pipeline Pipeline
	key      control.Key
	limits   []table.Limits
	limiter  *Limiter // it is set before the table is scanned

	leftOutKeys []tablescan.Tuple // see leftout.go

	awaitsCascades bool  // before each barrier
	comparison     int64 // the generation if the table is open for its resync, see resync.go
}

// Open opens a table on both sides. The source then replaces values as the target does. It returns tablescan.ErrChanged if the
// target does not have the source's definition even after a barrier.
func Open(ctx context.Context, p Pipeline, topic, target string) (*Table, error) {
	t := &Table{pipeline: p, key: control.Key{Target: target, Topic: topic}}
	if err := t.open(ctx); err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

func (t *Table) open(ctx context.Context) (err error) {
	if t.Target.Scanner, err = t.pipeline.OpenTarget(ctx, t.key.Target); err != nil {
		return err
	}
	if err := t.openSource(ctx); err != nil {
		return err
	}
	return t.openInTarget(ctx)
}

// openInTarget opens the table in the session with the target, and makes the source replace values as the target does.
func (t *Table) openInTarget(ctx context.Context) error {
	opened, err := t.Target.Open(ctx, t.key.Topic, t.Definition)
	flow, _ := t.pipeline.Observe()
	isReported := targetOf(flow, t.key.Target).Tables[t.key.Topic].State == connectapi.TableStreaming
	if errors.Is(err, tablescan.ErrChanged) || errors.Is(err, tablescan.ErrMissing) && !isReported {
		if err := t.AwaitBarrier(ctx); err != nil {
			return err
		}
		opened, err = t.Target.Open(ctx, t.key.Topic, t.Definition)
	}
	if err != nil { // the sink may have altered or renamed the table, and then the source has another definition by now
		return cmp.Or(inSource(t.Source.Watch(ctx)), inTarget(err))
	}
	t.limits, t.leftOutKeys = opened.Limits, opened.LeftOut
	return inSource(t.Source.Limit(ctx, t.limits))
}

func (t *Table) openSource(ctx context.Context) (err error) {
	if t.Source.Scanner, err = t.pipeline.OpenSource(ctx); err != nil {
		return inSource(err)
	}

	opened, err := t.Source.Open(ctx, t.key.Topic, nil)
	t.Definition, t.Masked = opened.Definition, opened.Masked
	return inSource(err)
}

// watch returns another session with the source, which notes the keys that change from now on. The caller closes it.
func (t *Table) watch(ctx context.Context) (*Table, error) {
	other, err := t.openSibling(ctx)
	if err != nil {
		return nil, err
	}
	if err := other.Source.Watch(ctx); err != nil {
		other.Close()
		return nil, inSource(err)
	}
	return other, nil
}

// Close ends both sessions.
func (t *Table) Close() {
	for _, client := range []reads.Client{t.Source, t.Target} {
		if client.Scanner != nil {
			_ = client.Close(context.Background()) // a session has nothing to store
		}
	}
}

func inSource(err error) error { return onSide("the source", err) }
func inTarget(err error) error { return onSide("the target", err) }

// onSide says where an error comes from. A problem says that itself.
func onSide(side string, err error) error {
	if _, isProblem := errors.AsType[*tablescan.Problem](err); err == nil || isProblem {
		return err
	}
	return fmt.Errorf("in %s: %w", side, err)
}

// barrierPatience is how long a target that is streaming may take for a barrier.
const barrierPatience = 10 * time.Minute

var errBehind = fmt.Errorf("the target has not caught up with the source within %v", barrierPatience)

// ErrHalted says that a table or one of its connectors is paused, has failed or does not run. The pipeline's status says why.
var ErrHalted = errors.New("the table does not stream")

// AwaitBarrier returns when the table is streaming in the target, and has all that the source has committed or repaired so far. It
// waits for loads. It returns an error if the table or a connector is paused or has failed.
func (t *Table) AwaitBarrier(ctx context.Context) error {
	if t.comparison != 0 {
		return t.awaitCheck(ctx)
	}
	if t.awaitsCascades {
		if err := t.Source.AwaitCascades(ctx); err != nil {
			return inSource(err)
		}
	}

	barrier, err := t.Source.Barrier(ctx, t.nextBarrier())
	if err != nil {
		return inSource(err)
	}

	deadline := time.Now().Add(barrierPatience)
	return awaitFlow(ctx, t.pipeline, func(flow control.Flow) (bool, error) {
		flow.Source.IsRunning = flow.Source.Tables != nil // it is paused while a target has much left to read
		switch err := checkState(flow, t.key); {
		case errors.Is(err, tablescan.ErrChanged):
			deadline = time.Now().Add(barrierPatience)
			return false, nil
		case err != nil:
			return false, err
		case time.Now().After(deadline):
			return false, errBehind
		}
		return targetOf(flow, t.key.Target).Tables[t.key.Topic].Barrier >= barrier, nil
	})
}

// nextBarrier returns a number above all barriers that are reported for the table.
func (t *Table) nextBarrier() int64 {
	flow, _ := t.pipeline.Observe()
	lowest := flow.Source.Tables[t.key.Topic].Barrier + 1
	for _, target := range flow.Targets {
		lowest = max(lowest, target.Tables[t.key.Topic].Barrier+1)
	}
	return lowest
}

// resync has a table loaded again into some targets, or without any into all. It waits for the one of the key.
func resync(ctx context.Context, p Pipeline, key control.Key, targets []string, reason string) error {
	t := &Table{pipeline: p, key: key}
	defer t.Close()

	if err := t.openSource(ctx); err != nil {
		return err
	}
	if err := t.Source.Load(ctx, targets, reason); err != nil {
		return inSource(err)
	}
	return t.AwaitBarrier(ctx)
}

// awaitFlow calls isOver with what the connectors report, until it returns true or an error.
func awaitFlow(ctx context.Context, p Pipeline, isOver func(control.Flow) (bool, error)) error {
	for {
		began := time.Now()
		flow, changed := p.Observe()
		if over, err := isOver(flow); over || err != nil {
			return err
		}

		wait.Sleep(ctx, 4*time.Since(began)) // with many tables, it must not keep a CPU busy
		select {
		case <-changed:
		case <-time.After(time.Second):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func targetOf(flow control.Flow, name string) control.Side {
	if i := slices.IndexFunc(flow.Targets, func(s control.Side) bool { return s.Name == name }); i >= 0 {
		return flow.Targets[i]
	}
	return control.Side{Name: name}
}

// checkState returns an error unless a table is streaming, as far as that is reported.
func checkState(flow control.Flow, key control.Key) (err error) {
	if state, cause := control.Halt(flow.Source.Tables[key.Topic], key.Target); state != "" {
		return fmt.Errorf("%w: its state is %s: %s", ErrHalted, state, cause)
	}

	for _, side := range []control.Side{flow.Source, targetOf(flow, key.Target)} {
		switch table := side.Tables[key.Topic]; {
		case side.Failure != "":
			return fmt.Errorf("%w: connector %s has failed: %s", ErrHalted, side.Connector, side.Failure)
		case !side.IsRunning:
			return fmt.Errorf("%w: connector %s is paused or does not run", ErrHalted, side.Connector)
		case table.State == connectapi.TablePaused, table.State == connectapi.TableFailed:
			return fmt.Errorf("%w: its state is %s: %s", ErrHalted, table.State, table.Cause)
		case table.State == connectapi.TableDropped && side.Name == "":
			return fmt.Errorf("%w: the source has dropped the table", tablescan.ErrNoRows)
		case table.LoadsFor != "" && !streamformat.NamesTarget(table.LoadsFor, key.Target): // it is loaded into other targets
		case table.State == connectapi.TableLoading, table.State == connectapi.TableResyncing:
			err = tablescan.ErrChanged
		}
	}
	return err
}
