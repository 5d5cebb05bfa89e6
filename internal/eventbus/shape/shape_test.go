package shape

import (
	"strings"
	"testing"
)

const event = `{"id":"e1","data":{"name":"a \"b\" \\ <id>","big":1e400,"list":[0.10,{"k":1152921504606846976}],"a.b":true}}`

func TestShapesCopyValuesAndKeepTheStructure(t *testing.T) {
	variables := map[string]string{"id": "$.id", "name": "$.data.name", "none": "$.data.none"}
	for _, c := range []struct {
		spec Spec
		want string
	}{
		{Spec{Path: "$"}, event},
		{Spec{Path: "$.data.big"}, "1e400"},
		{Spec{Path: "$.data.list[-1].k"}, "1152921504606846976"},
		{Spec{Path: "$['data']['a.b']"}, "true"},
		{Spec{Path: "$.data.list[2].k"}, "null"},
		{Spec{Constant: `{"a": "<id>"}`}, `{"a": "<id>"}`},
		{Spec{Template: `<b>${name}</b><none>`, Variables: variables}, `<b>a "b" \ <id></b>`},
		{Spec{Template: `[<name>, "\"<name>", <none>, "<none>"]`, Variables: variables}, `["a \"b\" \\ <id>", "\"a \"b\" \\ <id>", null, ""]`},
		{Spec{Template: `{"l": "<$.data.list[1]>", "n": <$.data.list[0]>}`}, `{"l": "{\"k\":1152921504606846976}", "n": 0.10}`},
	} {
		s, err := New(c.spec)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := s.Append(nil, []byte(event)); err != nil || string(got) != c.want {
			t.Errorf("%+v gives %s, %v; want %s", c.spec, got, err, c.want)
		}
	}
}

func TestWrongShapesAreRefused(t *testing.T) {
	for _, spec := range []Spec{
		{Path: "data"},
		{Path: "$..a"},
		{Path: "$.a[*]"},
		{Path: "$", Constant: "1"},
		{Template: "${unknown}"},
		{Template: `{"a": <$.id>`},
		{Template: `{<$.id>: 1}`},
		{Template: `["\<$.id>n"]`},
		{Template: `["\u00<$.id>41"]`},
	} {
		if _, err := New(spec); err == nil {
			t.Errorf("%+v is accepted", spec)
		}
	}
}

func TestResultIsBounded(t *testing.T) {
	s, _ := New(Spec{Template: strings.Repeat("<$>", 2000)})
	if _, err := s.Append(nil, []byte(`"`+strings.Repeat("x", 1<<20)+`"`)); err == nil {
		t.Error("a result of 2 GiB is made")
	}
}

func TestAValueThatCannotFitIsNotCopied(t *testing.T) {
	s, _ := New(Spec{Path: "$"})
	event := []byte(`"` + strings.Repeat("x", 2*maxResultBytes) + `"`)

	var err error
	if allocations := testing.AllocsPerRun(1, func() { _, err = s.Append(nil, event) }); err == nil || allocations > 0 {
		t.Errorf("got %v after %v allocations", err, allocations)
	}
}

func TestEscapesDoNotCountForText(t *testing.T) {
	s, _ := New(Spec{Template: "a <$>"})

	result, err := s.Append(nil, []byte(`"`+strings.Repeat(`\u0041`, 1<<20)+`"`))

	if want := "a " + strings.Repeat("A", 1<<20); err != nil || string(result) != want {
		t.Errorf("got %.20s, %v", result, err)
	}
}
