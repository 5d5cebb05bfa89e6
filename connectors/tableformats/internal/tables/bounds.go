package tables

import (
	"context"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/parquet/metadata"
	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
)

// Readers skip manifests and files by their bounds, so a wrong bound hides rows or deletes from queries with a filter.
// This file keeps the bounds right (I4). It repairs the manifests in which an earlier release has written the empty string as null,
// which to readers means that the manifest has no value in that field.

// RepairBounds commits a snapshot without changes if manifests lack bounds. Any commit writes those manifests again.
func (t *Table) RepairBounds(ctx context.Context) error {
	tx := t.Begin()
	defer tx.End()

	return tx.Commit(ctx, func(t *Table) (*Change, error) {
		manifests, err := t.manifests()
		if err != nil {
			return nil, err
		}
		lacking, err := t.lackingBounds(manifests)
		if err != nil || len(lacking) == 0 {
			return nil, err
		}
		return &Change{SnapshotID: NewSnapshotID(), Rewrites: t.Head()}, nil
	})
}

// lackingBounds returns the paths of the manifests that have a string in a partition field whose summary lacks a bound.
func (t *Table) lackingBounds(manifests []iceberg.ManifestFile) (map[string]bool, error) {
	paths := map[string]bool{}
	for _, m := range manifests {
		fields := t.unboundedFields(m)
		if len(fields) == 0 {
			continue
		}

		// The summary of only nulls looks like that of nulls and empty strings, so the entries have to tell.
		for entry, err := range t.liveEntries(m) {
			if err != nil {
				return nil, fmt.Errorf("reading %s: %w", m.FilePath(), err)
			}
			values := entry.DataFile().Partition()
			if slices.ContainsFunc(fields, func(id int) bool { return values[id] != nil }) {
				paths[m.FilePath()] = true
				break
			}
		}
	}
	return paths, nil
}

// unboundedFields returns the ids of the partition fields with strings whose summary in a manifest lacks a bound.
func (t *Table) unboundedFields(m iceberg.ManifestFile) (ids []int) {
	spec := t.SpecByID(int(m.PartitionSpecID()))
	fields := spec.PartitionType(t.schemaFor(*spec)).FieldList
	summaries := m.Partitions()
	if len(summaries) != len(fields) { // summaries are optional
		return nil
	}

	for i, summary := range summaries {
		lacksBound := summary.LowerBound == nil || summary.UpperBound == nil
		if lacksBound && fields[i].Type == iceberg.PrimitiveTypes.String {
			ids = append(ids, fields[i].ID)
		}
	}
	return ids
}

// omitPartialBounds turns off the bounds of the columns for which a row group has none. That is so if they are
// long, or if a value is NaN. The library would take those of the other row groups for those of the file.
func omitPartialBounds(properties iceberg.Properties, schema *iceberg.Schema, footer *metadata.FileMetaData) {
	if footer.NumRowGroups() < 2 {
		return
	}

	for i := range footer.Schema.NumColumns() {
		column := footer.Schema.Column(i)
		name, isNamed := schema.FindColumnName(int(column.SchemaNode().FieldID()))
		if !isNamed {
			continue
		}

		for _, group := range footer.RowGroups {
			chunk := group.Columns[i].MetaData
			s := chunk.Statistics
			isBounded := s != nil && (s.IsSetMinValue() && s.IsSetMaxValue() || s.GetNullCount() == chunk.NumValues)
			if !isBounded {
				properties[table.MetricsModeColumnConfPrefix+"."+name] = "none"
			}
		}
	}
}
