package source

import (
	"context"
	"errors"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/source/documents"
	"github.com/penstockio/penstock/internal/pipeline/source/jsonfields"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

// A plan proposes entries of types and extract from the first rows of some tables. It looks at them after the rules, so
// a proposal tells nothing about a hidden value. It also looks for the paths of extract in those rows.

const (
	maxSampleRows  = 1000
	maxSampleBytes = 16 << 20
	maxSampleTime  = 5 * time.Second // for all tables
)

var errSampleIsFull = errors.New("the sample has enough rows")

// sampleValues sets the Values of the tables that have wide decimals or documents, and warns of the paths that their rows
// lack, as far as it can read them in time.
func (d *dryRun) sampleValues(ctx context.Context, plan *plans.SourcePlan) {
	ctx, cancel := context.WithTimeout(ctx, maxSampleTime)
	defer cancel()

	for i := 0; i < len(plan.Tables) && ctx.Err() == nil; i++ {
		planned := &plan.Tables[i]
		members := d.engine.streams.byTopic[planned.Topic].members
		if planned.Definition == nil || planned.Problem != "" || len(members) == 0 {
			continue
		}

		s := newSampler(members[0], planned.Definition)
		s.paths = d.engine.rules.NewPathCheck(&s.table.Table)
		if !s.needsRows() {
			continue
		}

		_ = d.readSample(ctx, s) // the rows up to an error are a sample too
		plan.Warnings = append(plan.Warnings, s.paths.Warnings()...)
		if len(s.columns) > 0 {
			s.Fields = s.survey.Fields()
			planned.Values = &s.ValueSample
		}
	}
}

func (d *dryRun) readSample(ctx context.Context, s *sampler) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	emit := func(l *sourcedb.Table, row *sourcedb.Row) error {
		err := s.add(l, row)
		if err != nil {
			cancel() // otherwise a driver may read the rest of the table
		}
		return err
	}

	t := s.table
	if d.reader != nil {
		read, err := d.reader.PrepareRead(sourcedb.TableRead{Table: sourcedb.IDOf(t.Name), Number: t.Number, ChunkRows: maxSampleRows})
		if err != nil {
			return err
		}
		return read(ctx, emit)
	}
	if d.engine.documents.joiner == nil {
		return errors.ErrUnsupported
	}

	reader := tableread.JoinReader{Open: d.engine.documents.joiner.PrepareJoin()}
	defer reader.Close()
	opened, err := reader.Table(ctx, &documents.Table{Table: t.Table, Number: t.Number, Note: t.Note})
	if err != nil {
		return err
	}

	scan, first := opened.Scan(sourcedb.TableRead{}), sourcedb.Chunk{}
	if len(opened.Key) > 0 {
		if first.Last, err = scan.NextBound(sourcedb.Chunk{}, maxSampleRows); err != nil {
			return err
		}
	}
	return scan.Read(ctx, first, emit)
}

// sampler makes the sample of one table.
type sampler struct {
	plans.ValueSample
	table      *sourceTable
	definition *tablestream.Definition

	columns []int // of the definition
	types   []*table.Type
	survey  jsonfields.Survey
	paths   *rules.PathCheck

	rowsRead, bytesRead int
}

func newSampler(t *sourceTable, d *tablestream.Definition) *sampler {
	s := &sampler{table: t, definition: d}
	s.Digits = map[string]plans.Digits{}

	isCollection := len(t.Columns) == 2 && t.Columns[0].Name == "_id" && t.Columns[1].Name == "document"
	hasFields := slices.ContainsFunc(d.Columns, func(c tablestream.Column) bool { return c.ExtractedFrom != "" })
	for i, c := range d.Columns {
		typ := table.TypeOf(c.Schema.Schema)
		if columntypes.IsWideDecimal(typ) || typ.Kind == table.JSON && isCollection && !hasFields {
			s.columns, s.types = append(s.columns, i), append(s.types, typ)
		}
	}
	return s
}

func (s *sampler) needsRows() bool { return len(s.columns) > 0 || !s.paths.IsDone() }

func (s *sampler) add(l *sourcedb.Table, row *sourcedb.Row) error {
	switch {
	case s.rowsRead >= maxSampleRows || s.bytesRead >= maxSampleBytes || !s.needsRows():
		return errSampleIsFull
	case !s.table.fits(l):
		return tablescan.ErrChanged
	}

	s.rowsRead, s.bytesRead = s.rowsRead+1, s.bytesRead+len(row.Data)
	s.paths.Add(row)
	if len(s.columns) == 0 {
		return nil
	}
	if matches, err := s.table.projection.Matches(row); !matches {
		return err
	}
	fields, err := s.table.projection.AppendColumns(nil, row, s.columns)
	if err != nil {
		return err
	}

	s.Rows++
	in := connectapi.NewReader(fields)
	for i, t := range s.types {
		switch v, name := in.Value(t.Schema), s.definition.Columns[s.columns[i]].Name; {
		case v.IsNull():
		case t.Kind == table.JSON:
			s.survey.Add(v.Encoded())
		default:
			s.Digits[name] = columntypes.Widen(s.Digits[name], string(tablescan.AppendValue(nil, t, v)))
		}
	}
	return in.Err()
}
