package access

import (
	"bytes"
	"net/netip"
	"strings"
)

// ruleIndex finds the rules of one subject for a resource, in a time that depends on the length of the name and not on the
// number of rules. It is a radix tree for each type of resources, and does not change once it is built.
type ruleIndex struct {
	roots     [resourceTypes]node
	hasAllows bool
}

// node stands for a name: that of its parent, followed by its label.
type node struct {
	label      string
	firstBytes []byte // of the labels of the children
	children   []*node

	exact  *grants // of the rules for this name; nil: there are none
	prefix *grants // of the rules for all names that begin with it
}

// grants is what the rules for one name or prefix say.
type grants struct {
	verdict           // of those that apply to all addresses
	byAddress []grant // the others
}

type grant struct {
	verdict
	from netip.Prefix
}

// verdict is what some rules allow and deny.
type verdict struct{ allowed, denied operationSet }

func (v *verdict) add(other verdict) {
	v.allowed |= other.allowed
	v.denied |= other.denied
}

func newRuleIndex(rules map[string]Rule) *ruleIndex {
	index := &ruleIndex{}
	for _, rule := range rules {
		index.add(rule)
	}
	return index
}

func (x *ruleIndex) add(rule Rule) {
	var slot **grants
	switch root := &x.roots[rule.Type]; {
	case rule.isForAnyName():
		slot = &root.prefix
	case rule.IsPrefix:
		slot = &root.insert(rule.Name).prefix
	default:
		slot = &root.insert(rule.Name).exact
	}
	if *slot == nil {
		*slot = &grants{}
	}

	v := verdict{allowed: rule.operations()}
	if rule.IsDenial {
		v = verdict{denied: rule.operations()}
	}
	x.hasAllows = x.hasAllows || !rule.IsDenial

	if from, _ := rule.addresses(); from.IsValid() {
		(*slot).byAddress = append((*slot).byAddress, grant{v, from})
	} else {
		(*slot).add(v)
	}
}

// insert returns the node for a name below n, and creates it if it is missing.
func (n *node) insert(name string) *node {
	for name != "" {
		i := bytes.IndexByte(n.firstBytes, name[0])
		if i < 0 {
			leaf := &node{label: name}
			n.firstBytes, n.children = append(n.firstBytes, name[0]), append(n.children, leaf)
			return leaf
		}

		child := n.children[i]
		common := commonLength(name, child.label)
		if common < len(child.label) { // the name leaves the label, or ends within it
			fork := &node{label: name[:common], firstBytes: []byte{child.label[common]}, children: []*node{child}}
			child.label = child.label[common:]
			n.children[i], child = fork, fork
		}
		n, name = child, name[common:]
	}
	return n
}

func commonLength(a, b string) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// lookUp returns what the rules say about a resource, for a client at an address.
func (x *ruleIndex) lookUp(t ResourceType, name string, source netip.Addr) (v verdict) {
	for n := &x.roots[t]; ; {
		if n.prefix != nil {
			v.add(n.prefix.from(source))
		}
		if name == "" {
			if n.exact != nil {
				v.add(n.exact.from(source))
			}
			return v
		}

		i := bytes.IndexByte(n.firstBytes, name[0])
		if i < 0 {
			return v
		}
		n = n.children[i]
		if len(n.label) > 1 && !strings.HasPrefix(name, n.label) {
			return v
		}
		name = name[len(n.label):]
	}
}

func (g *grants) from(source netip.Addr) verdict {
	v := g.verdict
	for i := range g.byAddress {
		if g.byAddress[i].from.Contains(source) {
			v.add(g.byAddress[i].verdict)
		}
	}
	return v
}
