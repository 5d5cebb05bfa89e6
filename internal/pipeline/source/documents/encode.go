package documents

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// rowsFor returns the rows of a node that belong to a value of its parent. Since a collation may tell apart what fold does not,
// the exact spelling is preferred.
func (f foundRows) rowsFor(n *node, value tablescan.Tuple) []*row {
	rows := f.byValue[n.fold(value)]
	if !n.ignoresCase {
		return rows
	}

	if n.isMany {
		return slices.DeleteFunc(slices.Clone(rows), func(r *row) bool { return r.value != value && f.wanted[r.value] })
	}
	if i := slices.IndexFunc(rows, func(r *row) bool { return r.value == value }); i >= 0 {
		return rows[i : i+1]
	}
	return rows
}

// encode returns the document of a root, or nil.
func (b *Builder) encode(r root) []byte {
	b.originals, b.embeddedOriginals, b.lossyColumns = b.originals[:0], nil, nil
	if r.row != nil && !r.isTooLarge {
		b.hasLargeField = false
		b.document = b.appendObject(b.document[:0], b.plan.nodes[0], r.row)
		b.document = b.plan.vectors.Append(b.document, 0, nil)
		r.isTooLarge = b.hasLargeField || len(b.document) > b.plan.Spec.Limit
	}
	if r.row != nil && !r.isTooLarge {
		b.addEmbeddedOriginals()
		r.isTooLarge = len(b.document)+len(b.originals) > b.plan.Spec.Limit
	}
	if b.LeftOut != nil {
		b.LeftOut.note(r.isTooLarge, func() string { return b.describeKey(r.key) })
	}
	if r.row == nil || r.isTooLarge {
		return nil
	}
	return b.document
}

func (b *Builder) describeKey(key []byte) string {
	var parts []string
	in := connectapi.NewReader(key)
	for _, f := range b.plan.Definition.KeySchema().Fields() {
		parts = append(parts, f.Name+"="+string(tablescan.AppendValue(nil, table.TypeOf(f.Schema), in.Value(f.Schema))))
	}
	return fmt.Sprintf("%.200s", strings.Join(parts, ", "))
}

// appendObject appends a row with all that it embeds. It gives up once the document is too large.
func (b *Builder) appendObject(dst []byte, n *node, r *row) []byte {
	dst = append(dst, r.fields...)
	if len(r.originals) > 0 {
		b.noteOriginals(r)
	}

	for i, field := range n.embedded {
		b.place = append(b.place, len(n.outputs)+i)
		child, value := n.children[field.child], r.links[field.child]
		switch f := b.found[child.index]; {
		case child.isGrouped && f.summaries[value].isTooLarge:
			b.hasLargeField = true
		case child.isGrouped:
			dst = append(dst, f.summaries[value].fields[field.aggregate]...)
		case child.isMany:
			dst = b.appendArray(dst, child, f.rowsFor(child, value))
		default:
			dst = b.appendOptional(dst, child, f.rowsFor(child, value))
		}
		b.place = b.place[:len(b.place)-1]
	}
	return dst
}

// appendOptional appends the first of some rows, or null.
func (b *Builder) appendOptional(dst []byte, n *node, rows []*row) []byte {
	if len(rows) == 0 {
		return connectapi.AppendNull(dst)
	}
	return b.appendObject(connectapi.AppendNotNull(dst), n, rows[0])
}

func (b *Builder) appendArray(dst []byte, n *node, rows []*row) []byte {
	if n.isThrough {
		n, rows = n.children[0], b.rowsThrough(n, rows)
	} else {
		slices.SortFunc(rows, func(x, y *row) int { return cmp.Or(compareOrder(n.order, x, y), compareContent(x, y)) })
	}

	if len(rows) > 0 {
		dst = connectapi.AppendBlock(dst, len(rows))
	}
	for i := 0; i < len(rows) && len(dst) <= b.plan.Spec.Limit; i++ {
		b.place = append(b.place, i)
		dst = b.appendObject(dst, n, rows[i])
		b.place = b.place[:len(b.place)-1]
	}
	return connectapi.AppendEnd(dst)
}

// rowsThrough returns the rows that those of a through table lead to, in their order.
func (b *Builder) rowsThrough(through *node, links []*row) (rows []*row) {
	const maxPairs = 1 << 20 // each link can lead to many rows, so the memory of the rows does not bound the pairs

	var pairs []pair
	n := through.children[0]
	for _, link := range links {
		for _, r := range b.found[n.index].rowsFor(n, link.links[0]) {
			pairs = append(pairs, pair{link, r})
		}
		if len(pairs) > maxPairs {
			b.hasLargeField = true
			return nil
		}
	}

	slices.SortFunc(pairs, through.comparePairs)
	for _, p := range pairs {
		rows = append(rows, p.row)
	}
	return rows
}
