package merged

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/abilities"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/test/golden"
)

//tier:race Its goroutines share state.

// fakeTarget has one table without rows. Like MySQL, it stores a state only after its DDL, and refuses to repeat that.
type fakeTarget struct {
	replica.Scanner
	state   replica.State
	columns []string
	failure error // of the next Write
	crashes bool  // in the next Alter
}

func (*fakeTarget) Traits() replica.Traits        { return replica.Traits{} }
func (*fakeTarget) ColumnName(name string) string { return name }

func (*fakeTarget) ColumnType(c replica.Column) (string, table.Limits) {
	return c.Type.String(), table.Limits{}
}

func (f *fakeTarget) Inspect(context.Context, replica.Name) (bool, replica.State, error) {
	return f.columns != nil, f.state, nil
}

func (f *fakeTarget) Create(ctx context.Context, s *replica.Step) error { return f.Alter(ctx, s) }

func (f *fakeTarget) Alter(ctx context.Context, s *replica.Step) error {
	var columns []string
	for _, c := range s.Table.Columns {
		columns = append(columns, c.Name)
	}
	if slices.Equal(columns, f.columns) {
		return errors.New("the table has these columns already")
	}

	if f.columns = columns; f.crashes {
		f.crashes = false
		return connectapi.Retry(errors.New("the connection is lost"), 0)
	}
	return f.Write(ctx, s, nil)
}

func (f *fakeTarget) Write(_ context.Context, s *replica.Step, _ []*replica.Batch) (err error) {
	if err, f.failure = f.failure, nil; err == nil {
		f.state = s.State
	}
	return err
}

func (*fakeTarget) NoteDetails(context.Context, *replica.Table, []replica.Column) error { return nil }

func (f *fakeTarget) CheckColumns(_ context.Context, _ *replica.Table, columns []replica.Column) error {
	if slices.ContainsFunc(columns, func(c replica.Column) bool { return !slices.Contains(f.columns, c.Name) }) {
		return tablescan.ErrAltered
	}
	return nil
}

var testConfig = replica.Config{Owner: "shop/id/copy", Mode: replica.Mirror, Servers: []string{"eu", "us"}}

// step returns a new task's target, and the next step on the part of a server, which has some columns besides its key.
func (f *fakeTarget) step(t *testing.T, server string, columns ...string) (*Target, *replica.Step) {
	d := &tablestream.Definition{Key: []int{0, 1}}
	for _, name := range append([]string{streamspec.ShardColumn, "id"}, columns...) {
		schema := tablestream.Schema{Schema: connectapi.StringSchema}
		d.Columns = append(d.Columns, tablestream.Column{ID: "." + name, Name: name, Schema: schema})
	}

	g, topic := New(testConfig, abilities.Of(f)), "shop.id."+server+".table.shop.orders"
	name := g.NameOf(replica.Name{Table: "orders"}, topic)
	shape := shapes.NewDesigner(testConfig, abilities.Of(f), f.Traits()).Evolve(nil, d).Next
	_, found, err := g.Inspect(t.Context(), name)
	must(t, err)
	data, err := tablestate.Encode(tablestate.State{Owner: testConfig.Owner, Mode: testConfig.Mode, Topic: topic, Live: shape})
	must(t, err)
	return g, &replica.Step{Table: &replica.Table{Name: name}, State: replica.State{Revision: found.Revision + 1, Data: data}}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newSharedTable(t *testing.T) *fakeTarget {
	f := &fakeTarget{}
	for _, server := range testConfig.Servers {
		g, s := f.step(t, server)
		must(t, g.Create(t.Context(), s))
	}
	return f
}

func TestStateKeepsItsFormat(t *testing.T) {
	stored := newSharedTable(t).state.Data

	golden.Compare(t, "state-v8.json", stored)
	expectStored(t, "state-v4.json", stored)
}

// expectStored checks that a file with an earlier version is read as the same state as some bytes of the latest one.
func expectStored(t *testing.T, file string, want []byte) {
	t.Helper()
	stored, err := os.ReadFile("testdata/" + file)
	must(t, err)
	s, err := decodeState(stored)
	must(t, err)

	for server, p := range s.Parts {
		p.State.Version = tablestate.Version
		s.Parts[server] = p
	}
	if got, err := s.encode(); err != nil || string(got) != string(want) {
		t.Errorf("%s is read as %s, want %s: %v", file, got, want, err)
	}
}

func TestAnotherServerFinishesAnInterruptedAlteration(t *testing.T) {
	f := newSharedTable(t)
	for _, c := range []struct {
		added []string
		want  string
	}{{[]string{"note"}, "_shard id note _generation"}, {nil, "_shard id _generation"}} {
		f.crashes = true
		if g, s := f.step(t, "eu", c.added...); g.Alter(t.Context(), s) == nil {
			t.Fatal("the table was not altered")
		}

		g, s := f.step(t, "us")
		must(t, g.Write(t.Context(), s, nil))
		g, s = f.step(t, "eu", c.added...)
		must(t, g.Alter(t.Context(), s))

		stored, err := decodeState(f.state.Data)
		must(t, err)
		if strings.Join(f.columns, " ") != c.want || len(stored.Live.Columns) != len(f.columns) || len(stored.unloaded()) > 0 {
			t.Errorf("the table has the columns %q, want %s. Its state is %s", f.columns, c.want, f.state.Data)
		}
	}
}

func TestAllServersLearnThatTheirTableWasRolledBack(t *testing.T) {
	f := newSharedTable(t)
	g, first := f.step(t, "eu")
	_, second := f.step(t, "us")

	f.failure = replica.ErrNeedsLoad
	firstErr, secondErr := g.Write(t.Context(), first, nil), g.Write(t.Context(), second, nil)

	stored, err := decodeState(f.state.Data)
	must(t, err)
	if !errors.Is(firstErr, replica.ErrNeedsLoad) || !errors.Is(secondErr, replica.ErrConflict) ||
		len(stored.unloaded()) != 2 {
		t.Errorf("the writes give %v and %v, and the state is %s", firstErr, secondErr, f.state.Data)
	}
}

func TestAPartWhoseLoadCameTooEarlyHasNotFailedOnceTheServersFit(t *testing.T) {
	f := newSharedTable(t)
	g, s := f.step(t, "eu")
	shared, _ := g.tableOf(s.Table.Name)
	d := definitionOf(shared.stored.Load().Parts["eu"].State.Live)

	for cause, want := range map[string]connectapi.TableState{
		"its column id has another type. " + awaitsFit: connectapi.TableResyncing,
		"the target has refused a row":                 connectapi.TableFailed,
	} {
		status := connectapi.TableStatus{State: connectapi.TableFailed, NeedsLoad: true, Cause: cause}
		if g.Amend(s.Table.Name, d, &status); status.State != want || !status.NeedsLoad {
			t.Errorf("after the failure %q, the status is %+v", cause, status)
		}
	}
}

// fakeReplacer has one index in each table. It panics if it is asked to keep constraints.
type fakeReplacer struct {
	fakeTarget
	replica.Replacer
}

func (*fakeReplacer) ListParts(_ context.Context, name replica.Name) (map[string]string, error) {
	return map[string]string{"the index": name.Table}, nil
}

func TestACopySeesTheIndexesOfTheSharedTable(t *testing.T) {
	g := New(testConfig, abilities.Of(&fakeReplacer{}))
	name := g.NameOf(replica.Name{Table: "orders"}, "shop.id.eu.table.shop.orders")

	must(t, g.KeepConstraints(t.Context(), &replica.Table{Name: name}))
	parts, err := g.ListParts(t.Context(), name)

	if err != nil || parts["the index"] != "orders" {
		t.Errorf("got %v and the error %v, want the index of orders", parts, err)
	}
}
