package rules

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

func declaredAs(t connectapi.Type, name, length string) *connectapi.Schema {
	const prefix = "__debezium.source.column."
	return connectapi.NewSchema(t).Optional().Parameter(prefix+"type", name).Parameter(prefix+"length", length).MustBuild()
}

var (
	mySQLBoolean = declaredAs(connectapi.TypeInt16, "TINYINT", "1")
	floatArray   = connectapi.NewArray(connectapi.OptionalFloat64Schema).Optional().MustBuild()
)

// applyToColumn applies a rule to a table whose only column is v.
func applyToColumn(t *testing.T, r streamspec.Rule, schema *connectapi.Schema) (*Result, *Table) {
	t.Helper()
	r.Match = "t"
	text, _ := json.Marshal([]streamspec.Rule{r})
	set, err := Parse(string(text), "secret")
	if err != nil {
		t.Fatal(err)
	}

	column := tablestream.Column{ID: "1", Name: "v", Schema: tablestream.Schema{Schema: schema}}
	source := &Table{Name: tablestream.Name{Table: "t"}, Columns: []Column{{Column: column}}}
	return set.Apply(source.Name, []*Table{source}), source
}

func rowWithValue(t *testing.T, schema *connectapi.Schema, value any) *sourcedb.Row {
	t.Helper()
	data, err := connectapi.AppendField(nil, schema, value)
	if err != nil {
		t.Fatal(err)
	}
	return &sourcedb.Row{Data: data, Ends: []int{len(data)}}
}

func TestMySQLBooleansCompareWithBooleansAndNumbers(t *testing.T) {
	for where, want := range map[string]string{
		`row.v != true`:                 "[0 2 <nil>]",
		`row.v == false`:                "[0]",
		`true == row["v"]`:              "[1]",
		`row.v > false`:                 "[1 2]",
		`row.v in [true, 2]`:            "[1 2]",
		`row.v == 1`:                    "[1]",
		`row.v`:                         "[1 2]",
		`!row.v`:                        "[0]",
		`row.v && row.v + 1 == 3`:       "[2]",
		`row.v ? false : true`:          "[0]",
		`row.v == (size("a") == 1)`:     "[1]",
		`[false].exists(x, x == row.v)`: "[0]",
	} {
		result, _ := applyToColumn(t, streamspec.Rule{Where: where}, mySQLBoolean)

		var taken []any
		for _, value := range []any{int16(0), int16(1), int16(2), nil} {
			if matches, _ := result.Projections[0].Matches(rowWithValue(t, mySQLBoolean, value)); matches {
				taken = append(taken, value)
			}
		}

		if warnings := result.Projections[0].Warnings; fmt.Sprint(taken) != want || result.Problem != nil || warnings != nil {
			t.Errorf("%s takes %v, want %s. It has the problem %v and the warnings %v", where, taken, want, result.Problem, warnings)
		}
	}
}

func TestMySQLEvaluatesAComparisonWithFalse(t *testing.T) {
	result, source := applyToColumn(t, streamspec.Rule{Where: "row.v == false"}, mySQLBoolean)

	if got := result.Projections[0].Prefilter(source, tablestream.MySQL); got != "`v` = 0" {
		t.Errorf("the source gets the condition %q", got)
	}
}

func TestOnlyAFilterWithAnotherMeaningGetsAnotherEpoch(t *testing.T) {
	for where, isCorrected := range map[string]bool{"row.v != true": true, "row.v != 1": false} {
		released := Digest("", where, nil, []string{"v", "1", "integer"})

		result, _ := applyToColumn(t, streamspec.Rule{Where: where}, mySQLBoolean)

		if hasChanged := result.Definition.Epoch != released; hasChanged != isCorrected {
			t.Errorf("%s has another epoch than in earlier releases: %t", where, hasChanged)
		}
	}
}

func TestAComparisonThatIsNeverEqualWarnsOrPauses(t *testing.T) {
	const fine, warns, pauses = "is fine", "warns", "pauses"
	number, boolean := connectapi.OptionalInt32Schema, connectapi.OptionalBooleanSchema
	padded, uuid := declaredAs(connectapi.TypeString, "BPCHAR", "4"), declaredAs(connectapi.TypeString, "UUID", "0")

	for _, c := range []struct {
		schema      *connectapi.Schema
		where, want string
	}{
		{boolean, `row.v == 1`, warns},
		{boolean, `row.v != 1`, pauses},
		{boolean, `row.v != true && row.v != null && has(row.v) != false`, fine},
		{number, `row.v == "4"`, warns},
		{number, `!(row.v != "4")`, warns},
		{number, `!(row.v == "4" || row.v == 5)`, pauses},
		{number, `row.v != true`, pauses},
		{number, `row.v in [3, "4"]`, warns},
		{number, `!(row.v in ["4"])`, pauses},
		{number, `row.v == "4" ? false : true`, pauses},
		{number, `["4"].all(x, x != row.v)`, pauses},
		{number, `["4"].exists(x, x == row.v)`, warns},
		{number, `row.v != 4.0 && row.v != 5u && string(row.v) != "6" && type(row.v) != string`, fine},
		{mySQLBoolean, `row.v != "true"`, pauses},
		{instantSchema, `row.v != "2024-02-29"`, pauses},
		{floatArray, `!("1" in row.v)`, pauses},
		{floatArray, `!(1 in row.v) && row.v != []`, fine},
		{padded, `row.v == "ab"`, warns},
		{padded, `row.v != "ab"`, pauses},
		{padded, `row.v != "äb  " && row.v.trim() != "ab"`, fine},
		{uuid, `row.v != "A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11"`, pauses},
	} {
		result, _ := applyToColumn(t, streamspec.Rule{Where: c.where}, c.schema)

		got, message := fine, ""
		if result.Problem != nil {
			got, message = pauses, result.Problem.Error()
		} else if warnings := result.Projections[0].Warnings; warnings != nil {
			got, message = warns, warnings[0].Message
		}
		if got != c.want || got != fine && !strings.Contains(message, "column v") {
			t.Errorf("%s %s (%s), want that it %s", c.where, got, message, c.want)
		}
	}
}

func TestAComputedColumnThatIsNeverEqualOnlyWarns(t *testing.T) {
	result, _ := applyToColumn(t, streamspec.Rule{Add: map[string]string{"w": `row.v != "4"`}}, connectapi.OptionalInt32Schema)

	if warnings := result.Projections[0].Warnings; result.Problem != nil || len(warnings) != 1 {
		t.Errorf("got the problem %v and the warnings %v", result.Problem, warnings)
	}
}

func TestArraysWithNaNAndInfinitiesHaveHashesOfTheirOwn(t *testing.T) {
	result, _ := applyToColumn(t, streamspec.Rule{Mask: map[string]string{"v": "hash"}}, floatArray)

	hashes := map[string]bool{}
	for _, array := range [][]any{{1.0, math.NaN()}, {2.0, math.NaN()}, {1.0, math.Inf(1)}, {1.0, math.Inf(-1)}, {1.0, nil}} {
		hashed, err := result.Projections[0].AppendRow(nil, rowWithValue(t, floatArray, array))
		if err != nil || hashes[string(hashed)] {
			t.Errorf("%v has the hash of another array, or the error %v", array, err)
		}
		hashes[string(hashed)] = true
	}
}
