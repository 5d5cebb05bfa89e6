package documents

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

// addVectors adds the columns of the spec's vectors to the definition, which has all other fields.
func (p *planner) addVectors(root *node) error {
	compiled, err := p.rules.CompileVectors(p.Spec.Vectors)
	if err != nil || len(compiled) == 0 {
		return err
	}

	d, first := p.Definition, len(p.Definition.Columns)
	p.vectors, err = compiled.Bind(d, rules.VectorInputs{
		PresentName: root.table.presentName,
		MayReveal: func(field int) bool {
			if field < len(root.outputs) {
				return p.outputMayReveal(root, root.outputs[field])
			}
			return p.mayReveal(root.children[root.embedded[field-len(root.outputs)].child])
		},
	})
	if err != nil {
		return err
	}

	d.Epoch = rules.Digest(d.Epoch, p.vectors.Identity)
	for i := first; i < len(d.Columns); i++ {
		c := &d.Columns[i]
		c.Schema.Schema = withParameter(c.Schema.Schema, tablestream.MappingParameter, p.Spec.Mapping[c.Name])
	}
	return nil
}

// mayReveal reports whether the rows of a node, or rows within them, have a column that was added from a hidden one.
func (p *planner) mayReveal(n *node) bool {
	return slices.ContainsFunc(n.children, p.mayReveal) ||
		slices.ContainsFunc(n.outputs, func(output int) bool { return p.outputMayReveal(n, output) })
}

func (p *planner) outputMayReveal(n *node, output int) bool {
	return p.rules.MayReveal(&n.table.Table, p.replicated[n.index].Projections[0], output)
}
