package source_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// target is the simplest sink that relies on the guarantees of package streamformat. It loses nothing, and it appends the rows of
// loads without looking at their keys, so a row that the source sends twice is there twice.
type target struct {
	t    *testing.T
	name string

	keepsFirstRead bool        // of a range that it gets twice
	isDown         atomic.Bool // for the writers of ranges

	mu       sync.Mutex
	replicas map[string]*replica
}

type replica struct {
	definition *tablestream.Definition // of its last load
	rows       []string                // as in "[1 text]"
	position   streamformat.Position
	barrier    int64
	needsLoad  bool
	loads      int // that have ended
	changes    int // since the last load began

	generation int64                 // of the present load; 0 if there is none
	ranges     map[int64][]string    // nil unless that is a load in ranges
	held       []streamformat.Change // until its end
}

func (g *target) copyOf(name string) replica {
	g.mu.Lock()
	defer g.mu.Unlock()
	r := *cmp.Or(g.replicas[name], &replica{})
	r.rows = slices.Clone(r.rows)
	return r
}

func (g *target) expectNoSecret(data []byte) {
	if bytes.Contains(data, []byte(secret)) {
		g.t.Errorf("a hidden value has left the source in %q", data)
	}
}

func (g *target) apply(value []byte) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.expectNoSecret(value)
	record, err := streamformat.Decode(value, nil)
	check(g.t, err)

	name := record.Definition.Name.Table
	r := cmp.Or(g.replicas[name], &replica{needsLoad: true})
	g.replicas[name] = r
	isNew := record.Position.Compare(r.position) > 0
	if isNew {
		r.position = record.Position
	}

	switch {
	case record.Generation != 0 && len(record.Targets) > 0 && !slices.Contains(record.Targets, g.name):
	case record.Generation != 0:
		g.applyLoad(r, record)
	case record.Kind == streamformat.Changes:
		g.applyChanges(r, record)
	case record.Kind != streamformat.Describe:
		r.needsLoad = r.needsLoad || isNew
	case record.IsSettled && !streamformat.NamesTarget(record.LoadsFor, g.name):
		r.barrier = max(r.barrier, record.Barrier)
		r.needsLoad = r.needsLoad || r.generation != 0 || isNew && r.definition.Epoch != record.Definition.Epoch
	}
}

func (g *target) applyChanges(r *replica, record *streamformat.Record) {
	for c, err := range record.All() {
		if check(g.t, err); c.Position.Compare(r.position) <= 0 {
			continue
		}

		r.changes++
		switch r.position = c.Position; {
		case r.needsLoad || r.definition.Epoch != record.Definition.Epoch:
			r.needsLoad = true
		case r.ranges != nil:
			r.held = append(r.held, *c)
		default:
			g.change(r, c)
		}
	}
}

func (g *target) applyLoad(r *replica, record *streamformat.Record) {
	switch mark := cmp.Or(record.Ranges, &streamformat.RangeMark{}); {
	case record.Kind == streamformat.LoadBegin, mark.Step == streamformat.StepBegin:
		*r = replica{definition: record.Definition, position: record.Position, loads: r.loads, generation: record.Generation}
		if record.Ranges != nil {
			r.ranges = map[int64][]string{}
		}

	case record.Generation != r.generation:

	case record.Kind == streamformat.Block:
		for c, err := range record.All() {
			if check(g.t, err); record.MayOverlap {
				g.change(r, c)
			} else {
				r.rows = append(r.rows, g.decode(r.definition.RowSchema(), c.Row)...)
			}
		}

	case record.Kind == streamformat.LoadEnd, mark.Step == streamformat.StepEnd:
		for number := range mark.Count {
			r.rows = append(r.rows, r.ranges[number]...)
		}
		for _, c := range r.held {
			if c.Position.Compare(mark.Snapshot) > 0 {
				g.change(r, &c)
			}
		}
		r.generation, r.ranges, r.held, r.loads = 0, nil, nil, r.loads+1
	}
}

func (g *target) change(r *replica, c *streamformat.Change) {
	schema, hasKey := r.definition.RowSchema(), len(r.definition.Key) > 0
	if hasKey && c.Op == streamformat.Delete {
		schema = r.definition.KeySchema()
	}
	row := g.decode(schema, c.Row)[0]

	i := slices.Index(r.rows, row)
	if hasKey {
		start := row[:strings.IndexAny(row, " ]")] + " "
		i = slices.IndexFunc(r.rows, func(other string) bool { return strings.HasPrefix(other, start) })
	}
	if i >= 0 && (hasKey || c.Op == streamformat.Delete) {
		r.rows = slices.Delete(r.rows, i, i+1)
	}
	if c.Op != streamformat.Delete {
		r.rows = append(r.rows, row)
	}
}

func (g *target) decode(schema *connectapi.Schema, data []byte) (rows []string) {
	for in := connectapi.NewReader(data); in.Len() > 0 && in.Err() == nil; {
		var values []any
		for _, field := range schema.Fields() {
			value, err := in.Value(field.Schema).Decode()
			check(g.t, cmp.Or(err, in.Err()))
			values = append(values, value)
		}
		rows = append(rows, fmt.Sprint(values))
	}
	return rows
}

// rangeWriter is the target's [load.Writer], and its session. Each commit has one range.
type rangeWriter struct {
	*target
	session load.WriterSession

	to     load.Destination
	number int64
	data   []byte
}

func (g *target) openWriter() connectapi.Scanner {
	w := &rangeWriter{target: g}
	w.session.Writer = w
	return w
}

func (w *rangeWriter) Scan(ctx context.Context, request []byte, _ func([]byte) error) ([]byte, error) {
	return w.session.Scan(ctx, request)
}

func (w *rangeWriter) Close(context.Context) error {
	w.session.Close()
	return nil
}

func (w *rangeWriter) Open(_ context.Context, to load.Destination) error {
	w.to, w.data = to, nil
	if r := w.copyOf(to.Name.Table); r.generation != to.Generation {
		time.Sleep(100 * time.Millisecond) // the first mark may be on its way
	}
	return nil
}

func (w *rangeWriter) Add(_ context.Context, _ int64, rows load.Rows) error {
	w.expectNoSecret(rows.Data)
	w.data = append(w.data, rows.Data...)
	return nil
}

func (w *rangeWriter) EndRange(_ context.Context, end load.RangeEnd) (bool, error) {
	w.number = end.Number
	return false, nil
}

func (w *rangeWriter) Commit(context.Context) (receipt streamformat.Receipt, _ error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.isDown.Load() {
		return receipt, load.Fail(load.TargetAway, errors.New("the target is down"))
	}
	r := w.replicas[w.to.Name.Table]
	if r == nil || r.generation != w.to.Generation {
		return receipt, load.Fail(load.TargetLost, errors.New("the target is not in that load"))
	}
	if _, isRepeated := r.ranges[w.number]; !isRepeated || !w.keepsFirstRead {
		r.ranges[w.number] = w.decode(r.definition.RowSchema(), w.data)
	}
	return receipt, nil
}

func (w *rangeWriter) Discard() { w.data = nil }
