package delta

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/parquet/file"
	parquetmetadata "github.com/apache/arrow-go/v18/parquet/metadata"
	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connectors/iceberg/internal/logtables"
)

const (
	maxColumnsWithStats = 32 // as in Spark
	maxBoundBytes       = 64 // of a string
)

// restoreStats takes the statistics of a file from its footer. The checkpoint of another writer may have them only as a struct, and
// a file with a deletion vector must have its number of rows.
func (l *tableLog) restoreStats(ctx context.Context, a *add, path string, columns logtables.Columns) error {
	in, err := l.folder.Open(ctx, path)
	var parquetFile *file.Reader
	if err == nil {
		defer func() { _ = in.Close() }()
		parquetFile, err = file.NewParquetReader(io.NewSectionReader(in, 0, a.Size))
	}
	if errors.Is(err, fs.ErrNotExist) { // whoever needs its rows reports that
		return nil
	} else if err != nil {
		return fmt.Errorf("reading the footer of %s: %w", path, err)
	}

	if !strings.HasSuffix(path, dataSuffix) { // its bounds may have other units
		columns = nil
	}
	if a.Stats = statsOf(columns, parquetFile.MetaData()); a.Vector != nil {
		a.Stats = withWideBounds(a.Stats)
	}
	return nil
}

// statsOf returns the statistics by which readers skip a file. They have the bounds of integers, dates, timestamps and strings.
func statsOf(columns logtables.Columns, footer *parquetmetadata.FileMetaData) string {
	lowest, highest, nulls := map[string]any{}, map[string]any{}, map[string]int64{}
	for leaf := range min(footer.Schema.NumColumns(), maxColumnsWithStats) {
		at := columns.Index(footer.Schema.ColumnRoot(leaf).Name())
		if at < 0 {
			continue
		}
		column := columns[at]
		if _, isNested := column.Type.(iceberg.NestedType); isNested {
			continue
		}
		r, isKnown := rangeOf(footer, leaf)
		if !isKnown {
			continue
		}

		nulls[column.Name] = r.nulls
		if low, high := r.bounds(column.Type); low != nil && high != nil {
			lowest[column.Name], highest[column.Name] = low, high
		}
	}
	return textOf(map[string]any{"numRecords": footer.NumRows, "minValues": lowest, "maxValues": highest, "nullCount": nulls})
}

// valueRange is what all row groups say about a column.
type valueRange struct {
	nulls       int64
	integers    []int64 // the bounds of each row group
	texts       []string
	lacksBounds bool
}

func rangeOf(footer *parquetmetadata.FileMetaData, leaf int) (r valueRange, isKnown bool) {
	for group := range footer.NumRowGroups() {
		chunk, err := footer.RowGroup(group).ColumnChunk(leaf)
		if err != nil {
			return r, false
		}
		stats, err := chunk.Statistics()
		if err != nil || stats == nil || !stats.HasNullCount() {
			return r, false
		}

		r.nulls += stats.NullCount()
		if !stats.HasMinMax() { // all values are null, or one is too long
			r.lacksBounds = r.lacksBounds || stats.NullCount() < chunk.NumValues()
			continue
		}
		switch s := stats.(type) {
		case *parquetmetadata.Int32Statistics:
			r.integers = append(r.integers, int64(s.Min()), int64(s.Max()))
		case *parquetmetadata.Int64Statistics:
			r.integers = append(r.integers, s.Min(), s.Max())
		case *parquetmetadata.ByteArrayStatistics:
			r.texts = append(r.texts, string(s.Min()), string(s.Max()))
		}
	}
	return r, true
}

// bounds returns values for JSON between which all others lie, or nil.
func (r valueRange) bounds(t iceberg.Type) (low, high any) {
	if r.lacksBounds {
		return nil, nil
	}
	if t == types.String && r.texts != nil {
		if low, high := slices.Min(r.texts), slices.Max(r.texts); low != "" && max(len(low), len(high)) <= maxBoundBytes {
			return low, high
		}
	}
	if r.integers == nil {
		return nil, nil
	}

	const secondsPerDay, millis = 24 * 60 * 60, "2006-01-02T15:04:05.000"
	switch low, high := slices.Min(r.integers), slices.Max(r.integers); t {
	case types.Int32, types.Int64:
		return low, high
	case types.Date:
		return timeBound(time.Unix(low*secondsPerDay, 0), time.DateOnly), timeBound(time.Unix(high*secondsPerDay, 0), time.DateOnly)
	case types.TimestampTz:
		return timeBound(time.UnixMicro(low), millis+"Z"), timeBound(time.UnixMicro(high+999), millis+"Z")
	}
	return nil, nil
}

// timeBound returns nil for a year whose text not all readers parse.
func timeBound(t time.Time, layout string) any {
	if t = t.UTC(); t.Year() < 1 || t.Year() > 9999 {
		return nil
	}
	return t.Format(layout)
}

// withWideBounds returns statistics which say that the rows at their bounds may be deleted. They must be a JSON object.
func withWideBounds(stats string) string {
	var members map[string]json.RawMessage
	_ = json.Unmarshal([]byte(stats), &members)
	members["tightBounds"] = json.RawMessage("false")
	return textOf(members)
}
