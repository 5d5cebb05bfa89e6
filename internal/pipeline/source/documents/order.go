package documents

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"

	"github.com/penstockio/penstock/connect-api/table"
)

// orderValue is a value by which rows are sorted. Null is lowest, and texts are compared by their bytes.
type orderValue struct {
	isSet  bool
	number float64
	text   string
}

func orderValueOf(t *table.Type, text []byte) orderValue {
	v := orderValue{isSet: text != nil}
	switch {
	case t.Kind.IsNumber():
		// Numbers that have the same double have as many digits, with rare exceptions.
		if v.number, _ = strconv.ParseFloat(string(text), 64); v.number >= 1<<53 || v.number <= -1<<53 || t.Kind == table.Decimal {
			v.text = string(text)
		}
	case t.Kind == table.Instant:
		v.text = string(bytes.TrimSuffix(text, []byte("Z"))) // it would sort after a fraction
	default:
		v.text = string(text)
	}
	return v
}

func (v orderValue) compare(other orderValue) int {
	switch {
	case v.isSet != other.isSet && v.isSet:
		return 1
	case v.isSet != other.isSet:
		return -1
	case v.number < 0:
		return cmp.Or(cmp.Compare(v.number, other.number), cmp.Compare(other.text, v.text))
	}
	return cmp.Or(cmp.Compare(v.number, other.number), cmp.Compare(v.text, other.text))
}

// firstDifference compares two rows, and returns the rank of the column that decides.
func firstDifference(order []orderColumn, x, y *row) (result, rank int) {
	for i, o := range order {
		if result = x.order[i].compare(y.order[i]); result != 0 && o.isDescending {
			return -result, o.rank
		} else if result != 0 {
			return result, o.rank
		}
	}
	return 0, 0
}

func compareOrder(order []orderColumn, x, y *row) int {
	result, _ := firstDifference(order, x, y)
	return result
}

// compareContent orders the rows of a table without a key, so that a document is the same whenever it is read.
func compareContent(x, y *row) int {
	return cmp.Or(bytes.Compare(x.fields, y.fields), slices.Compare(x.links, y.links), bytes.Compare(x.originals, y.originals))
}

// pair is a row, with the row of a through table that has led to it, if there is one.
type pair struct{ link, row *row }

// comparePairs orders the rows of a field. n is its through node, if it has one.
func (n *node) comparePairs(x, y pair) int {
	byRow, rowRank := firstDifference(n.leaf().order, x.row, y.row)
	if n.isThrough {
		if byLink, linkRank := firstDifference(n.order, x.link, y.link); byLink != 0 && (byRow == 0 || linkRank < rowRank) {
			return byLink
		}
	}
	return cmp.Or(byRow, compareContent(x.row, y.row))
}
