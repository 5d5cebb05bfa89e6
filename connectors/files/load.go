package files

import (
	"context"
	"errors"
	"fmt"
	"io"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/filereader"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/files/internal/storage"
)

// table is a table with one version of its files.
type table struct {
	id     cdc.TableID
	files  []inboxFile
	digest string
	schema *connectapi.Schema // of its rows; until it is described, the one that it had last

	// These are set when it is described, which takes a pass over its files.
	rows     *cdc.Table
	inFiles  *connectapi.Schema // the first fields of schema
	inPaths  []string           // the names of the others, see partitions.go
	profiles map[fileVersion]fileProfile

	problem error // that a load has found in its files
}

type fileVersion struct{ name, version string }

// fileProfile is what a file has shown of its columns.
type fileProfile struct {
	schema  *connectapi.Schema
	profile *filereader.Profile
	notes   []filereader.Note
}

func isOfContent(err error) bool {
	_, ok := errors.AsType[*filereader.Error](err)
	return ok
}

// describe finds the columns of a table, unless that is done. A table without files keeps those that it had.
func (t *tables) describe(next *table) (err error) {
	if next.rows != nil {
		return nil
	}

	var merged *connectapi.Schema
	var notes []filereader.Note
	next.profiles = map[fileVersion]fileProfile{}
	for _, f := range next.files {
		p, err := t.profileOf(next.id, f)
		if err != nil {
			return t.explain(t.ctx, f, err)
		}
		if merged, err = filereader.Merge(merged, p.schema); err != nil {
			return &filereader.Error{Err: err}
		}
		next.profiles[fileVersion{f.name, f.Version}] = p
		notes = append(notes, p.notes...)
	}

	if next.inFiles = merged; merged != nil {
		if next.schema, next.inPaths, err = withPartitions(merged, next.files); err != nil {
			return &filereader.Error{Err: err}
		}
	}
	t.reportNotes(next.id, notes)
	next.rows, err = t.newRows(next.id, next.schema)
	return err
}

func (t *tables) profileOf(id cdc.TableID, f inboxFile) (fileProfile, error) {
	if last := t.byID[id]; last != nil {
		if p, isKnown := last.profiles[fileVersion{f.name, f.Version}]; isKnown {
			return p, nil
		}
	}

	file, err := t.open(t.ctx, f, filereader.Options{Schema: t.valueSchema, NeedsColumns: true})
	if err != nil {
		return fileProfile{}, err
	}
	defer file.close()
	return fileProfile{file.Schema(), file.Profile(), file.Notes()}, nil
}

func (t *tables) reportNotes(id cdc.TableID, notes []filereader.Note) {
	if len(notes) == 0 {
		t.status.Clear(codeAssumed, connectapi.Subject{Table: id.String()})
	} else {
		t.status.Set(assumptions("table", id.String(), notes))
	}
}

// sourceSchema is that of the source block, which table streams do not have.
var sourceSchema = cdc.NewSourceHead("files", "").Schema().MustBuild()

func (t *tables) newRows(id cdc.TableID, s *connectapi.Schema) (*cdc.Table, error) {
	if len(s.Fields()) == 0 {
		return nil, &filereader.Error{Err: fmt.Errorf("the files of table %s have no columns", id)}
	}

	var names []string
	var columns []cdc.Column
	for _, field := range s.Fields() {
		names = append(names, field.Name)
		isText := field.Schema.Type() == connectapi.TypeString
		columns = append(columns, cdc.Column{Name: field.Name, Schema: field.Schema, Length: -1, Scale: -1, IsText: isText})
	}
	return t.cdc.NewTable(t.cdc.Select(id, names, nil, nil), columns, sourceSchema)
}

// version returns the definition of a table that is described.
func (t *table) version() cdc.Version {
	v := cdc.Version{ID: t.id, Table: t.rows, IsRewritten: true, IsGuessed: true}
	for _, field := range t.schema.Fields() {
		v.Columns = append(v.Columns, cdc.ColumnVersion{ID: field.Name, Name: field.Name})
	}
	return v
}

// FirstSnapshot implements [cdc.Snapshots].
func (t *tables) FirstSnapshot(context.Context) (cdc.Snapshot, error) {
	t.advance()
	return snapshot{t}, nil
}

// NextSnapshot implements [cdc.Snapshots].
func (t *tables) NextSnapshot(context.Context) (cdc.Snapshot, error) { return snapshot{t}, nil }

// SnapshotSource implements [cdc.Snapshots].
func (t *tables) SnapshotSource(cdc.TableID, string) []byte { return nil }

type snapshot struct{ *tables }

func (s snapshot) Close() {}

// DefineTables implements [cdc.TableDefiner].
func (s snapshot) DefineTables() error { return s.catchUp() }

func (s snapshot) Plan(context.Context) (plan cdc.Plan, _ error) {
	for _, job := range s.state.ConsistentJobs {
		table, err := s.described(job.Table)
		if err != nil {
			return plan, &cdc.JobError{Job: job, Err: err}
		}
		plan.Tables = append(plan.Tables, cdc.TablePlan{Scan: scan{s.settings, table}, ChunkRows: 1})
	}
	return plan, nil
}

// described returns a table that is ready to be read.
func (t *tables) described(id cdc.TableID) (*table, error) {
	if t.byID[id] == nil { // its files have changed while no task ran, and are not settled
		return nil, storage.ErrChanged
	}
	return t.byID[id], t.describe(t.byID[id])
}

// scan reads a table as one chunk.
type scan struct {
	settings *settings
	table    *table
}

func (s scan) NextBound(cdc.Chunk, int) (cdc.Bound, error) { return nil, nil }

func (s scan) Read(ctx context.Context, _ cdc.Chunk, emit func(*cdc.Table, *cdc.Row) error) error {
	err := s.readFiles(ctx, emit)
	if isOfContent(err) {
		s.table.problem = err
	}
	return err
}

func (s scan) readFiles(ctx context.Context, emit func(*cdc.Table, *cdc.Row) error) error {
	for _, f := range s.table.files {
		err := s.readFile(ctx, f, emit)
		if err == nil {
			err = storage.CheckUnchanged(ctx, s.settings.store, f.Entry)
		}
		if err != nil {
			return s.settings.explain(ctx, f, err)
		}
	}
	return nil
}

func (s scan) readFile(ctx context.Context, f inboxFile, emit func(*cdc.Table, *cdc.Row) error) error {
	profile := s.table.profiles[fileVersion{f.name, f.Version}].profile
	file, err := s.settings.open(ctx, f, filereader.Options{Schema: s.table.inFiles, NeedsColumns: true, Profile: profile})
	if err != nil {
		return err
	}
	defer file.close()

	var row cdc.Row
	ofPath := encodePartitions(f.name, s.table.inPaths)
	for {
		record, err := file.Next()
		if err == io.EOF { //nolint:errorlint // a wrapped one is not the regular end
			return nil
		}
		if err != nil {
			return err
		}

		for _, value := range ofPath {
			record.Value = append(record.Value, value...)
			record.Ends = append(record.Ends, len(record.Value))
		}

		row.Data, row.Ends = record.Value, record.Ends
		if err := emit(s.table.rows, &row); err != nil {
			return err
		}
	}
}

// PrepareRead implements [cdc.TableReader].
func (t *tables) PrepareRead(r cdc.TableRead) (cdc.ReadFunc, error) {
	forScans := func(err error) error {
		if errors.Is(err, storage.ErrChanged) {
			return tablescan.ErrChanged
		}
		return err
	}

	table, err := t.described(r.Table)
	return func(ctx context.Context, emit func(*cdc.Table, *cdc.Row) error) error {
		return forScans(scan{t.settings, table}.readFiles(ctx, emit))
	}, forScans(err)
}
