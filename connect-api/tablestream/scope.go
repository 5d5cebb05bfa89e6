package tablestream

import (
	"cmp"
	"math"
	"slices"
)

// A scope has at most so many shards and spans. It grows instead, since it may always be too wide.
const maxScopeShards, maxScopeSpans = 1000, 100

// Scope is a set of rows that a source and a target can both tell by their values. A row belongs to it if it has one of the
// Shards, and its Column has one of the Values. The zero value has all rows. A scope is never changed.
type Scope struct {
	Shards []string `json:"shards,omitempty"` // sorted values of streamspec.ShardColumn; none: any
	Column string   `json:"column,omitempty"` // the ID of a column with integers, dates or timestamps; empty: Values is not used
	Values

	// NeedsValidDates is true if the scope may miss rows with dates that no calendar has, such as MySQL's 2001-02-00.
	NeedsValidDates bool `json:"valid_dates,omitempty"`
}

// Values is a set of a column's values. A date or a timestamp counts in microseconds since 1970.
type Values struct {
	Spans   []Span `json:"spans,omitempty"` // in ascending order, and with gaps between them
	HasNull bool   `json:"null,omitempty"`
}

// Span has its two numbers and those between them. The limits of int64 also stand for all numbers beyond them.
type Span [2]int64

// ValuesIn returns the values of some spans, which may overlap or be empty.
func ValuesIn(spans ...Span) (v Values) {
	for _, s := range slices.SortedFunc(slices.Values(spans), func(a, b Span) int { return cmp.Compare(a[0], b[0]) }) {
		switch last := len(v.Spans) - 1; {
		case s[0] > s[1]:
		case last >= 0 && (s[0] <= v.Spans[last][1] || s[0]-1 == v.Spans[last][1]):
			v.Spans[last][1] = max(v.Spans[last][1], s[1])
		default:
			v.Spans = append(v.Spans, s)
		}
	}
	return v
}

// IsEmpty reports whether there are no values.
func (v Values) IsEmpty() bool { return len(v.Spans) == 0 && !v.HasNull }

// Overlaps reports whether one of the values is in a span.
func (v Values) Overlaps(s Span) bool {
	i, _ := slices.BinarySearchFunc(v.Spans, s[0], func(own Span, low int64) int { return cmp.Compare(own[1], low) })
	return i < len(v.Spans) && v.Spans[i][0] <= s[1]
}

// Union returns the values of both sets.
func (v Values) Union(other Values) Values {
	both := ValuesIn(slices.Concat(v.Spans, other.Spans)...)
	both.HasNull = v.HasNull || other.HasNull
	return both
}

// Complement returns all other values.
func (v Values) Complement() Values {
	others, next := Values{HasNull: !v.HasNull}, int64(math.MinInt64)
	for _, s := range v.Spans {
		if s[0] > next {
			others.Spans = append(others.Spans, Span{next, s[0] - 1})
		}
		if s[1] == math.MaxInt64 {
			return others
		}
		next = s[1] + 1
	}
	others.Spans = append(others.Spans, Span{next, math.MaxInt64})
	return others
}

// Without returns the values that another set lacks.
func (v Values) Without(other Values) Values { return v.Complement().Union(other).Complement() }

// IsWhole reports whether the scope has all rows.
func (s *Scope) IsWhole() bool { return len(s.Shards) == 0 && s.Column == "" }

// Union returns a scope of bounded size with at least the rows of two. Here nil stands for no rows.
func (s *Scope) Union(other *Scope) *Scope {
	s, other = cmp.Or(s, other), cmp.Or(other, s)
	if s == nil {
		return nil
	}

	both := &Scope{}
	shards := slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.Shards, other.Shards))))
	if len(s.Shards) > 0 && len(other.Shards) > 0 && len(shards) <= maxScopeShards {
		both.Shards = shards
	}
	if s.Column == "" || s.Column != other.Column {
		return both
	}

	both.Column, both.Values = s.Column, s.Values.Union(other.Values)
	both.NeedsValidDates = s.NeedsValidDates || other.NeedsValidDates
	if spans := both.Spans; len(spans) > maxScopeSpans {
		both.Spans = []Span{{spans[0][0], spans[len(spans)-1][1]}}
	}
	return both
}

// Without returns a scope with at least those rows that another lacks. In s and in the result, nil stands for no rows.
func (s *Scope) Without(other *Scope) *Scope {
	if s == nil {
		return nil
	}

	shards := slices.DeleteFunc(slices.Clone(s.Shards), func(shard string) bool { return slices.Contains(other.Shards, shard) })
	values := s.Values.Without(other.Values)
	coversShards := len(other.Shards) == 0 || len(s.Shards) > 0 && len(shards) == 0
	coversValues := other.Column == "" || other.Column == s.Column && values.IsEmpty()

	rest := *s
	switch {
	case coversShards && coversValues:
		return nil
	case coversValues:
		rest.Shards = shards
	case coversShards && other.Column == s.Column:
		rest.Values = values
	}
	return &rest
}
