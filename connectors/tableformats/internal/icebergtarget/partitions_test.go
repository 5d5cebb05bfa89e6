package icebergtarget_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/icebergtarget"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestMain(m *testing.M) { testenv.Main(m) }

var (
	dayType  = connectapi.NewDate().MustBuild()
	timeType = connectapi.NewTimestamp().MustBuild()
)

// partitioned is a replica whose steps a test takes itself. All its columns are numbers, and the first is the key id.
type partitioned struct {
	t        *testing.T
	catalog  *tables.Catalog
	target   *icebergtarget.Target
	table    *replica.Table
	revision int64

	partitionBy string
}

// tableWith returns a table with the key id, and with columns that are given as pairs of a name and a schema.
func tableWith(pairs ...any) *replica.Table {
	described := &replica.Table{Name: replica.Name{Namespace: "shop", Table: "t"}, Key: []int{0}}
	b := connectapi.NewStruct("")
	for pair := range slices.Chunk(append([]any{"id", connectapi.Int32Schema}, pairs...), 2) {
		name, schema := pair[0].(string), pair[1].(*connectapi.Schema)
		b.Field(name, schema)
		described.Columns = append(described.Columns, replica.Column{ID: name, Name: name, Type: table.TypeOf(schema), IsKey: name == "id"})
	}
	described.Schema = b.MustBuild()
	return described
}

func inFolder(t *testing.T) tables.Options {
	return tables.Options{Kind: tables.Folder, Name: "test", Properties: map[string]string{"warehouse": t.TempDir()}}
}

func newPartitioned(t *testing.T, options tables.Options, partitionBy string, of *replica.Table) *partitioned {
	p := reopen(&partitioned{t: t, table: of, partitionBy: partitionBy}, options)
	must(t, p.step(of, func(s *replica.Step) error { return p.target.Create(t.Context(), s) }))
	must(t, p.write(of, 1))
	return p
}

// reopen returns the same replica in a new task.
func reopen(earlier *partitioned, options tables.Options) *partitioned {
	p, t := *earlier, earlier.t
	catalog, err := tables.Open(t.Context(), options)
	must(t, err)
	p.catalog, p.target = catalog, icebergtarget.New(catalog, icebergtarget.Options{
		Properties:  map[string]string{"format-version": "2"},
		IndexFolder: t.TempDir(),
		PartitionBy: func(name string) string { return map[string]string{"shop.t": p.partitionBy}[name] },
	})
	t.Cleanup(func() { must(t, p.target.Close(t.Context())) })
	return &p
}

func (p *partitioned) step(to *replica.Table, take func(*replica.Step) error) error {
	err := take(&replica.Step{Table: to, From: p.table, State: replica.State{Revision: p.revision + 1, Data: []byte("{}")}})
	if err == nil {
		p.revision++
	}
	return err
}

// write adds rows that have their id in all columns.
func (p *partitioned) write(to *replica.Table, ids ...int64) error {
	b := &replica.Batch{Op: replica.Upsert, Columns: to.Columns, Schema: to.Schema}
	for _, id := range ids {
		var row []byte
		for range to.Columns {
			row = connectapi.AppendInt(row, id)
		}
		b.Rows = append(b.Rows, row)
	}
	return p.step(to, func(s *replica.Step) error { return p.target.Write(p.t.Context(), s, []*replica.Batch{b}) })
}

// stage begins a load, and writes the rows 1 and 40.
func (p *partitioned) stage(to *replica.Table) {
	p.t.Helper()
	staged := *to
	staged.IsStaged = true
	must(p.t, p.step(&staged, func(s *replica.Step) error { return p.target.Stage(p.t.Context(), s) }))
	must(p.t, p.write(&staged, 1, 40))
}

// swap ends a load, and then writes the rows 40 and 70.
func (p *partitioned) swap(to *replica.Table) {
	p.t.Helper()
	must(p.t, p.step(to, func(s *replica.Step) error { return p.target.Swap(p.t.Context(), s) }))
	p.table = to
	must(p.t, p.write(to, 40, 70))
}

func (p *partitioned) load() *tables.Table {
	loaded, err := p.catalog.Load(p.t.Context(), p.table.Name.String(), "main")
	must(p.t, err)
	return loaded
}

// expect checks the ids of the rows, the default partition spec, and that all specs and files fit the table.
func (p *partitioned) expect(ids, partitions string) {
	p.t.Helper()
	loaded := p.load()
	var gotIDs, gotPartitions []string
	for _, row := range read(p.t, loaded) {
		gotIDs = append(gotIDs, fmt.Sprint(row["id"]))
	}
	spec := loaded.Spec()
	for _, field := range spec.Fields() {
		column, _ := loaded.Schema().FindColumnName(field.FirstSourceID())
		gotPartitions = append(gotPartitions, fmt.Sprintf("%s(%s)", field.Transform, column))
	}
	if slices.Sort(gotIDs); strings.Join(gotIDs, " ") != ids || strings.Join(gotPartitions, " ") != partitions {
		p.t.Fatalf("the table has the rows %v in the partitions %v, want %s in %s", gotIDs, gotPartitions, ids, partitions)
	}

	if misfits := loaded.Misfits(loaded.Schema()); len(misfits) > 0 {
		p.t.Fatalf("the partition specs %v do not fit the schema", misfits)
	}
	contents, err := loaded.Contents(p.t.Context())
	must(p.t, err)
	for _, file := range contents.All() {
		if int(file.SpecID()) != spec.ID() {
			p.t.Fatalf("a file has the partition spec %d, want %d", file.SpecID(), spec.ID())
		}
	}
}

var partitionChanges = []struct {
	name, partitionBy, before, after string
	to                               *replica.Table
}{
	{"dropped", "month(c)", "month(c)", "", tableWith()},
	{"one of two dropped", "c, bucket(id, 4)", "identity(c) bucket[4](id)", "bucket[4](id)", tableWith()},
	{"retyped", "month(c)", "month(c)", "month(c)", tableWith("c", timeType)},
	{"identity retyped", "c", "identity(c)", "identity(c)", tableWith("c", connectapi.Int64Schema)},
	{"retyped beyond its transform", "month(c)", "month(c)", "", tableWith("c", connectapi.Int64Schema)},
	{"name taken", "month(c)", "month(c)", "month(c)", tableWith("c", dayType, "c_month", connectapi.Int32Schema)},
}

// changePartitionColumns runs each of partitionChanges, and calls check whenever readers see another table.
func changePartitionColumns(t *testing.T, options func(*testing.T) tables.Options, check func(p *partitioned, rows int)) {
	for _, c := range partitionChanges {
		t.Run(c.name, func(t *testing.T) {
			p := newPartitioned(t, options(t), c.partitionBy, tableWith("c", dayType))
			defer func() { must(t, p.catalog.Drop(t.Context(), "shop.t")) }()

			err := p.step(c.to, func(s *replica.Step) error { return p.target.Alter(t.Context(), s) })
			if !errors.Is(err, replica.ErrNeedsLoad) {
				t.Fatalf("altering the table gives %v", err)
			}
			p.stage(c.to)
			p.stage(c.to) // as after a crash
			p.expect("1", c.before)

			p.swap(c.to)
			p.expect("1 40 70", c.after)
			check(p, 3)
		})
	}
}

func TestPartitionFieldsFollowTheirColumns(t *testing.T) {
	changePartitionColumns(t, inFolder, func(*partitioned, int) {})
}

func TestOtherLibrariesReadTablesWhosePartitionColumnsHaveChanged(t *testing.T) {
	tier.In(t, tier.Oracle)
	url := testenv.StartIcebergCatalog(t)
	inJava := func(*testing.T) tables.Options {
		return tables.Options{Kind: tables.REST, Name: "test", Properties: map[string]string{"uri": url}}
	}

	changePartitionColumns(t, inJava, func(p *partitioned, rows int) {
		location := p.load().MetadataLocation()
		ofDuckDB, err := testenv.DuckDB(fmt.Sprintf("SELECT id FROM iceberg_scan('%s')", strings.TrimPrefix(location, "file:")))
		must(p.t, err)
		if ofJava := testenv.JavaIceberg(p.t, location); len(ofJava) != rows || len(ofDuckDB.Lines()) != rows {
			p.t.Errorf("Java reads %q, and DuckDB %q", ofJava, ofDuckDB.Lines())
		}
	})
}

func TestATableThatHasLostItsPartitionColumnIsRepairedByALoad(t *testing.T) {
	p := newPartitioned(t, inFolder(t), "month(c)", tableWith("c", dayType))
	loaded := p.load()
	p.table = tableWith()
	must(t, loaded.Alter(t.Context(), iceberg.NewSchemaWithIdentifiers(1, []int{1}, loaded.Schema().Field(0)), nil))
	storeState := func(s *replica.Step) error { return p.target.Write(t.Context(), s, nil) }

	if err := p.step(p.table, storeState); !errors.Is(err, replica.ErrNeedsLoad) {
		t.Fatalf("the first step gives %v", err)
	}
	must(t, p.step(p.table, storeState))
	p.stage(p.table)
	p.swap(p.table)

	p.expect("1 40 70", "")
}

func TestARenamedTableKeepsItsPartitions(t *testing.T) {
	p := newPartitioned(t, inFolder(t), "month(c)", tableWith("c", dayType))
	renamed := *p.table
	renamed.Name.Table = "u"

	must(t, p.step(&renamed, func(s *replica.Step) error { return p.target.Rename(t.Context(), s) }))

	p.table = &renamed
	p.expect("1", "month(c)")
}

func TestAnotherBranchBlocksTheLossOfAPartitionColumn(t *testing.T) {
	p := newPartitioned(t, inFolder(t), "month(c)", tableWith("c", dayType))
	audit, err := p.catalog.Load(t.Context(), "shop.t", "audit")
	must(t, err)
	_, err = audit.Commit(t.Context(), tables.Change{SnapshotID: tables.NewSnapshotID()})
	must(t, err)
	staged := tableWith()
	staged.IsStaged = true

	err = p.step(staged, func(s *replica.Step) error { return p.target.Stage(t.Context(), s) })

	if _, isBlocked := errors.AsType[*replica.BlockedError](err); !isBlocked || !strings.Contains(err.Error(), "audit") {
		t.Errorf("got %v, want an obstacle that names the branch", err)
	}
}
