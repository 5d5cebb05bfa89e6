package cdc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc/internal/documents"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// readDocuments calls each with the documents of the root rows that readRoots passes on. That needs another connection than the
// builder's.
func readDocuments(ctx context.Context, p *documents.Plan, b *documents.Builder, readRoots ReadFunc, each func([]byte) error) error {
	emit := func(_, document []byte) error {
		if document == nil {
			return nil
		}
		return each(document)
	}

	root := sourceTable{Table: p.Root().Table}
	err := readRoots(ctx, func(t *Table, row *Row) error {
		if !root.fits(t) {
			return tablescan.ErrChanged
		}
		if err := b.Add(row.forRules()); err != nil || !b.IsFull() {
			return err
		}
		return b.Flush(ctx, emit)
	})
	if err != nil {
		return err
	}
	return b.Flush(ctx, emit)
}

// documentScan is the [Scan] of a load. Its roots come from the snapshot, and the other rows are newer. The stream goes on at the
// snapshot's position, so it has the changes in between.
type documentScan struct {
	Scan
	plan     *documents.Plan
	builders []*documents.Builder // for each reader
}

// wholeDocuments describes rows whose only value is a document.
var wholeDocuments = &Table{columns: make([]Column, 1)}

func (s documentScan) Read(ctx context.Context, c Chunk, emit func(*Table, *Row) error) error {
	row := Row{Ends: make([]int, 1)}
	readRoots := func(ctx context.Context, emit func(*Table, *Row) error) error { return s.Scan.Read(ctx, c, emit) }
	return readDocuments(ctx, s.plan, s.builders[c.Reader], readRoots, func(document []byte) error {
		row.Data, row.Ends[0] = document, len(document)
		return emit(wholeDocuments, &row)
	})
}

// emptyScan is that of a silent stream, whose load only defines its table.
type emptyScan struct{}

func (emptyScan) NextBound(Chunk, int) (Bound, error)                         { return nil, nil }
func (emptyScan) Read(context.Context, Chunk, func(*Table, *Row) error) error { return nil }

// prepareDocumentLoads makes the plans for the tables of a snapshot. Documents are loaded last: until the load of one of their
// tables has begun, the changes of that are dropped.
func (r *Replicator) prepareDocumentLoads(ctx context.Context) error {
	if r.documents.all == nil {
		return nil
	}
	if err := r.surveyDocuments(ctx, true); err != nil {
		return err
	}

	isOfTable := func(job Job) bool { return r.streams[job.Load.Topic].document == nil }
	jobs := &r.driver.state.ConsistentJobs
	last := slices.DeleteFunc(slices.Clone(*jobs), isOfTable)
	*jobs = append(slices.DeleteFunc(*jobs, func(job Job) bool { return !isOfTable(job) }), last...)
	return nil
}

// joinScans replaces the scans of documents and of silent streams in a plan. It returns the function that closes their sessions.
func (r *Replicator) joinScans(plan Plan) (closeAll func()) {
	readers := make([]joinReader, max(plan.Readers, 1))
	for i, job := range r.driver.state.ConsistentJobs[:min(len(plan.Tables), len(r.driver.state.ConsistentJobs))] {
		s, planned := r.streams[job.Load.Topic], &plan.Tables[i]
		if s.isSilent {
			planned.Scan, planned.HasIntegerKey = emptyScan{}, false
		}
		if s.document == nil {
			continue
		}

		scan := documentScan{Scan: planned.Scan, plan: s.document.plan}
		for n := range readers {
			readers[n].open = r.documents.reader.open
			scan.builders = append(scan.builders, r.newBuilder(s.document, &readers[n]))
		}
		const maxChunkRows = 20_000 // documents are larger than their roots
		planned.Scan, planned.ChunkRows = scan, min(planned.ChunkRows, maxChunkRows)
	}

	return func() {
		for i := range readers {
			readers[i].close()
		}
	}
}

// retriesLoad reports whether a load goes on with another snapshot after an error. So does one of documents that has met a table
// which is locked, or was altered after its snapshot, a few times in a row.
func (r *Replicator) retriesLoad(err error) bool {
	const maxTries = 5
	_, isWaiting := errors.AsType[*WaitError](err)
	if !errors.Is(err, tablescan.ErrChanged) && !isWaiting || r.documents.loadTries >= maxTries {
		r.documents.loadTries = 0
		return false
	}
	r.documents.loadTries++
	return true
}

// readDocuments is the part of read that is for documents.
func (s *scanSession) readDocuments(ctx context.Context, read TableRead, each func([]byte) error) error {
	root := s.plan.Root()
	read.Table, read.Number, read.sources = idOf(root), root.Number, make([]string, len(s.definition.Columns))
	for i := range read.sources {
		read.sources[i] = s.plan.SourceOf(i)
	}

	var plan *documents.Plan // it may be newer than the session's, with the same definition
	var builder *documents.Builder
	var reader joinReader
	defer reader.close()
	readRoots, err := onStream(ctx, s, atOnce, func(_ context.Context, log Stream, stream *tableStream) (ReadFunc, error) {
		r, d := s.replicator, stream.document
		reader.open, plan, builder = r.documents.reader.open, d.plan, r.newBuilder(d, &reader)
		return log.(TableReader).PrepareRead(read)
	})
	if err == nil && read.NeedsStreamed {
		err = reader.awaitCommits(ctx)
	}
	if err != nil {
		return err
	}

	if err = readDocuments(ctx, plan, builder, readRoots, each); errors.Is(err, ErrLookupRefused) && read.filter != nil {
		read.filter = nil
		return s.readDocuments(ctx, read, each)
	}
	return err
}

// presentPlans makes plans without a task, from the tables as they are now.
type presentPlans struct {
	reader joinReader
	plans  []*documents.Plan
	prefix string // of topics
}

// planDocuments returns the plans that can be made, and the errors of the others.
func (s *Settings) planDocuments(ctx context.Context, open OpenJoin) (*presentPlans, error) {
	p := &presentPlans{prefix: s.Prefix, reader: joinReader{open: open, tables: map[*documents.Table]*JoinedTable{}}}
	session, err := p.reader.connect(ctx)
	if err != nil {
		return p, err
	}
	ids, err := session.Tables()
	if err != nil {
		return p, err
	}

	var tables []*documents.Table
	for _, id := range ids {
		if !s.joins(id.name()) {
			continue
		}
		t := &documents.Table{}
		t.Name, tables = id.name(), append(tables, t)
		joined, err := session.Open(Version{ID: id})
		if t.Err = err; err != nil {
			continue
		}

		v := Version{Table: joined.Table}
		for _, c := range joined.Table.columns {
			v.Columns = append(v.Columns, ColumnVersion{ID: c.Name, Name: c.Name})
		}
		t.Columns, t.Key, t.Facts, p.reader.tables[t] = v.columns(), joined.Key, joined.facts(), joined
	}

	var problems []error
	for _, spec := range s.documents {
		if plan, err := documents.NewPlan(spec, s.rules, tables); err != nil {
			problems = append(problems, connectapi.ConfigError(tablestream.DocumentsKey, err))
		} else {
			p.plans = append(p.plans, plan)
		}
	}
	return p, errors.Join(problems...)
}

// problems returns what has to be done in the database before the documents can be kept up to date.
func (p *presentPlans) problems() (problems []string) {
	for _, plan := range p.plans {
		for _, c := range plan.Unindexed {
			message, _ := p.reader.tables[c.Table].describeUnindexed(plan.Spec, c)
			problems = append(problems, message)
		}
		for _, c := range plan.Unlogged {
			if t := p.reader.tables[c.Table]; t.CompleteIdentity == nil {
				problems = append(problems, t.describeUnlogged(plan.Spec, c))
			}
		}
	}
	return problems
}

// CheckDocuments returns an error for each of replica.documents that does not fit the tables, and for each index or replica
// identity that they lack.
func (s *Settings) CheckDocuments(ctx context.Context, open OpenJoin) error {
	if len(s.documents) == 0 {
		return nil
	}

	p, err := s.planDocuments(ctx, open)
	defer p.reader.close()
	for _, problem := range p.problems() {
		err = errors.Join(err, connectapi.ConfigError(tablestream.DocumentsKey, errors.New(problem)))
	}
	return err
}

// NewPreviewer returns the session for [connectapi.Source.OpenScanner], which shows some of replica.documents.
func (s *Settings) NewPreviewer(open OpenJoin) connectapi.Scanner {
	return previewer{s, open}
}

type previewer struct {
	settings *Settings
	open     OpenJoin
}

func (previewer) Close(context.Context) error { return nil }

func (v previewer) Scan(ctx context.Context, request []byte, send func([]byte) error) ([]byte, error) {
	return tablescan.Serve(ctx, request, send, v.handle)
}

func (v previewer) handle(ctx context.Context, r *tablescan.Request, _ *tablescan.Output) (result tablescan.Result, _ error) {
	if r.Op != tablescan.OpPreview {
		return result, fmt.Errorf("a source without a task has no operation %.40q", r.Op)
	}
	p, err := v.settings.planDocuments(ctx, v.open)
	defer p.reader.close()
	if err != nil {
		return result, err
	}

	// A rule that names no table would leave the values that it is meant to hide.
	ids, err := p.reader.session.Tables()
	if err != nil {
		return result, err
	}
	outlines := make([]Outline, len(ids))
	for i, id := range ids {
		outlines[i].ID = id
	}
	if err := v.settings.CheckRules(outlines); err != nil {
		return result, err
	}

	result.Preview = &tablescan.Preview{Warnings: p.problems()}
	for _, plan := range p.plans {
		if err := p.addSample(ctx, result.Preview, plan, min(max(r.Count, 1), tablescan.MaxSamples)); err != nil {
			return result, fmt.Errorf("document %s: %w", plan.Spec.Name, err)
		}
	}
	return result, nil
}

// addSample reads the first documents of a plan.
func (p *presentPlans) addSample(ctx context.Context, preview *tablescan.Preview, plan *documents.Plan, count int) error {
	const maxRoots, maxBytes = 100, 1 << 20
	scan, builder := p.reader.tables[plan.Root()].Scan(TableRead{}), plan.NewBuilder(&p.reader)
	builder.OnTooLarge = func(key string) {
		preview.Warnings = append(preview.Warnings, fmt.Sprintf("document %s: the one with %.200s is too large for max_bytes", plan.Spec.Name, key))
	}

	last, err := scan.NextBound(Chunk{}, maxRoots) // the rules may leave out some
	if err != nil {
		return err
	}
	roots := 0
	err = scan.Read(ctx, Chunk{Last: last}, func(_ *Table, row *Row) error {
		if roots++; roots > maxRoots {
			return nil
		}
		return builder.Add(row.forRules())
	})
	if err != nil {
		return err
	}

	schema := plan.Definition.RowSchema()
	sample, size := tablescan.Sample{Name: plan.Spec.Name, Documents: []json.RawMessage{}}, 0
	encoder := table.NewJSONEncoder(table.TypeOf(schema), table.JSONOptions{DecimalsAsText: true})
	err = builder.Flush(ctx, func(_, document []byte) error {
		if document == nil || len(sample.Documents) >= count || size > maxBytes {
			return nil
		}
		text, err := encoder.Append(nil, connectapi.NewValue(schema, document))
		sample.Documents, size = append(sample.Documents, text), size+len(text)
		return err
	})
	sample.Topic = tablestream.TopicOf(p.prefix, plan.Definition.Name)
	preview.Samples = append(preview.Samples, sample)
	return err
}
