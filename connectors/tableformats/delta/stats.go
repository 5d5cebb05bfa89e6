package delta

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/parquet/file"
	parquetmetadata "github.com/apache/arrow-go/v18/parquet/metadata"
	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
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
	if a.Stats = statsOf(columns, parquetFile.MetaData(), nil); a.Vector != nil {
		a.Stats = withWideBounds(a.Stats)
	}
	return nil
}

// statsOf returns the statistics by which readers skip a file. They have the bounds of numbers, dates, timestamps and strings,
// in the first columns and in those by which the file is sorted.
func statsOf(columns logtables.Columns, footer *parquetmetadata.FileMetaData, sortedBy []string) string {
	lowest, highest, nulls := map[string]any{}, map[string]any{}, map[string]int64{}
	for leaf := range footer.Schema.NumColumns() {
		name := footer.Schema.ColumnRoot(leaf).Name()
		if leaf >= maxColumnsWithStats && !slices.Contains(sortedBy, name) {
			continue
		}
		at := columns.Index(name)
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
	lacksBounds bool

	// The bounds of all row groups are in the field for the column's type in Parquet.
	integers     []int64
	wideIntegers []*big.Int
	floats       []float64
	texts        []string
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
		if !stats.HasMinMax() { // all values are null, or one is too long or NaN
			r.lacksBounds = r.lacksBounds || stats.NullCount() < chunk.NumValues()
			continue
		}
		switch s := stats.(type) {
		case *parquetmetadata.Int32Statistics:
			r.integers = append(r.integers, int64(s.Min()), int64(s.Max()))
		case *parquetmetadata.Int64Statistics:
			r.integers = append(r.integers, s.Min(), s.Max())
		case *parquetmetadata.FixedLenByteArrayStatistics:
			r.wideIntegers = append(r.wideIntegers, connectapi.ParseUnscaled(s.Min()), connectapi.ParseUnscaled(s.Max()))
		case *parquetmetadata.Float32Statistics:
			r.floats = append(r.floats, float64(s.Min()), float64(s.Max()))
		case *parquetmetadata.Float64Statistics:
			r.floats = append(r.floats, s.Min(), s.Max())
		case *parquetmetadata.ByteArrayStatistics:
			r.texts = append(r.texts, string(s.Min()), string(s.Max()))
		}
	}
	return r, true
}

// bounds returns values for JSON between which all others lie. If either is nil, the column has no bounds.
func (r valueRange) bounds(t iceberg.Type) (low, high any) {
	decimal, isDecimal := t.(iceberg.DecimalType)
	switch {
	case r.lacksBounds:
		return nil, nil
	case isDecimal:
		return r.decimalBounds(decimal.Scale())
	case r.integers != nil:
		return r.integerBounds(t)
	case r.floats != nil:
		return floatBound(slices.Min(r.floats)), floatBound(slices.Max(r.floats))
	case r.texts != nil && t == types.String:
		if low, high := slices.Min(r.texts), slices.Max(r.texts); low != "" && max(len(low), len(high)) <= maxBoundBytes {
			return low, high
		}
	}
	return nil, nil
}

// integerBounds is bounds for the types that Parquet stores as integers. Readers expect timestamps in milliseconds, so the lower
// bound is rounded down and the upper one up.
func (r valueRange) integerBounds(t iceberg.Type) (low, high any) {
	const secondsPerDay, millis = 24 * 60 * 60, "2006-01-02T15:04:05.000"
	switch low, high := slices.Min(r.integers), slices.Max(r.integers); t {
	case types.Int32, types.Int64:
		return low, high
	case types.Date:
		return timeBound(time.Unix(low*secondsPerDay, 0), time.DateOnly), timeBound(time.Unix(high*secondsPerDay, 0), time.DateOnly)
	case types.Timestamp, types.TimestampTz:
		layout := millis
		if t == types.TimestampTz {
			layout += "Z"
		}
		return timeBound(time.UnixMicro(low), layout), timeBound(time.UnixMicro(high).Add(999*time.Microsecond), layout)
	}
	return nil, nil
}

// decimalBounds returns numbers with all their digits. Parquet stores a decimal as an integer or as bytes, by its precision.
func (r valueRange) decimalBounds(scale int) (low, high any) {
	unscaled := r.wideIntegers
	for _, n := range r.integers {
		unscaled = append(unscaled, big.NewInt(n))
	}
	if unscaled == nil {
		return nil, nil
	}

	number := func(n *big.Int) json.Number {
		return json.Number(connectapi.Decimal{Unscaled: n, Scale: scale}.String())
	}
	return number(slices.MinFunc(unscaled, (*big.Int).Cmp)), number(slices.MaxFunc(unscaled, (*big.Int).Cmp))
}

// floatBound returns nil for an infinity, which JSON lacks. A bound of 32 bits keeps all the digits that it has as a double. Its
// shortest text would be another number for a reader that parses it as a double.
func floatBound(f float64) any {
	if math.IsInf(f, 0) || math.IsNaN(f) {
		return nil
	}
	return f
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

// widenSkipping sets the property that makes readers use the statistics of the columns by which files are sorted. Spark
// otherwise ignores all statistics beyond the first columns.
func widenSkipping(properties map[string]string, columns logtables.Columns, sortedBy []string) {
	used, err := strconv.Atoi(properties[statsColumnsProperty])
	if err != nil {
		used = maxColumnsWithStats
	}

	const all = -1
	position := 0
	for _, c := range columns {
		position += countLeaves(c.Type)
		if used != all && position > used && slices.Contains(sortedBy, c.Name) {
			properties[statsColumnsProperty] = strconv.Itoa(position)
		}
	}
}

// countLeaves returns as how many columns Spark counts a type. Each field of a struct counts.
func countLeaves(t iceberg.Type) (count int) {
	s, isStruct := t.(*iceberg.StructType)
	if !isStruct {
		return 1
	}
	for _, f := range s.FieldList {
		count += countLeaves(f.Type)
	}
	return count
}
