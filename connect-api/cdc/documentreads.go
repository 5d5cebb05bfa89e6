package cdc

import (
	"context"
	"errors"
	"slices"

	"github.com/penstockio/penstock/connect-api/cdc/internal/documents"
	"github.com/penstockio/penstock/connect-api/tablescan"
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
	if r.documents.All() == nil {
		return nil
	}
	if err := r.documents.Survey(ctx, true); err != nil {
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

		scan := documentScan{Scan: planned.Scan, plan: s.document.Plan}
		for n := range readers {
			readers[n].open = r.documents.reader.open
			scan.builders = append(scan.builders, s.document.NewBuilder(&readers[n]))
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
		reader.open, plan, builder = r.documents.reader.open, d.Plan, d.Plan.NewBuilder(&reader)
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
