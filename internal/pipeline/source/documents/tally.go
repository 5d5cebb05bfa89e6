package documents

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// maxListBytes bounds the memory for the rows of one group's lists, each with rowOverhead.
const maxListBytes = 16 << 20

// summary has the aggregates of a group. It does not change.
type summary struct {
	fields     [][]byte // encoded, for each aggregate of the node
	rows       int      // that were read for it, including those that the rules leave out
	isTooLarge bool     // for any document; it has no fields then
}

func (s *summary) size() int {
	size := rowOverhead
	for _, field := range s.fields {
		size += len(field)
	}
	return size
}

// tally computes the aggregates of a group from its rows, which come in any order. It keeps the rows only for a list.
type tally struct {
	read  int // see summary.rows
	count int64

	sums     []*sum   // for each aggregate; nil unless it is a sum or an average with a value
	extremes [][]byte // for each aggregate, the lowest or highest field so far

	listed      []pair
	listedBytes int // of memory
	listBytes   int // in a document
	isTooLarge  bool
}

// input is a column of a row.
type input struct {
	field []byte // encoded
	value connectapi.Value
}

// appendInputs appends the outputs of a row of a grouped node.
func (n *node) appendInputs(dst []input, r *row) []input {
	in := connectapi.NewReader(r.fields)
	for _, a := range n.aggregates {
		if a.function != countOf && a.input == len(dst) { // the outputs are in the order of their first aggregates
			start := in.Offset()
			value := in.Value(a.from.Schema)
			dst = append(dst, input{r.fields[start:in.Offset()], value})
		}
	}
	return dst
}

// size returns about how much memory the tally takes.
func (t *tally) size() int {
	size := t.listedBytes + rowOverhead*len(t.sums)
	for _, field := range t.extremes {
		size += cap(field)
	}
	return size
}

// add adds a row of a node with its inputs. A list may have maxBytes.
func (t *tally) add(n *node, p pair, inputs []input, maxBytes int) error {
	t.count++
	if t.sums == nil {
		t.sums, t.extremes = make([]*sum, len(n.aggregates)), make([][]byte, len(n.aggregates))
	}

	isListed := false
	for i, a := range n.aggregates {
		if err := a.checkInput(p.row); err != nil {
			return err
		}

		switch {
		case a.function == countOf:
		case a.function == listOf:
			isListed, t.listBytes = true, t.listBytes+len(inputs[a.input].field)
		case inputs[a.input].value.IsNull():
		case a.showsValues():
			if in := inputs[a.input]; t.extremes[i] == nil || a.prefers(in, t.extremes[i]) {
				t.extremes[i] = append(t.extremes[i][:0], in.field...)
			}
		default:
			if t.sums[i] == nil {
				t.sums[i] = &sum{}
			}
			if err := t.sums[i].add(a.from, inputs[a.input].value); err != nil {
				return errorAt(a.path, "a value can't be added: %v", err)
			}
		}
	}

	if isListed && !t.isTooLarge {
		t.listed, t.listedBytes = append(t.listed, p), t.listedBytes+len(p.row.fields)+rowOverhead
	}
	if t.listBytes > maxBytes || t.listedBytes > maxListBytes {
		t.listed, t.listedBytes, t.isTooLarge = nil, 0, true
	}
	return nil
}

// prefers reports whether a value replaces an encoded one as the minimum or maximum. Between equal values, such as 1.0 and 1.00,
// the bytes decide.
func (a *aggregate) prefers(in input, field []byte) bool {
	other := connectapi.NewReader(field)
	result := cmp.Or(compareValues(a.from, in.value, other.Value(a.from.Schema)), bytes.Compare(in.field, field))
	if a.function == minOf {
		return result < 0
	}
	return result > 0
}

// compareValues compares two values that are not null. Texts are compared by their bytes, and NaN is above all numbers.
func compareValues(t *table.Type, x, y connectapi.Value) int {
	switch {
	case t.Kind == table.Float32, t.Kind == table.Float64:
		a, _ := x.Float64()
		b, _ := y.Float64()
		if math.IsNaN(a) || math.IsNaN(b) {
			return cmp.Compare(b, a)
		}
		return cmp.Compare(a, b)

	case t.Kind == table.Decimal:
		a, aScale, _ := t.Unscaled(x)
		b, bScale, _ := t.Unscaled(y)
		return shift(connectapi.ParseUnscaled(a), bScale-aScale).Cmp(shift(connectapi.ParseUnscaled(b), aScale-bScale))

	case t.Kind.IsInteger(), t.Unit > 0:
		a, _ := x.Int64()
		b, _ := y.Int64()
		if t.IsUnsigned {
			return cmp.Compare(uint64(a), uint64(b))
		}
		return cmp.Compare(a, b)

	case t.Kind == table.String, t.Kind == table.Enum:
		return bytes.Compare(x.Encoded(), y.Encoded())
	}
	return orderValueOf(t, tablescan.AppendValue([]byte{}, t, x)).compare(orderValueOf(t, tablescan.AppendValue([]byte{}, t, y)))
}

// summarize returns the aggregates of the rows that were added. top is the grouped node, or its through node.
func (t *tally) summarize(top *node) *summary {
	if t.isTooLarge {
		return &summary{rows: t.read, isTooLarge: true}
	}
	slices.SortFunc(t.listed, top.comparePairs)

	n, s := top.leaf(), &summary{rows: t.read}
	for i, a := range n.aggregates {
		var field []byte
		switch {
		case a.function == countOf:
			field = connectapi.AppendInt(nil, t.count)
		case a.function == listOf:
			field = t.appendList(nil, n, a)
		case t.count == 0, t.sums[i] == nil && t.extremes[i] == nil:
			field = connectapi.AppendNull(nil)
		case t.sums[i] != nil:
			field = t.sums[i].appendResult(nil, a)
		case a.from.Schema.Optional():
			field = t.extremes[i]
		default:
			field = append(connectapi.AppendNotNull(nil), t.extremes[i]...)
		}
		s.fields = append(s.fields, field)
	}
	return s
}

func (t *tally) appendList(dst []byte, n *node, a *aggregate) []byte {
	if len(t.listed) > 0 {
		dst = connectapi.AppendBlock(dst, len(t.listed))
	}

	var inputs []input
	for _, p := range t.listed {
		inputs = n.appendInputs(inputs[:0], p.row)
		dst = append(dst, inputs[a.input].field...)
	}
	return connectapi.AppendEnd(dst)
}
