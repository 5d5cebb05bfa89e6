package jsonschema

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/runtime/schemas"
)

//tier:slowrace These tests mostly compute in one goroutine.

func mustParse(t *testing.T, text string, dependencies ...schemas.Dependency) *Schema {
	t.Helper()
	s, err := Parse(text, dependencies)
	if err != nil {
		t.Fatalf("parsing %s: %v", text, err)
	}
	return s
}

func TestCanonicalTextKeepsTheOrderOfMembers(t *testing.T) {
	s := mustParse(t, `{ "type" : "object",
		"description": "Gr\u00f6\u00dfe <\u0026> \"x\"", "default": {"b": 1.50, "a": 1e3} }`)

	want := `{"type":"object","description":"Größe <&> \"x\"","default":{"b":1.50,"a":1e3}}`
	if got := s.Canonical(); got != want {
		t.Errorf("the canonical text is\n%s, want\n%s", got, want)
	}
	want = `{"default":{"a":1e3,"b":1.50},"description":"Größe <&> \"x\"","type":"object"}`
	if got := s.Normalized(); got != want {
		t.Errorf("the normalized text is\n%s, want\n%s", got, want)
	}
}

func TestReferencesAreFoundByNameOrID(t *testing.T) {
	const city = `{"definitions":{"city":{"type":"string"}},"properties":{"city":{"$ref":"#/definitions/city"}}}`
	for name, c := range map[string]struct {
		text string
		used schemas.Dependency
	}{
		"by a relative name": {
			text: `{"properties":{"home":{"$ref":"home.json"}}}`,
			used: schemas.Dependency{Name: "home.json", Text: city},
		},
		"by a relative name within an id": {
			text: `{"$id":"http://shop.example/person.json","properties":{"home":{"$ref":"home.json"}}}`,
			used: schemas.Dependency{Name: "home.json", Text: city},
		},
		"by a name with dots": {
			text: `{"properties":{"home":{"$ref":"./home.json"}}}`,
			used: schemas.Dependency{Name: "./home.json", Text: city},
		},
		"by a URL": {
			text: `{"properties":{"home":{"$ref":"http://shop.example/home.json"}}}`,
			used: schemas.Dependency{Name: "http://shop.example/home.json", Text: city},
		},
		"by the id of the other schema": {
			text: `{"properties":{"home":{"$ref":"http://shop.example/home.json"}}}`,
			used: schemas.Dependency{Name: "home", Text: `{"$id":"http://shop.example/home.json",` + city[1:]},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := mustParse(t, c.text, c.used)
			home := s.Root.Properties["home"].Ref
			if home == nil || home.Properties["city"] == nil {
				t.Fatalf("the reference leads to %+v", home)
			}

			text, err := NewTexts(s).Of(home.Properties["city"].Ref)
			if err != nil || string(text) != `{"type":"string"}` {
				t.Errorf("the text of a definition in the other schema is %s, %v", text, err)
			}
		})
	}
}

func TestReferencesWhoseNamesEndAlikeAreKeptApart(t *testing.T) {
	s := mustParse(t, `{"properties":{"home":{"$ref":"address.json"},"billing":{"$ref":"billing/address.json"}}}`,
		schemas.Dependency{Name: "address.json", Text: `{"title":"home"}`},
		schemas.Dependency{Name: "billing/address.json", Text: `{"title":"billing"}`})

	for name, property := range s.Root.Properties {
		if property.Ref.Title != name {
			t.Errorf("%s refers to the schema of %s", name, property.Ref.Title)
		}
	}
}

func TestBadSchemasAreRefusedWithTheirMistake(t *testing.T) {
	for text, want := range map[string]string{
		``:                                    "not JSON",
		`{`:                                   "not JSON",
		`{} {}`:                               "not JSON",
		`[]`:                                  "must be an object or a boolean",
		`"string"`:                            "must be an object or a boolean",
		`{"type":"text"}`:                     "at '/type': value must be one of",
		`{"properties":[]}`:                   "at '/properties': got array, want object",
		`{"properties":{"a":5}}`:              "at '/properties/a': got number",
		`{"minimum":"1"}`:                     "at '/minimum': got string, want number",
		`{"$ref":"#/definitions/a"}`:          `"#/definitions/a" not found`,
		`{"$ref":"home.json"}`:                `"home.json": the schema must have a reference with this name`,
		`{"$ref":"http://shop.example/home"}`: `"http://shop.example/home": the schema must have a reference with this name`,

		// Small texts that would take very much memory or time.
		`{"minimum":1e1000000}`:                               "too large or too small",
		`{"allOf":[{}` + strings.Repeat(`,{}`, 20_000) + `]}`: "more than 20000 objects",
		`{"properties":{"` + strings.Repeat("a", 20_000) + `":{"allOf":[{}` + strings.Repeat(`,{}`, 1000) + `]}}}`: "names are too long",
		strings.Repeat(`{"not":`, 300) + `{}` + strings.Repeat(`}`, 300):                                           "nested deeper",
	} {
		s, err := Parse(text, nil)
		if err == nil {
			t.Errorf("%s is accepted as %+v", text, s)
			continue
		}
		if !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "registry:") {
			t.Errorf("the error for %s is %q, want one with %q and no internal address", text, err, want)
		}
	}
}

func TestAMistakeInAReferencedSchemaNamesIt(t *testing.T) {
	_, err := Parse(`{"$ref":"home.json"}`, []schemas.Dependency{{Name: "home.json", Text: `{"type":5}`}})
	if err == nil || !strings.HasPrefix(err.Error(), "home.json: at '/type'") {
		t.Errorf("the error is %v", err)
	}
}

// TestDraftsHaveTheirOwnKeywords compares tuples, which older drafts write in another way.
func TestDraftsHaveTheirOwnKeywords(t *testing.T) {
	older := mustParse(t, `{"$schema":"http://json-schema.org/draft-04/schema#","type":"array","items":[{"type":"string"}]}`)
	newer := mustParse(t, `{"$schema":"https://json-schema.org/draft/2020-12/schema","type":"array","prefixItems":[{"type":"string"}]}`)
	other := mustParse(t, `{"type":"array","items":[{"type":"integer"}]}`)

	if problems := newer.CheckReads(older); len(problems) > 0 {
		t.Errorf("a tuple of draft 2020-12 can't read one of draft 4: %v", problems)
	}
	if problems := newer.CheckReads(other); len(problems) == 0 {
		t.Error("a tuple of strings can read one of integers")
	}
}

// TestComparisonsEnd compares schemas that contain themselves after 200 and after 201 steps. They have 40,200 pairs, each of
// which has a longer path than the one before.
func TestComparisonsEnd(t *testing.T) {
	ring := func(length int) *Schema {
		text := `{"$ref":"#/definitions/0","definitions":{`
		for i := range length {
			text += fmt.Sprintf(`"%d":{"properties":{"%s":{"$ref":"#/definitions/%d"}}},`, i, strings.Repeat("p", 30), (i+1)%length)
		}
		return mustParse(t, strings.TrimSuffix(text, ",")+`}}`)
	}
	start := time.Now()
	if problems := ring(200).CheckReads(ring(201)); len(problems) > 0 {
		t.Errorf("got the problems %v", problems)
	}
	if took := time.Since(start); took > 20*time.Second {
		t.Errorf("it took %s", took)
	}
}

func TestCostlySchemasAreRefusedWithAShortError(t *testing.T) {
	repeated := func(nameSize int, part string, count int) string {
		parts := part + strings.Repeat(","+part, count)
		return `{"properties":{"` + strings.Repeat("a", nameSize) + `":{"allOf":[` + parts + `]}}}`
	}
	var patterns, refs []string
	for i := range 2 * maxUnusualRefs {
		refs = append(refs, fmt.Sprintf(`{"$ref":"#/x/%d"}`, i))
	}
	for i := range 400 {
		patterns = append(patterns, fmt.Sprintf(`"(?:%s){1000}%d":{}`, strings.Repeat("a", 175), i))
	}

	for name, text := range map[string]string{
		"booleans with long paths": repeated(20_000, "true", 500),
		"a long id":                `{"$id":"http://a/` + strings.Repeat("x", 5000) + `"}`,
		"unusual references":       `{"anyOf":[` + strings.Join(refs, ",") + `],"x":[{}` + strings.Repeat(",{}", len(refs)) + `]}`,
		"many booleans":            repeated(1, "true", 20_000),
		"mistakes with long paths": repeated(20_000, "1", 100),
		"many mistakes":            repeated(1, "1", 5000),
		"patterns":                 `{"patternProperties":{` + strings.Join(patterns, ",") + `}}`,
	} {
		if _, err := Parse(text, nil); err == nil || len(err.Error()) > 10_000 {
			t.Errorf("%s: got %.100v, want a short error", name, err)
		}
	}
}

func TestAChangeInAnOptionalObjectNamesTheProperty(t *testing.T) {
	const text = `{"properties":{"after":{"oneOf":[{"type":"null"},{"type":"object","properties":{%s}}]}}}`
	older := mustParse(t, fmt.Sprintf(text, ""))
	newer := mustParse(t, fmt.Sprintf(text, `"note":{"type":"string"}`))

	problems := newer.CheckReads(older)

	if len(problems) == 0 || !strings.Contains(problems[0].Text, "after/properties/note") {
		t.Errorf("got the problems %v", problems)
	}
}

func TestOverlappingPatternsAlwaysGiveTheSameAnswer(t *testing.T) {
	s := mustParse(t, `{"patternProperties":{"^a":{"title":"first"},"b$":{"title":"second"}}}`)
	c := comparison{&schemas.Comparison[part]{}}

	for range 100 {
		if rest, _ := c.restFor(s.Root, "ab"); rest.Title != "first" {
			t.Fatalf("got the %s schema", rest.Title)
		}
	}
}

func TestNumbersWithVeryManyDigitsAreRefused(t *testing.T) {
	_, err := Parse(`{"multipleOf":0.`+strings.Repeat("7", maxDigits)+`}`, nil)

	if err == nil || !strings.Contains(err.Error(), "digits") {
		t.Errorf("got %v", err)
	}
}

func TestManyValuesDeepInASchemaAreRefusedBeforeItIsCompiled(t *testing.T) {
	list := `{"allOf":[1` + strings.Repeat(",1", 14_000) + `]}`
	text := strings.Repeat(`{"if":`, 190) + list + strings.Repeat("}", 190)

	if _, err := Parse(text, nil); err == nil || !strings.Contains(err.Error(), "too many values") {
		t.Errorf("got %.200v", err)
	}
}

func TestListsWhoseDuplicatesTakeLongToFindAreRefused(t *testing.T) {
	many := "[" + strings.Repeat(`[1e400,"a"],`, 2000) + "[]]"
	large := "[" + strings.Repeat("["+strings.Repeat("1e400,", 1000)+"1],", 19) + "[]]"
	for _, form := range []string{`{"enum":%s}`, `{"required":%s}`, `{"items":{"type":%s}}`, `{"dependencies":{"anyOf":%s}}`} {
		for _, list := range []string{many, large} {
			if _, err := Parse(fmt.Sprintf(form, list), nil); err == nil || !strings.Contains(err.Error(), "too many arrays") {
				t.Errorf("%s: %.200v", form, err)
			}
		}
	}

	var countries []string
	for i := range 250 {
		countries = append(countries, fmt.Sprintf(`{"name":"country %d","code":%[1]d}`, i))
	}
	if _, err := Parse(`{"enum":[`+strings.Join(countries, ",")+`]}`, nil); err != nil {
		t.Errorf("an ordinary list: %v", err)
	}
}

func TestReferencesCannotMultiplyWhatASchemaCosts(t *testing.T) {
	refs := func(n int, form string) string {
		var all []string
		for i := range n {
			all = append(all, `{"$ref":"`+fmt.Sprintf(form, i)+`"}`)
		}
		return `{"allOf":[` + strings.Join(all, ",") + `]}`
	}
	large := `{"description":"` + strings.Repeat("x", 500_000) + `"}`
	wide := `{"allOf":[{}` + strings.Repeat(",{}", 1000) + `]}`
	slow := `{"enum":[[]` + strings.Repeat(",[1]", 300) + `]}`

	for _, c := range []struct{ text, dependency, want string }{
		{refs(3, "%d/x"), large, "<nil>"},
		{refs(50, "%d/x"), large, "too many different addresses"},
		{refs(1, "%d/x"), wide, "<nil>"},
		{refs(1, "%020000d/x"), wide, "names are too long"},
		{refs(50, "x#/unknown/%d"), slow, "for its number of references"},
	} {
		_, err := Parse(c.text, []schemas.Dependency{{Name: "x", Text: c.dependency}})
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%.60s: got %.600v, want %s", c.text, err, c.want)
		}
	}
}

func TestManyReferencesToDefsNeedADraftThatHasThem(t *testing.T) {
	var definitions, refs []string
	for i := range 2 * maxUnusualRefs {
		definitions, refs = append(definitions, fmt.Sprintf(`"a%d":{}`, i)), append(refs, fmt.Sprintf(`{"$ref":"#/$defs/a%d"}`, i))
	}
	members := `"$defs":{` + strings.Join(definitions, ",") + `},"allOf":[` + strings.Join(refs, ",") + `]}`
	const newDraft = `{"$schema":"https://json-schema.org/draft/2020-12/schema",`
	const oldDraft = `{"$schema":"http://json-schema.org/draft-07/schema#","$id":"http://a/b",`

	for _, text := range []string{"{" + members, oldDraft + members, newDraft + `"not":` + oldDraft + members + "}"} {
		if _, err := Parse(text, nil); err == nil || !strings.Contains(err.Error(), "name the draft 2020-12") {
			t.Errorf("%.80s: got %v", text, err)
		}
	}
	if _, err := Parse(newDraft+members, nil); err != nil {
		t.Error(err)
	}
}
