package access

import (
	"net/netip"
	"slices"
	"strings"
)

// ruleIndex finds the rules of one subject for a resource, in a time that depends on the length of the name and not on the
// number of rules. It is a radix tree for each type of resources, and does not change once it is built.
//
// Most of a lookup's time goes into fetching memory. So all nodes are in one slice, and all labels are in another. A node
// finds a child without a search: it has a table for the bytes from the lowest to the highest that its children begin with.
type ruleIndex struct {
	nodes     []node   // the first ones are the roots, by type
	children  []uint32 // indexes of nodes; 0: none
	labels    []byte
	byAddress [][]addressGrant // the first is empty

	hasAllows bool
}

// node is a node of the tree of names. Its name is that of its parent, followed by its label.
type node struct {
	label    span // of labels
	children span // its table in ruleIndex.children
	lowest   byte // the byte for which the first entry of that table stands

	exact     verdict // of the rules for this name that apply to all addresses
	prefix    verdict // of those for all names that begin with it
	byAddress uint32  // where ruleIndex.byAddress has the other rules
}

type span struct{ from, to uint32 }

// addressGrant is what a rule says that applies only to some addresses.
type addressGrant struct {
	verdict
	from     netip.Prefix
	isPrefix bool
}

// verdict is what some rules allow and deny.
type verdict struct {
	allowed, denied operationSet
	allowedExactly  operationSet // by rules with the exact name
}

func (v *verdict) add(other verdict) {
	v.allowed |= other.allowed
	v.denied |= other.denied
	v.allowedExactly |= other.allowedExactly
}

func newRuleIndex(rules []Rule) *ruleIndex {
	x := &ruleIndex{
		nodes:     make([]node, resourceTypes),
		byAddress: make([][]addressGrant, 1),
	}

	var byType [resourceTypes][]Rule
	for _, rule := range rules {
		if rule.isForAnyName() {
			rule.Name, rule.IsPrefix = "", true
		}
		byType[rule.Type] = append(byType[rule.Type], rule)
		x.hasAllows = x.hasAllows || !rule.IsDenial
	}

	for root, rules := range byType {
		slices.SortFunc(rules, func(a, b Rule) int { return strings.Compare(a.Name, b.Name) })
		x.fill(uint32(root), rules, 0)
	}
	return x
}

// fill builds the tree below a node, whose name has so many bytes. The rules are those that begin with it, sorted by name.
func (x *ruleIndex) fill(at uint32, rules []Rule, length int) {
	for ; len(rules) > 0 && len(rules[0].Name) == length; rules = rules[1:] {
		x.addRule(&x.nodes[at], rules[0])
	}

	var branches [][]Rule // by their next byte
	for len(rules) > 0 {
		end := 1
		for end < len(rules) && rules[end].Name[length] == rules[0].Name[length] {
			end++
		}
		branches, rules = append(branches, rules[:end]), rules[end:]
	}

	if len(branches) == 0 {
		return
	}

	lowest, highest := branches[0][0].Name[length], branches[len(branches)-1][0].Name[length]
	table := uint32(len(x.children))
	x.children = append(x.children, make([]uint32, int(highest-lowest)+1)...)
	x.nodes[at].children, x.nodes[at].lowest = span{table, uint32(len(x.children))}, lowest

	for _, branch := range branches {
		label, child := commonPrefix(branch[0].Name, branch[len(branch)-1].Name)[length:], uint32(len(x.nodes))
		x.nodes = append(x.nodes, node{label: span{uint32(len(x.labels)), uint32(len(x.labels) + len(label))}})
		x.labels = append(x.labels, label...)
		x.children[table+uint32(label[0]-lowest)] = child
		x.fill(child, branch, length+len(label))
	}
}

func commonPrefix(a, b string) string {
	n := 0
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return a[:n]
}

func (x *ruleIndex) addRule(n *node, rule Rule) {
	var v verdict
	switch {
	case rule.IsDenial:
		v.denied = rule.operations()
	case rule.IsPrefix:
		v.allowed = rule.operations()
	default:
		v.allowed, v.allowedExactly = rule.operations(), rule.operations()
	}

	switch from, _ := rule.addresses(); {
	case from.IsValid():
		if n.byAddress == 0 {
			n.byAddress, x.byAddress = uint32(len(x.byAddress)), append(x.byAddress, nil)
		}
		x.byAddress[n.byAddress] = append(x.byAddress[n.byAddress], addressGrant{v, from, rule.IsPrefix})
	case rule.IsPrefix:
		n.prefix.add(v)
	default:
		n.exact.add(v)
	}
}

// lookUp returns what the rules say about a resource, for a client at an address.
func (x *ruleIndex) lookUp(t ResourceType, name string, source netip.Addr) (v verdict) {
	for n := &x.nodes[t]; ; {
		v.add(n.prefix)
		if n.byAddress != 0 {
			for _, grant := range x.byAddress[n.byAddress] {
				if (grant.isPrefix || name == "") && grant.from.Contains(source) {
					v.add(grant.verdict)
				}
			}
		}
		if name == "" {
			v.add(n.exact)
			return v
		}

		i := n.children.from + uint32(name[0]-n.lowest) // a lower byte wraps around to beyond the table
		if i >= n.children.to || x.children[i] == 0 {
			return v
		}
		n = &x.nodes[x.children[i]]

		label := x.labels[n.label.from:n.label.to]
		if len(label) > 1 && (len(name) < len(label) || name[:len(label)] != string(label)) {
			return v
		}
		name = name[len(label):]
	}
}
