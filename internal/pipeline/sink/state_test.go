package sink

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/abilities"
	"github.com/penstockio/penstock/internal/pipeline/sink/rowbuffer"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// plainTarget has only names and types.
type plainTarget struct{ replica.Target }

func (plainTarget) ColumnName(name string) string { return strings.ReplaceAll(name, " ", "_") }

func (p plainTarget) TableName(name replica.Name) replica.Name {
	return replica.Name{Table: strings.ToLower(p.ColumnName(name.Table))}
}

func (plainTarget) Inspect(context.Context, replica.Name) (bool, replica.State, error) {
	return false, replica.State{}, nil
}

func (plainTarget) ColumnType(c replica.Column) (string, table.Limits) {
	return c.Type.String(), table.Limits{}
}

func (plainTarget) Traits() replica.Traits {
	return replica.Traits{MaxNameBytes: 16, IgnoresCase: true}
}

func plainParts(cfg replica.Config) *parts {
	return newParts(cfg, abilities.Of(plainTarget{}))
}

// define returns a table without a key. Each column is ID:NAME.
func define(columns ...string) *tablestream.Definition {
	d := &tablestream.Definition{Name: replica.Name{Table: "t"}, Epoch: "e"}
	for _, column := range columns {
		id, name, _ := strings.Cut(column, ":")
		d.Columns = append(d.Columns, tablestream.Column{ID: id, Name: name, Schema: tablestream.Schema{Schema: connectapi.Int32Schema}})
	}
	return d
}

func TestTheStateOfVersion1(t *testing.T) {
	const path = "testdata/state-v1.json"
	w := plainParts(replica.Config{Mode: replica.SoftDelete})
	live := w.designer.Evolve(w.designer.Evolve(nil, define("1:a", "2:b")).Next, define("2:c")).Next
	want := tablestate.State{
		Version: 1, Owner: "shop", FormerOwners: []string{"old"}, Mode: replica.SoftDelete, Topic: "shop.table.db.t", HistoryID: "h", Offset: 7,
		Position: streamformat.Position{1, 2, 3}, Barrier: 4, LastID: 5, Live: live, Staged: live, Generation: 6, IsLoading: true,
		MayOverlap: true, HasLoaded: true, Rows: 8, ExpectedRows: 9, NeedsLoad: true, IsRejected: true, Cause: "why", IsDropped: true, MovedTo: "to",
	}
	want.IsRejected, want.Gap = false, tablestate.Gap{Cause: "why"} // it has skipped changes since the refusal
	wantText, _ := json.MarshalIndent(want, "", "  ")

	stored, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	got, err := tablestate.Decode(stored)
	if gotText, _ := json.MarshalIndent(got, "", "  "); err != nil || !bytes.Equal(gotText, wantText) {
		t.Fatalf("got %s (%v), want %s", gotText, err, wantText)
	}

	l, err := w.newTable(replica.Name{}).newEncoder(replica.Name{Table: "t"}, got.Live, false)
	if err != nil {
		t.Fatal(err)
	}
	builder := rowbuffer.Builder{State: &tablestate.State{Mode: replica.SoftDelete}, Encoder: l, Buffer: rowbuffer.NewBuffer(l)}
	if err := builder.AddBlock(&streamformat.Record{Data: connectapi.AppendInt(nil, 3)}); err != nil {
		t.Fatal(err)
	}
	const hash = "f3bdd041b8c39d80315df4f8ec681fd2" // of the bytes 4, 2 and 6
	if row := builder.Buffer.AppendLoaded(nil)[0]; !bytes.Contains(row, []byte(hash)) {
		t.Errorf("the row %q lacks the hash %s", row, hash)
	}

	if _, err := tablestate.Decode([]byte(`{"version": 9}`)); err == nil || !strings.Contains(err.Error(), "Upgrade") {
		t.Errorf("a later version gives %v", err)
	}
}

func TestTheStateOfVersion2(t *testing.T) {
	const path = "testdata/state-v2.json"
	live := plainParts(replica.Config{Mode: replica.Mirror}).designer.Evolve(nil, define("1:a")).Next
	want := tablestate.State{Version: 2, Owner: "shop", Mode: replica.Mirror, Topic: "shop.table.db.t", Offset: 7, Live: live, Generation: 6}
	want.Load = &tablestate.RangeLoad{
		Round: 1, Start: 3, From: streamformat.Position{1, 2, 3}, HasChanges: true, MayOverlap: true,
		Done: tablestate.RangeSet{Below: 2, Others: []int64{4}}, FirstID: 8, LastID: 9, End: 10, WasOutdated: true,
	}
	wantText, _ := json.MarshalIndent(want, "", "  ")

	stored, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	got, err := tablestate.Decode(stored)
	if gotText, _ := json.MarshalIndent(got, "", "  "); err != nil || !bytes.Equal(gotText, wantText) {
		t.Fatalf("got %s (%v), want %s", gotText, err, wantText)
	}
}

func TestColumnsGetNamesOfTheirOwn(t *testing.T) {
	w := plainParts(replica.Config{Mode: replica.Mirror, SchemaChanges: replica.KeepColumns})
	first := w.designer.Evolve(nil, define("1:a b", "2:a_b", "3:A_B", "4:_row_number", "5:a very long name, the first", "6:a very long name, the last")).Next
	second := w.designer.Evolve(first, define("1:a b", "7:a_b")).Next

	for s, want := range map[*shapes.Shape]string{
		first:  "a_b_2 a_b A_B_3 _row_number a_very_long_name a_very_long_na_2 _row_number_2 _row_hash",
		second: "a_b_2 a_b a_b_4 A_B_3 _row_number a_very_long_name a_very_long_na_2 _row_number_2 _row_hash",
	} {
		var got []string
		for _, c := range s.Columns {
			got = append(got, c.Name)
		}
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}

func TestColumnsThatOnlyMatchInUpperCaseCollide(t *testing.T) {
	s := plainParts(replica.Config{}).designer.Evolve(nil, define("1:i", "2:ı")).Next

	if got := s.Columns[1].Name; got != "ı_2" {
		t.Errorf("the second column is named %s", got)
	}
}

func TestATableWhoseNameMustChangeTakesNoOtherOnesName(t *testing.T) {
	names := plainParts(replica.Config{})
	for source, count := range map[string]int{"Orders": 2, "order items": 1, "seventeen_letters": 1} {
		got := names.designer.TableNames(replica.Name{Table: source})
		if last := got[len(got)-1].Table; len(got) != count || len(last) > 16 || !strings.HasSuffix(last, replica.Name{Table: source}.Hash()) {
			t.Errorf("%s gets %v", source, got)
		}
	}
}

func TestAnEmptyTargetKeepsANameForTheOlderTable(t *testing.T) {
	d := &tablestream.Definition{
		Name:      replica.Name{Namespace: "archive", Table: "users"},
		Namesakes: []replica.Name{{Namespace: "public", Table: "users"}},
	}
	for tables, want := range map[string]string{"": "users_" + d.Name.Hash(), "archive.*": "users"} {
		got, err := plainParts(replica.Config{Tables: strings.Fields(tables)}).catalog.find(t.Context(), "topic", d)

		if err != nil || got.name.Table != want {
			t.Errorf("with the tables %q it gets %v, want %s: %v", tables, got, want, err)
		}
	}
}

func TestTheStateOfAnAdoptedTable(t *testing.T) {
	const path = "testdata/state-v2-adopted.json"
	d := define("1:a")
	d.SecretID = "0123456789abcdef0123"
	want := tablestate.State{
		Version:       2,
		Owner:         "shop/new/copy",
		FormerOwners:  []string{"shop/old/copy"},
		Claim:         tablestate.Claim{Claim: streamformat.Claim{Millis: 1767225600000, Job: "0a1b2c3d4e"}, Adopts: true},
		CreatedMillis: 1767225000000,
		Mode:          replica.History,
		Live:          plainParts(replica.Config{Mode: replica.History}).designer.Evolve(nil, d).Next,
		SkipsChanges:  true,
		Gap:           tablestate.Gap{Cause: tablestate.CauseAdopted},
	}
	wantText, _ := json.MarshalIndent(want, "", "  ")

	stored, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	got, err := tablestate.Decode(stored)
	if gotText, _ := json.MarshalIndent(got, "", "  "); err != nil || !bytes.Equal(gotText, wantText) {
		t.Fatalf("got %s (%v), want %s", gotText, err, wantText)
	}
}

func TestAStateWithPostponedRenamesIsRead(t *testing.T) {
	stored, err := os.ReadFile("testdata/state-v3-old-names.json")
	if err != nil {
		t.Fatal(err)
	}

	got, err := tablestate.Decode(stored)

	if err != nil || !got.HasOldNames || got.Live.Columns[0].Name == got.Live.Columns[0].Source {
		t.Errorf("got %+v and %v", got, err)
	}
}

func TestAStateWithAFormerKeyIsRead(t *testing.T) {
	stored, err := os.ReadFile("testdata/state-v1-former-key.json")
	if err != nil {
		t.Fatal(err)
	}

	got, err := tablestate.Decode(stored)

	if err != nil || got.Live.FormerKeyUntil != 7 {
		t.Errorf("got %+v and %v", got, err)
	}
}

func TestAStateKnowsWhichDeparturesAreNew(t *testing.T) {
	stored, err := os.ReadFile("testdata/state-v1-departures.json")
	if err != nil {
		t.Fatal(err)
	}
	state, err := tablestate.Decode(stored)
	if err != nil {
		t.Fatal(err)
	}

	d := &tablestream.Definition{Epoch: "other"}
	for i, want := range []string{"", "", "c", "c, d", "c, d, e", "c, d, e, f", "c, d, e, f, g", "d, e, f, g, h and 1 more"} {
		d.Departures = d.Departures.With(tablestream.Name{Table: string(rune('a' + i))})
		if got := state.Live.DepartedIn(d); got != want {
			t.Errorf("after %d departures, the new ones are %q, want %q", i+1, got, want)
		}
	}
}

func TestTheStateOfVersion3(t *testing.T) {
	const path = "testdata/state-v3.json"
	want := tablestate.State{
		Version: 3,
		Owner:   "shop",
		Mode:    replica.History,
		Live:    plainParts(replica.Config{Mode: replica.History}).designer.Evolve(nil, define("1:a")).Next,
	}
	want.Gap, want.ChangeMillis, want.FailedLoads = tablestate.Gap{Cause: "why", FromMillis: 1, UntilMillis: 2}, 2, 1
	want.Load = &tablestate.RangeLoad{Start: 3, End: 4, Task: 5, KeepsEarly: true, EarlyID: 6, Snapshot: streamformat.Position{7, 8}}
	want.IsWayBack, want.Live.KnowsCounters = true, true
	want.Live.Columns[0].Conversion = replica.Conversion{To: "timestamptz", Zone: "Asia/Tokyo"}
	want.Live.Columns[0].Lineage = replica.Lineage{Parents: []tablestream.ColumnName{{Table: replica.Name{Table: "p"}, Column: "id"}}, IsCounted: true}
	wantText, _ := json.MarshalIndent(want, "", "  ")

	stored, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	got, err := tablestate.Decode(stored)
	if gotText, _ := json.MarshalIndent(got, "", "  "); err != nil || !bytes.Equal(gotText, wantText) {
		t.Fatalf("got %s (%v), want %s", gotText, err, wantText)
	}
}

func TestAHistoryThatAnEarlierReleaseHasLeftBehindHasAGap(t *testing.T) {
	for _, flag := range []string{"rejected", "gap"} {
		got, err := tablestate.Decode([]byte(`{"version": 2, "mode": "history", "live": {}, "needs_load": true, "` + flag + `": true}`))

		if err != nil || !got.Gap.IsUnmarked() || got.IsFollowing() != (flag == "rejected") {
			t.Errorf("with %s, the state is %+v (%v)", flag, got, err)
		}
	}
}
