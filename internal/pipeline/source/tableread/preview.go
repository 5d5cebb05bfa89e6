package tableread

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/source/documents"
	"github.com/penstockio/penstock/internal/pipeline/source/joined"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// presentPlans makes plans without a task, from the tables as they are now.
type presentPlans struct {
	reader JoinReader
	plans  []*documents.Plan
	prefix string // of topics
}

// planDocuments returns the plans that can be made, and the errors of the others.
func (s *Settings) planDocuments(ctx context.Context, open sourcedb.OpenJoin) (*presentPlans, error) {
	p := &presentPlans{prefix: s.Prefix, reader: JoinReader{Open: open, tables: map[*documents.Table]*sourcedb.JoinedTable{}}}
	session, err := p.reader.Connect(ctx)
	if err != nil {
		return p, err
	}
	ids, err := session.Tables()
	if err != nil {
		return p, err
	}

	var tables []*documents.Table
	for _, id := range ids {
		name := id.TableName()
		if !s.Joins(name) {
			continue
		}
		t := &documents.Table{}
		t.Name, tables = name, append(tables, t)
		opened, err := session.Open(sourcedb.Version{ID: id})
		if t.Err = err; err != nil {
			continue
		}

		t.Columns, t.Key, t.Facts, p.reader.tables[t] = joinedColumns(opened), opened.Key, Survey(opened).Facts, opened
	}

	var problems []error
	for _, spec := range s.Documents {
		plan, err := documents.NewPlan(spec, s.Rules, tables, nil)
		if err == nil {
			err = errors.Join(plan.Missing...)
		}
		if err != nil {
			problems = append(problems, connectapi.ConfigError(streamspec.DocumentsKey, err))
		} else {
			p.plans = append(p.plans, plan)
		}
	}
	return p, errors.Join(problems...)
}

// release ends the session of planDocuments, also after an error.
func (p *presentPlans) release() { p.reader.Close() }

// problems returns what has to be done in the database before the documents can be kept up to date.
func (p *presentPlans) problems() (problems []string) {
	for _, plan := range p.plans {
		for _, c := range plan.Unindexed {
			message, _ := Survey(p.reader.tables[c.Table]).DescribeUnindexed(plan.Spec, c)
			problems = append(problems, message)
		}
		for _, c := range plan.Unlogged {
			if t := Survey(p.reader.tables[c.Table]); t.CompleteIdentity == nil {
				problems = append(problems, t.DescribeUnlogged(plan.Spec, c))
			}
		}
	}
	return problems
}

// CheckDocuments returns an error for each of replica.documents that does not fit the tables, and for each index or replica
// identity that they lack.
func (s *Settings) CheckDocuments(ctx context.Context, open sourcedb.OpenJoin) error {
	if len(s.Documents) == 0 {
		return nil
	}

	p, err := s.planDocuments(ctx, open)
	defer p.release()
	for _, problem := range p.problems() {
		err = errors.Join(err, connectapi.ConfigError(streamspec.DocumentsKey, errors.New(problem)))
	}
	return err
}

// NewPreviewer returns the session that shows the first documents of each kind.
func NewPreviewer(s *Settings, open sourcedb.OpenJoin) requests.Router {
	router := requests.Router{}
	plans.OfDocuments.Handle(router, func(ctx context.Context, r plans.Samples) (plans.Documents, error) {
		return s.preview(ctx, open, r.Count)
	})
	return router
}

func (s *Settings) preview(ctx context.Context, open sourcedb.OpenJoin, count int) (result plans.Documents, _ error) {
	if open == nil {
		return result, errors.New("the source has no documents to preview")
	}
	p, err := s.planDocuments(ctx, open)
	defer p.release()
	if err != nil {
		return result, err
	}

	// A rule that names no table would leave the values that it is meant to hide.
	ids, err := p.reader.session.Tables()
	if err != nil {
		return result, err
	}
	captured := make([]*rules.Table, len(ids))
	for i, id := range ids {
		captured[i] = &rules.Table{Name: id.TableName()}
	}
	if err := s.CheckRules(captured); err != nil {
		return result, err
	}

	result.Preview = plans.Preview{Warnings: p.problems()}
	for _, plan := range p.plans {
		if err := p.addSample(ctx, &result.Preview, plan, min(max(count, 1), plans.MaxSamples)); err != nil {
			return result, fmt.Errorf("document %s: %w", plan.Spec.Name, err)
		}
	}
	return result, nil
}

// addSample reads the first documents of a plan.
func (p *presentPlans) addSample(ctx context.Context, preview *plans.Preview, plan *documents.Plan, count int) error {
	const maxRoots, maxBytes = 100, 1 << 20
	scan, builder := p.reader.tables[plan.Root()].Scan(sourcedb.TableRead{}), plan.NewBuilder(&p.reader)
	builder.LeftOut = documents.NewLeftOut(documents.LeftOutKeys{}, nil)

	last, err := scan.NextBound(sourcedb.Chunk{}, maxRoots) // the rules may leave out some
	if err != nil {
		return err
	}
	roots := 0
	err = scan.Read(ctx, sourcedb.Chunk{Last: last}, func(_ *sourcedb.Table, row *sourcedb.Row) error {
		if roots++; roots > maxRoots {
			return nil
		}
		return builder.Add(row)
	})
	if err != nil {
		return err
	}

	schema := plan.Definition.RowSchema()
	sample, size := plans.Sample{Name: plan.Spec.Name, Documents: []json.RawMessage{}}, 0
	encoder := table.NewJSONEncoder(table.TypeOf(schema), table.JSONOptions{DecimalsAsText: true})
	err = builder.Flush(ctx, func(_, document []byte) error {
		if document == nil || len(sample.Documents) >= count || size > maxBytes {
			return nil
		}
		text, err := encoder.Append(nil, connectapi.NewValue(schema, document))
		sample.Documents, size = append(sample.Documents, text), size+len(text)
		return err
	})
	if keys := builder.LeftOut.Keys(); !keys.IsZero() {
		preview.Warnings = append(preview.Warnings, joined.DescribeLeftOut(plan.Spec, keys))
	}
	sample.Topic = streamformat.TopicOf(p.prefix, plan.Definition.Name)
	preview.Samples = append(preview.Samples, sample)
	return err
}
