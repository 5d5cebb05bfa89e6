package documents

import (
	"cmp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

// forDigest returns the spec as it enters epochs. The targets of stored pipelines have epochs in which a missing max_bytes counts as
// 1 MiB, and any other number would resync all their documents.
func (s *Spec) forDigest() Spec {
	spec := *s
	spec.MaxBytes = cmp.Or(spec.MaxBytes, 1<<20)
	return spec
}

// digestOfValues returns the value for [Plan.ValuesID].
func (p *planner) digestOfValues() string {
	spec := p.Spec.forDigest()
	spec.Content, spec.IndexSettings = spec.withoutMappings(), nil

	identity := slices.Clone(p.identity)
	for i, part := range identity {
		if schema, isSchema := part.(tablestream.Schema); isSchema {
			identity[i] = columntypes.DescribeValues(schema.Schema)
		}
	}
	if p.vectors != nil {
		identity = append(identity, p.vectors.Identity)
	}
	return rules.Digest(spec, identity)
}

func (c Content) withoutMappings() Content {
	embed := map[string]*Embedding{}
	for name, e := range c.Embed {
		plain := *e
		plain.Content = e.withoutMappings()
		embed[name] = &plain
	}

	c.Embed, c.Mapping = embed, nil
	return c
}

// listFieldIDs returns the value for [streamformat.Header.FieldIDs].
func (p *planner) listFieldIDs() string {
	const idLength = 8

	byPath := map[string]string{}
	for _, n := range p.nodes {
		for _, output := range n.outputs {
			c := p.replicated[n.index].Definition.Columns[output]
			byPath[n.path+"."+c.Name] = rules.Digest(n.table.Epoch, c.ID)[:idLength]
		}
	}

	joins := map[string]string{} // a through table has the path of its child
	for _, n := range p.nodes[1:] {
		enclosing := n.parent.table.idsOf(n.parentColumns)
		joins[n.path] = rules.Digest(joins[n.path], n.table.Epoch, n.table.idsOf(n.columns), enclosing)[:idLength]
	}

	for _, n := range p.nodes {
		for _, a := range n.aggregates {
			column := ""
			if a.function != countOf {
				column = p.replicated[n.index].Definition.Columns[n.outputs[a.input]].ID
			}
			byPath[a.path] = rules.Digest(joins[n.path], a.function, column)[:idLength]
		}
	}

	var ids []string
	var add func(path string, row *connectapi.Schema)
	add = func(path string, row *connectapi.Schema) {
		for _, f := range row.Fields() {
			path := path + "." + f.Name
			if embedded := cmp.Or(f.Schema.Elem(), f.Schema); embedded.Name() == tablestream.EmbeddedName {
				ids = append(ids, joins[path])
				add(path, embedded)
			} else {
				ids = append(ids, byPath[path])
			}
		}
	}
	add(p.Spec.Name, p.Definition.RowSchema())
	return strings.Join(ids, ",")
}
