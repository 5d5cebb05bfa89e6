package filereader

import (
	"fmt"
	"strings"
	"testing"
)

func TestRowsBelowATableAreRefused(t *testing.T) {
	numbers := [][]any{{"id", "name"}, {1, "Anna"}, {2, "Ben"}, {}}
	words := [][]any{{"name", "city"}, {"Anna", "Rome"}, {"Ben", "Oslo"}, {}}
	for name, c := range map[string]struct {
		above, below [][]any
		isRefused    bool
	}{
		"a note":                     {numbers, [][]any{{"Source: accounting"}}, true},
		"a note in the second cell":  {numbers, [][]any{{nil, "Source: accounting"}}, true},
		"a note below words":         {words, [][]any{{"Source: accounting"}}, true},
		"a second table":             {numbers, [][]any{{"code", "city"}, {"a", "Rome"}}, true},
		"a total and a note":         {numbers, [][]any{{"Total", 2}, {"Source: accounting"}}, true},
		"only a total":               {numbers, [][]any{{"Total", 2}}, false}, // which has its own error
		"a second group":             {numbers, [][]any{{3, "Cleo"}}, false},
		"a group with an empty cell": {numbers, [][]any{{3}}, false},
		"a group of words":           {words, [][]any{{"Cleo", "Bern"}}, false},
		"a repeated header":          {numbers, [][]any{{"id", "name"}, {3, "Cleo"}}, false},
		"a later odd cell":           {numbers, [][]any{{3, "Cleo"}, {"four", "Dan"}}, false},
	} {
		rows := append(c.above[:len(c.above):len(c.above)], c.below...)
		var csv strings.Builder
		for _, row := range rows {
			row = append(row[:len(row):len(row)], nil, nil)
			fmt.Fprintf(&csv, "%v,%v\n", row[0], row[1])
		}

		for message, got := range map[string]result{
			"line 5 follows an empty row": readAll(t, strings.ReplaceAll(csv.String(), "<nil>", ""), named("a.csv")),
			"line 6 follows an empty row": readAll(t, workbookOf(t, rows, nil), firstSheet()), // it begins in row 2
		} {
			if strings.Contains(fmt.Sprint(got.err), message) != c.isRefused {
				t.Errorf("%s has the error %v, want %q: %t", name, got.err, message, c.isRefused)
			}
		}
	}
}

func TestTheErrorForANoteWithTooFewCellsNamesTheEmptyRow(t *testing.T) {
	for _, lineEnd := range []string{"\n", ""} {
		got := readAll(t, "id,name\n1,Anna\n2,Ben\n\nSource: accounting"+lineEnd, named("a.csv"))

		if text := fmt.Sprint(got, got.err); !strings.Contains(text, "line 5") || !strings.Contains(text, "follows an empty row") {
			t.Errorf("got %s", text)
		}
	}
}
