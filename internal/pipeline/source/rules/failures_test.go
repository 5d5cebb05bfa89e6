package rules

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestARuleThatFailsNamesTheRowUnlessItWantsNull(t *testing.T) {
	const number = `"extract": {"n": {"from": "doc", "path": "n", "type": "int"}}`
	for _, c := range []struct{ keys, doc, failure, lenient string }{
		{`"where": "1 / int(row.a) > 1"`, "", "where has failed (division by zero)", "filtered"},
		{`"where": "row.a"`, "", "its result is neither true nor false", "filtered"},
		{`"add": {"n": "int(row.b)"}`, "", "the expression of column n has failed (type conversion error)", "n=]"},
		{`"add": {"n": "row.b.split('@')[1]"}`, "", "index out of bounds", "n=]"},
		{`"add": {"n": "timestamp(row.b)"}`, "", "the expression of column n has failed", "n=]"},
		{number, `{"n": 19.999}`, "has a value at n that the type int of column n does not hold", "n=]"},
		{number, `secret`, "column doc is no JSON", "n=]"},
		{number + `, "exclude": ["n", "doc"], "where": "row.n > 1"`, `{"n": "secret"}`, "the type int of column n", "filtered"},
	} {
		row := rowOf("7", "0", "secret", c.doc)

		got := describeRow(t, applyRule(t, c.keys, newOrders()), row)
		lenient := describeRow(t, applyRule(t, c.keys+`, "on_error": "set_null"`, newOrders()), row)

		for _, want := range []string{"in the row id=7, ", c.failure, "on_error: set_null"} {
			if !strings.Contains(got, want) || strings.Contains(got, "secret") {
				t.Errorf("%s gives %q, want %q and no value", c.keys, got, want)
			}
		}
		if !strings.HasSuffix(lenient, c.lenient) {
			t.Errorf("%s with set_null gives %s, want %s", c.keys, lenient, c.lenient)
		}
	}
}

func TestAFailureNamesAMaskedKeyByItsHash(t *testing.T) {
	got := describeRow(t, applyRule(t, `"mask": {"id": "hash"}, "where": "int(row.a) > 1"`, newOrders()), rowOf("secret", "x", "y", "z"))

	if !strings.Contains(got, "in the row id=") || strings.Contains(got, "secret") {
		t.Errorf("got %s", got)
	}
}

func TestAnExpressionThatOnlyFailsOnNullGivesNull(t *testing.T) {
	row := rowOf("7", "0", "y")
	row.Data = connectapi.AppendNull(row.Data)
	row.Ends = append(row.Ends, len(row.Data))

	for _, expression := range []string{
		"row.doc + 'x'", "row.doc > 'x'", "row.doc.split('@')[1]", "int(row.doc)", "size(row.doc)", "row.doc[0]", "row.doc.name",
		"row.doc.exists(x, x == 1)", "row.doc ? 1 : 2", "!row.doc", "-row.doc", "1 in row.doc", "{'a': 1}[row.doc]",
		"[row.a, row.doc][1] + 'x'", "row.doc.lowerAscii()", "row.doc.matches('a')", "timestamp(row.doc).getFullYear()",
		"(row.a == '0' ? row.doc : 'x') + 'y'", "row.b.startsWith(row.doc)",
	} {
		if got := describeRow(t, applyRule(t, `"add": {"n": "`+expression+`"}`, newOrders()), row); !strings.HasSuffix(got, " n=]") {
			t.Errorf("%s gives %s", expression, got)
		}
	}

	for where, want := range map[string]string{
		"row.doc > 'x'":                                  "filtered",
		"row.doc > 'x' || row.a == '0'":                  "[id=7",
		"row.doc == null && row.a > 1":                   "no such overload",
		"(row.doc == null ? 1 : row.doc) + row.a == 'x'": "no such overload",
		"row.doc == null && 1 / int(row.a) > 1":          "division by zero",
		"(row.doc == null ? 1 : 2) / int(row.a) > 1":     "division by zero",
	} {
		if got := describeRow(t, applyRule(t, `"where": "`+where+`"`, newOrders()), row); !strings.Contains(got, want) {
			t.Errorf("%s gives %s, want %s", where, got, want)
		}
	}
}
