package cdc

import (
	"context"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc/internal/documents"
	"github.com/penstockio/penstock/connect-api/cdc/internal/rules"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// maxVectorBytes limits by how much a record grows when the worker fills in the vectors of its rows.
const maxVectorBytes = 2 << 20

// readModels compiles the vectors of the rules and the documents.
func (s *Settings) readModels() error {
	if err := s.rules.UseModels(s.Models); err != nil {
		return connectapi.ConfigError(tablestream.RulesKey, fmt.Errorf("%s: %w", tablestream.RulesKey, err))
	}
	for _, spec := range s.documents {
		if _, err := s.rules.CompileVectors(spec.Vectors); err != nil {
			return connectapi.ConfigError(tablestream.DocumentsKey, fmt.Errorf("document %s: %w", spec.Name, err))
		}
	}
	return nil
}

// sampledRows is how many rows a plan reads of a table with vectors.
const sampledRows = 200

// sampleVectors adds the lengths of the texts in the first rows to each planned table that has vectors. It leaves them out for a
// source that can't read rows without a task, and for a table that can't be read, since they only serve an estimate.
func (d *dryRun) sampleVectors(ctx context.Context, plan *tablescan.SourcePlan) {
	joiner, canRead := d.driver.db.(Joiner)
	if !canRead {
		return
	}

	for i := range plan.Tables {
		t := &plan.Tables[i]
		if t.Definition == nil || len(t.Definition.Vectors) == 0 || t.Problem != "" {
			continue
		}

		stream, reader := d.streams[t.Topic], joinReader{open: joiner.PrepareJoin()}
		sample := &tablescan.TextSample{Bytes: make([]int64, len(t.Definition.Vectors))}
		if err := sampleTexts(ctx, &reader, stream, sample); err == nil {
			t.Texts, sample.IsWhole = sample, sample.IsWhole && len(stream.members) <= 1
		}
		reader.close()
	}
}

func sampleTexts(ctx context.Context, reader *joinReader, s *tableStream, sample *tablescan.TextSample) error {
	count := func(row []byte) error {
		in := connectapi.NewReader(row)
		_, texts, err := s.definition.ReadVectorTexts(&in)
		for i, t := range texts {
			sample.Bytes[i] += int64(len(t.Text))
		}
		return err
	}

	if s.document != nil {
		builder := s.document.NewBuilder(reader)
		if err := readFirstRows(ctx, reader, s.document.Plan.Root(), sample, builder.Add); err != nil {
			return err
		}
		return builder.Flush(ctx, func(_, document []byte) error {
			if document == nil {
				return nil
			}
			return count(document)
		})
	}

	t := s.members[0]
	source := &documents.Table{Table: t.Table, Number: t.Number, Note: t.Note}
	return readFirstRows(ctx, reader, source, sample, func(row *rules.Row) error {
		if !t.projection.Matches(row) {
			return nil
		}
		encoded, err := t.projection.AppendRow(nil, row)
		if err != nil {
			return err
		}
		return count(encoded)
	})
}

func readFirstRows(
	ctx context.Context, reader *joinReader, t *documents.Table, sample *tablescan.TextSample, each func(*rules.Row) error,
) error {
	opened, err := reader.table(ctx, t)
	if err != nil {
		return err
	}
	if len(opened.Key) == 0 { // its scan has no bounds
		return tablescan.ErrNoKey
	}

	scan := opened.Scan(TableRead{})
	last, err := scan.NextBound(Chunk{}, sampledRows)
	if err != nil {
		return err
	}
	sample.IsWhole = last == nil
	return scan.Read(ctx, Chunk{Last: last}, func(_ *Table, row *Row) error {
		sample.Rows++
		return each(row.forRules())
	})
}
