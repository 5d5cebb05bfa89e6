package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/filereader"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/files/internal/storage"
)

// table is a table with one version of its files.
type table struct {
	id     sourcedb.TableID
	files  []inboxFile
	digest string
	schema *connectapi.Schema // of its rows; until it is described, the one that it had last

	// These are set when it is described, which takes a pass over its files.
	rows     *sourcedb.Table
	inFiles  *connectapi.Schema // the first fields of schema
	inPaths  []string           // the names of the others, see partitions.go
	profiles map[fileVersion]fileProfile
	aliases  filereader.Aliases // see spellings.go
	notes    []filereader.Note

	correction string // see [filereader.Reader.Correction]

	problem       error // that a load has found in its files
	hasUniqueKeys bool

	// These are for passes.go. While profilePass runs, only that may touch found.
	profilePass, keyPass *pass
	found                map[fileVersion]fileProfile
}

type fileVersion struct {
	name, version string
	part          filereader.Part
}

func (f inboxFile) version() fileVersion { return fileVersion{f.name, f.Version, f.part} }

// fileProfile is what a file has shown of its columns.
type fileProfile struct {
	schema  *connectapi.Schema
	profile *filereader.Profile
	notes   []filereader.Note
	pieces  []filereader.Piece
	extents map[string]filereader.Extent

	correction string
	isLeftOut  bool // a reader has not got the profile, and has to make it again
}

func isOfContent(err error) bool {
	_, ok := errors.AsType[*filereader.Error](err)
	return ok
}

// describe finds the columns of a table, unless that is done. A table without files keeps those that it had.
func (t *tables) describe(next *table) error {
	if next.rows != nil {
		return nil
	}

	profiles, err := t.readProfiles(t.ctx, next, t.knownProfiles(next.id))
	if err != nil {
		return err
	}
	return t.useProfiles(next, profiles)
}

// describeInBackground is like describe, but returns sourcedb.ErrNotReady while it reads a large table.
func (t *tables) describeInBackground(next *table) error {
	if next.rows != nil {
		return nil
	}

	known := t.knownProfiles(next.id)
	err := t.passes.run(next, &next.profilePass, func(ctx context.Context) (err error) {
		next.found, err = t.readProfiles(ctx, next, known)
		return err
	})
	if err != nil {
		return err
	}
	return t.useProfiles(next, next.found)
}

// knownProfiles returns those of the last version of a table. Nobody changes them.
func (t *tables) knownProfiles(id sourcedb.TableID) map[fileVersion]fileProfile {
	if last := t.byID[id]; last != nil {
		return last.profiles
	}
	return nil
}

func (t *tables) useProfiles(next *table, profiles map[fileVersion]fileProfile) (err error) {
	var schemas []*connectapi.Schema
	next.profiles, next.notes = profiles, nil
	for _, f := range next.files {
		p := profiles[f.version()]
		schemas = append(schemas, p.schema)
		next.notes, next.correction = append(next.notes, p.notes...), cmp.Or(next.correction, p.correction)
	}

	before := next.schema
	switch err = next.merge(schemas); {
	case err != nil:
	case t.declared.AddsRows:
		err = next.checkSameColumns(schemas)
	case next.schema != before && t.valueSchema == nil:
		next.schema, err = t.withExtents(next, before)
	}
	if err != nil {
		return &filereader.Error{Err: err}
	}
	t.reportAssumed(next.id, next.note())
	next.rows, err = newRows(t.cdc, next.id, next.schema)
	return err
}

// merge finds the columns of a table in the schemas of its files.
func (t *table) merge(schemas []*connectapi.Schema) (err error) {
	var merged *connectapi.Schema
	t.aliases = aliasesOf(schemas, t.schema)
	for i := range schemas {
		if schemas[i], err = withAliases(schemas[i], t.aliases); err != nil {
			return err
		}
		if merged, err = filereader.Merge(merged, schemas[i]); err != nil {
			return err
		}
	}

	if t.inFiles = merged; merged == nil || len(merged.Fields()) == 0 && t.schema != nil { // such as an empty JSON array
		return nil
	}
	if t.inFiles, err = t.withoutLossyTypes(merged); err != nil {
		return err
	}
	t.notes = append(t.notes, noteSimilarColumns(merged, schemas)...)
	t.schema, t.inPaths, err = t.withPartitions(t.inFiles)
	return err
}

// withoutLossyTypes makes text of the columns whose type would change a value, although it fits each file alone.
func (t *table) withoutLossyTypes(merged *connectapi.Schema) (*connectapi.Schema, error) {
	b, extents := connectapi.NewStruct(""), t.extents()
	for _, field := range merged.Fields() {
		switch extent := extents[field.Name]; {
		case field.Schema.Name() == connectapi.DecimalName && extent.MayHaveVersions():
			field.Schema, t.notes = connectapi.OptionalStringSchema, append(t.notes, filereader.NoteOfVersions(field.Name))
		case field.Schema.Type() == connectapi.TypeFloat64 && extent.IsRoundedAsFloat:
			field.Schema = connectapi.OptionalStringSchema
			t.notes = append(t.notes, filereader.Note{IsGuess: true, Text: fmt.Sprintf("column %.100q stays text, since it has "+
				"floats in some files, and numbers with more digits in others", field.Name)})
		}
		b.Field(field.Name, field.Schema)
	}
	return b.Build()
}

// readProfiles returns the profiles of a table's files. It reads only the files that are not known.
func (t *tables) readProfiles(
	ctx context.Context, of *table, known map[fileVersion]fileProfile,
) (_ map[fileVersion]fileProfile, err error) {
	profiles := map[fileVersion]fileProfile{}
	for _, f := range of.files {
		p, isKnown := known[f.version()]
		if f.problem != nil {
			return nil, f.problem
		} else if !isKnown {
			p, err = t.readProfile(ctx, of.id, f, t.readsNewFormats)
		}

		if errors.Is(err, filereader.ErrJSONDocument) {
			err = fmt.Errorf("%w, and %s", err, causeNewFormat())
		}
		if err != nil {
			return nil, t.explain(ctx, f, err)
		}
		profiles[f.version()] = p
	}
	return profiles, nil
}

func (s *settings) readProfile(ctx context.Context, id sourcedb.TableID, f inboxFile, readsNewFormats bool) (fileProfile, error) {
	if s.Copy != "" && s.hasWriter(f.Path) { // a pipeline waits for that
		return fileProfile{}, &filereader.Error{Err: errors.New("a program has it open for writing, so it may be unfinished; " +
			"run the copy again when that program has closed it")}
	}

	kept := s.keptProfile(id, f)
	file, err := s.open(ctx, f, filereader.Options{
		Schema:         s.valueSchema,
		NeedsColumns:   true,
		NeedsJSONLines: !readsNewFormats,
		Declared:       s.declaredFor(id),
		KeepsEmptyRows: s.keepsEmptyRows(id),
		Profile:        kept,
		Guesses:        f.mayGuess,
		CheckedPath:    s.checkedPath(id, f),
	})
	if err != nil {
		if f.mayGuess && isOfContent(err) { // only the sample may be ambiguous
			err = cmp.Or(s.markGuess(), err)
		}
		return fileProfile{}, err
	}
	defer file.close()

	if file.Profile().IsGuess() {
		if err := s.markGuess(); err != nil {
			return fileProfile{}, err
		}
	}

	// If no row has shown a column, the first one tells why. Plain lines have no profile, so only reading them finds the notes.
	if format, _ := s.FormatOf(f.name); len(file.Schema().Fields()) == 0 || format == filereader.Lines {
		for err == nil {
			_, err = file.Next()
		}
		if err != io.EOF { //nolint:errorlint // a wrapped one is not the regular end
			return fileProfile{}, err
		}
	}

	if kept == nil {
		s.keepProfile(id, f, file.Profile())
	}
	var extents map[string]filereader.Extent
	if s.valueSchema == nil {
		extents = file.Extents()
	}
	return fileProfile{
		extents:    extents,
		schema:     file.Schema(),
		profile:    file.Profile(),
		notes:      file.Notes(),
		pieces:     file.Pieces(),
		correction: file.Correction(),
	}, nil
}

// note returns what is stored of a table that is described.
func (t *table) note() note {
	n := note{Digest: t.digest, Schema: tablestream.Schema{Schema: t.schema}, Marks: marksOf(t.files), Revision: revision}
	for _, f := range t.files {
		n.Base = cmp.Or(n.Base, f.base)
	}

	if len(t.notes) > 0 {
		c := assumptions("table", t.id.String(), t.notes)
		n.Assumed = fmt.Sprintf("%.*s", connectapi.MaxConditionBytes, c.Message)
		n.IsGuess = c.Severity == connectapi.SeverityWarning
	}
	return n
}

func (t *tables) reportAssumed(id sourcedb.TableID, n note) {
	c := connectapi.Condition{Code: codeAssumed, Subject: connectapi.Subject{Table: id.String()}, Message: n.Assumed}
	if n.IsGuess {
		c.Severity = connectapi.SeverityWarning
	}

	if n.Assumed == "" {
		t.status.Clear(c.Code, c.Subject)
	} else {
		t.status.Set(c)
	}
}

// sourceSchema is that of the source block, which table streams do not have.
var sourceSchema = cdc.NewSourceHead("files", "").Schema().MustBuild()

func newRows(settings *cdc.Settings, id sourcedb.TableID, s *connectapi.Schema) (*sourcedb.Table, error) {
	if len(s.Fields()) == 0 {
		return nil, &filereader.Error{Err: fmt.Errorf("the files of table %s have no columns", id)}
	}

	var names []string
	var columns []sourcedb.Column
	for _, field := range s.Fields() {
		names = append(names, field.Name)
		isText := field.Schema.Type() == connectapi.TypeString
		columns = append(columns, sourcedb.Column{Name: field.Name, Schema: field.Schema, Length: -1, Scale: -1, IsText: isText})
	}
	return settings.NewTable(settings.Select(id, names, nil, nil), columns, sourceSchema)
}

// version returns the definition of a table that is described.
func (t *table) version() sourcedb.Version {
	v := sourcedb.Version{ID: t.id, Table: t.rows, IsRewritten: true, IsGuessed: true, Note: t.note().String()}
	for _, field := range t.schema.Fields() {
		v.Columns = append(v.Columns, sourcedb.ColumnVersion{ID: field.Name, Name: field.Name})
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
func (t *tables) SnapshotSource(sourcedb.TableID, string) []byte { return nil }

type snapshot struct{ *tables }

func (s snapshot) Close() {}

// DefineTables implements [cdc.TableDefiner]. It pauses the tables that are to be loaded in blocks and whose keys are not unique.
func (s snapshot) DefineTables() error {
	if err := s.catchUp(); err != nil || s.replicas.LoadsRanges() {
		return err
	}

	for _, job := range s.replicas.Jobs() {
		table, err := s.described(job.Table)
		if err != nil { // Plan reports it
			continue
		}

		switch err := s.checkKey(table); {
		case isOfContent(err):
			s.pause(table.id, err, table.digest)
		case s.Classify(err) != sourcedb.Fatal:
			return err
		case err != nil:
			s.replicas.Fail(table.id, 0, err, "")
		}
	}
	return nil
}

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
func (t *tables) described(id sourcedb.TableID) (*table, error) {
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

func (s scan) NextBound(sourcedb.Chunk, int) (sourcedb.Bound, error) { return nil, nil }

func (s scan) Read(ctx context.Context, _ sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	err := s.readFiles(ctx, emit)
	if isOfContent(err) {
		s.table.problem = err
	}
	return err
}

func (s scan) readFiles(ctx context.Context, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	return s.readSegments(ctx, wholeFiles(s.table.files), output{emit: emit})
}

func (s scan) readFile(ctx context.Context, f inboxFile, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	return s.readSegment(ctx, segment{file: f, records: allRecords}, output{emit: emit})
}

func (s scan) readSegments(ctx context.Context, segments []segment, out output) error {
	for _, part := range segments {
		err := s.readSegment(ctx, part, out)
		if err == nil {
			err = storage.CheckUnchanged(ctx, s.settings.store, part.file.Entry)
		}
		if err != nil {
			return s.settings.explain(ctx, part.file, err)
		}
	}
	return nil
}

func (s scan) readSegment(ctx context.Context, part segment, out output) error {
	f := part.file
	if len(s.table.inFiles.Fields()) == 0 {
		return nil
	}

	// The profile decides how numbers and dates are read. Open would make another one, since it is given the table's columns.
	p, isKnown := s.table.profiles[f.version()]
	if !isKnown || p.isLeftOut {
		var err error
		if p, err = s.settings.readProfile(ctx, s.table.id, f, true); err != nil {
			return err
		}
	}

	file, err := s.settings.open(ctx, f, filereader.Options{
		Schema:         s.table.inFiles,
		Aliases:        &s.table.aliases,
		NeedsColumns:   true,
		Profile:        p.profile,
		Declared:       s.settings.declaredFor(s.table.id),
		KeepsEmptyRows: s.settings.keepsEmptyRows(s.table.id),
		From:           part.from,
		Until:          part.until,
		CheckedPath:    s.settings.checkedPath(s.table.id, f),
	})
	if err != nil {
		return err
	}
	defer file.close()

	rows := rowCopier{output: out, file: file, table: s.table.rows, ofPath: s.table.encodePartitions(f.path())}
	for range part.records {
		if err := rows.copyNext(); err == io.EOF { //nolint:errorlint // a wrapped one is not the regular end
			break
		} else if err != nil {
			return err
		}
	}
	return nil
}

// PrepareRead implements [sourcedb.TableReader].
func (t *tables) PrepareRead(r sourcedb.TableRead) (sourcedb.ReadFunc, error) {
	forScans := func(err error) error {
		if errors.Is(err, storage.ErrChanged) {
			return tablescan.ErrChanged
		}
		return err
	}

	table, err := t.described(r.Table)
	return func(ctx context.Context, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
		return forScans(scan{t.settings, table}.readFiles(ctx, emit))
	}, forScans(err)
}
