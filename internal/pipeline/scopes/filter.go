package scopes

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Filter is a scope for the columns of one definition. It is safe for concurrent use.
type Filter struct {
	Shards []string // the sorted values that the first column may have; empty if it may have any
	Column int      // the index of the column whose value must be one of the Values, or -1
	Type   *table.Type
	tablestream.Values
}

// NewFilter returns the filter of a scope. Its error is a clause that says why the table can't have the scope.
func NewFilter(s *tablestream.Scope, d *tablestream.Definition) (*Filter, error) {
	f := &Filter{Shards: s.Shards, Values: s.Values}
	f.Column = slices.IndexFunc(d.Columns, func(c tablestream.Column) bool { return c.ID == s.Column })
	switch {
	case len(s.Shards) > 0 && d.Columns[0].ID != streamspec.ShardColumn:
		return nil, errors.New("it is no longer merged")
	case s.Column == "":
		return f, nil
	case f.Column < 0:
		return nil, errors.New("it no longer has its partitioning column")
	}

	c := d.Columns[f.Column]
	f.Type = table.TypeOf(c.Schema.Schema)
	isWholeNumber := f.Type.Kind.IsInteger() || f.Type.Kind == table.Decimal && f.Type.HasScale && f.Type.Scale == 0
	switch {
	case len(d.Key) > 0 && !slices.Contains(d.Key, f.Column):
		return nil, fmt.Errorf("its key lacks the partitioning column %s", c.Name)
	case !isWholeNumber && !f.Type.Kind.HasDate() || c.NeedsOriginals:
		return nil, fmt.Errorf("its partitioning column %s has the type %s", c.Name, f.Type)
	}
	return f, nil
}

// usualTimes are the times that every field and every target stores unchanged, and that none uses in the place of an unusual
// time. They begin on the second day of 1970, since the first may stand for a zero date.
var usualTimes = tablestream.ValuesIn(tablestream.Span{
	time.Date(1970, 1, 2, 0, 0, 0, 0, time.UTC).UnixMicro(),
	time.Date(2262, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro() - 1,
})

// Fit widens a scope so that the source, the engine and each target agree on its rows. The bounds become whole seconds or days,
// and a scope that has any unusual time gets all of them.
func Fit(s tablestream.Scope, d *tablestream.Definition) (*tablestream.Scope, error) {
	f, err := NewFilter(&s, d)
	if err != nil || f.Column < 0 || !f.Type.Kind.HasDate() {
		return s.Union(nil), err
	}

	unit, unusual := time.Second.Microseconds(), usualTimes.Complement()
	if f.Type.Kind == table.Date {
		unit = (24 * time.Hour).Microseconds()
	}
	var spans []tablestream.Span
	for _, span := range f.Without(unusual).Spans {
		spans = append(spans, tablestream.Span{span[0] / unit * unit, (span[1]/unit+1)*unit - 1})
	}

	s.Values = tablestream.ValuesIn(spans...)
	if !f.Without(usualTimes).IsEmpty() {
		s.Values = s.Values.Union(unusual)
	}
	return s.Union(nil), nil
}

// Columns returns the indexes of the columns that decide whether a row belongs to the scope, in ascending order.
func (f *Filter) Columns() (indexes []int) {
	if len(f.Shards) > 0 {
		indexes = append(indexes, 0)
	}
	if f.Column >= 0 {
		indexes = append(indexes, f.Column)
	}
	return indexes
}

// HasShard reports whether rows of a shard may belong to the scope.
func (f *Filter) HasShard(shard string) bool {
	_, isListed := slices.BinarySearch(f.Shards, shard)
	return isListed || len(f.Shards) == 0
}

// HasNumber reports whether a number is one of the Values.
func (f *Filter) HasNumber(n int64) bool { return f.Overlaps(tablestream.Span{n, n}) }

// HasText reports whether a row may belong to the scope, given its canonical text in one column. Nil stands for null.
func (f *Filter) HasText(column int, text []byte) bool {
	switch {
	case column != f.Column:
		return column != 0 || f.HasShard(string(text))
	case text == nil:
		return f.HasNull
	case !f.Type.Kind.HasDate():
		// ParseInt returns the nearest int64 for a larger number. That is right here, since a span without a bound reaches to
		// that limit.
		n, _ := strconv.ParseInt(string(text), 10, 64)
		return f.HasNumber(n)
	}

	at, _, err := table.ParseTimestamp(string(text))
	if err != nil || at.Year() < 1 || at.Year() > 9999 {
		return f.HasNull
	}
	return f.HasNumber(at.UnixMicro())
}

// HasChange reports whether the row of a change belongs to the scope.
func (f *Filter) HasChange(d *tablestream.Definition, c *streamformat.Change) bool {
	isKey, count := c.Op == streamformat.Delete && len(d.Key) > 0, max(f.Column, 0)+1
	if isKey {
		count = len(d.Key)
	}

	in := connectapi.NewReader(c.Row)
	for column := range count {
		if isKey {
			column = d.Key[column]
		}

		v := in.Value(d.Columns[column].Schema.Schema)
		text := v.Encoded()
		if column == f.Column && text != nil {
			text = tablescan.AppendValue(nil, f.Type, v)
		}
		if !f.HasText(column, text) {
			return false
		}
	}
	return true
}
