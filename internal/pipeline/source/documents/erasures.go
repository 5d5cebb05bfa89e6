package documents

import (
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests/erasures"
)

// Locate adds to a place where the documents have the rows of a table with some keys, which are given as the source
// has them.
func (p *Plan) Locate(place *erasures.Place, table tablestream.Name, keys []map[string]string) error {
	for _, n := range p.nodes {
		if n.table.Name != table {
			continue
		}
		if n.isGrouped {
			for _, a := range n.leaf().aggregates {
				if a.showsValues() {
					place.Keyless = append(place.Keyless, a.path)
				}
			}
			continue
		}

		match := erasures.Match{Path: strings.Split(n.path, ".")[1:], Fields: p.keyFields(n)}
		if match.Fields == nil {
			place.Keyless = append(place.Keyless, n.path)
			continue
		}

		projection := p.rules.ApplyAlone(&n.table.Table).Projections[0]
		for _, given := range keys {
			key, err := projection.ReplicatedKey(given)
			if err != nil {
				return err
			}
			match.Keys = append(match.Keys, key)
		}
		place.Matches = append(place.Matches, match)
	}
	return nil
}

// keyFields returns where the documents have the key of a node's rows, or nil if they lack a part of it.
func (p *Plan) keyFields(n *node) (fields []erasures.Field) {
	replicated := p.rules.ApplyAlone(&n.table.Table)
	for _, output := range replicated.Definition.Key {
		c := replicated.Definition.Columns[output]
		field := erasures.Field{Name: c.Name, RenamedFrom: c.RenamedFrom}
		if !slices.Contains(n.outputs, output) {
			field = erasures.Field{Name: p.joinField(n, replicated.Projections[0].SourceOf(output)), IsOfParent: true}
		}
		if field.Name == "" {
			return nil
		}
		fields = append(fields, field)
	}
	return fields
}

// joinField returns the field of the enclosing row that has exactly the value of a node's column, or "".
func (p *Plan) joinField(n *node, column int) string {
	at := slices.Index(n.columns, column)
	if at < 0 || n.parent == nil || n.ignoresCase || n.ignoresPadding {
		return ""
	}

	parent := p.rules.ApplyAlone(&n.parent.table.Table)
	for _, output := range n.parent.outputs {
		if parent.Projections[0].SourceOf(output) == n.parentColumns[at] {
			return parent.Definition.Columns[output].Name
		}
	}
	return ""
}
