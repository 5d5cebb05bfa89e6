package tablestate

import (
	"cmp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
)

// Past records in which hidden columns a table may still have clear values, from before the rules hid them. A Past is never
// changed, so a copy of a state is independent.
type Past struct {
	Clean  []string `json:"clean,omitempty"`  // the hidden columns of which the table has no clear value, as keysOf names them
	Hashed []string `json:"hashed,omitempty"` // the columns that may have hashes, beside any clear values

	// Dropped has the last columns that a lake's mirror has dropped before they were hidden. Its files may still have their values.
	Dropped []string `json:"dropped,omitempty"`

	// HasClearVersions says that earlier versions of a lake's table have clear values of hidden columns.
	HasClearVersions bool `json:"clear_versions,omitempty"`
}

// HasClearVersions reports whether earlier versions of the table wait to be purged.
func (s *State) HasClearVersions() bool { return s.Past != nil && s.Past.HasClearVersions }

// keysOf returns a text for each name of a hidden column, or of its hidden field.
func keysOf(h tablestream.HiddenColumn) (keys []string) {
	for _, name := range h.Names {
		if len(h.Fields) == 0 {
			keys = append(keys, strings.ToLower(strings.TrimSuffix(name+"\n"+h.Shards, "\n")))
		}
		for _, field := range h.Fields {
			keys = append(keys, strings.ToLower(name+"\n\n"+field))
		}
	}
	return keys
}

func hasAny(keys []string, h tablestream.HiddenColumn) bool {
	return slices.ContainsFunc(keysOf(h), func(key string) bool { return slices.Contains(keys, key) })
}

// Unsettled returns those of some hidden columns of which the table may have clear values. p may be nil.
func (p *Past) Unsettled(hidden []tablestream.HiddenColumn) []tablestream.HiddenColumn {
	return slices.DeleteFunc(slices.Clone(hidden), func(h tablestream.HiddenColumn) bool {
		return h.How == tablestream.Waiting || p != nil && hasAny(p.Clean, h)
	})
}

// Within returns the past of a table with a shape. A column that was sent is not clean just because it has taken a hidden name.
// p may be nil.
func (p *Past) Within(live *shapes.Shape, hidden []tablestream.HiddenColumn) *Past {
	for _, h := range hidden {
		wasSent := func(id int) bool {
			own := h
			own.Names = []string{live.Columns[live.IndexOf(id)].NameInRules()}
			return !hasAny(p.Clean, own)
		}
		if p != nil && slices.ContainsFunc(live.ColumnsOf(h), wasSent) {
			next := *p
			next.Clean = slices.DeleteFunc(slices.Clone(p.Clean), func(key string) bool { return slices.Contains(keysOf(h), key) })
			p = &next
		}
	}
	return p
}

// HasHashesIn reports whether the table may have hashes in a column.
func (p *Past) HasHashesIn(h tablestream.HiddenColumn) bool { return hasAny(p.Hashed, h) }

// Following returns the past of a table that follows a definition with some hidden columns, and still has its clear values. A
// column that is no longer hidden gets clear values again. p may be nil.
func (p *Past) Following(hidden []tablestream.HiddenColumn) *Past {
	next := &Past{}
	if p != nil {
		next.Hashed, next.Dropped, next.HasClearVersions = p.Hashed, p.Dropped, p.HasClearVersions
	}

	for _, h := range hidden {
		if p != nil && hasAny(p.Clean, h) {
			next.Clean = withKeys(next.Clean, h)
		}
		if h.How == tablestream.Hashed {
			next.Hashed = withKeys(next.Hashed, h)
		}
	}
	return next
}

// Settled is like Following for a table that has no clear values of those columns.
func (p *Past) Settled(hidden []tablestream.HiddenColumn) *Past {
	next := p.Following(hidden)
	for _, h := range next.Unsettled(hidden) {
		next.Clean = withKeys(next.Clean, h)
	}
	return next
}

// WithHashesIn returns the past of a table that has got hashes in a column.
func (p *Past) WithHashesIn(h tablestream.HiddenColumn) *Past {
	next := *p
	next.Hashed = withKeys(p.Hashed, h)
	return &next
}

// Hides reports whether the table has followed rules that hide a column. p may be nil.
func (p *Past) Hides(column string) bool {
	h := tablestream.HiddenColumn{Names: []string{column}}
	return p != nil && (hasAny(p.Clean, h) || hasAny(p.Hashed, h))
}

// HasDropped reports whether a hidden column is among Dropped.
func (p *Past) HasDropped(h tablestream.HiddenColumn) bool {
	return slices.ContainsFunc(p.Dropped, h.HasName)
}

// WithDropped returns the past of a table that drops some columns. p may be nil.
func (p *Past) WithDropped(names []string) *Past {
	const maxNames = 200
	next := *cmp.Or(p, &Past{})
	isRepeated := func(name string) bool { return slices.Contains(names, name) }
	all := append(slices.DeleteFunc(slices.Clone(next.Dropped), isRepeated), names...)
	next.Dropped = all[max(len(all)-maxNames, 0):]
	return &next
}

// WithClearVersions returns the past with another HasClearVersions.
func (p *Past) WithClearVersions(hasAny bool) *Past {
	next := *p
	next.HasClearVersions = hasAny
	return &next
}

func withKeys(keys []string, h tablestream.HiddenColumn) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(keys, keysOf(h)))))
}
