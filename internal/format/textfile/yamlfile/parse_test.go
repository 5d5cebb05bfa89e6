package yamlfile

import (
	"fmt"
	"strings"
	"testing"
)

func TestValuesThatYAMLDropsAreNamedWithoutTheirText(t *testing.T) {
	for text, want := range map[string]string{
		"a:\n  password: #hunter2\n  b: 1": "line 2: the value of password begins with #",
		"password: #hunter2":               "line 1: the value of password begins with #",
		"password: &hunter2\nb: 1":         "line 1: the value of password begins with &",
		"password: !hunter2":               "line 1: the value of password begins with !",
		"password: !!hunter2":              "line 1: the value of password begins with !",
		"list:\n- !hunter2":                "line 2: an item of the list begins with !",
		"password: *hunter2":               "put it in quotes",
		"a:\n\tpassword: hunter2":          "not with tabs",
		"a:\u00a01\npassword: hunter2":     "no-break space",
		"```yaml\npassword: hunter2\n```":  "Markdown",
		"password: h\xfcnter2":             "not in UTF-8 at line 1",
	} {
		file, err := Parse([]byte(text))
		if got := fmt.Sprint(file.Warnings, err); !strings.Contains(got, want) || strings.Contains(got, "nter2") {
			t.Errorf("%q: got %s, want %q", text, got, want)
		}
	}
}

func TestOrdinaryCommentsAndAnchorsGiveNoWarning(t *testing.T) {
	file, err := Parse([]byte("---\na: # none\nb: 1 #one\nc: &x 2\nd: *x\ne: #map\n  <<: {f: ~}\ng: '#x'\nh: !!str 1\n---\n"))

	if err != nil || len(file.Warnings) > 0 || len(file.Documents) != 1 {
		t.Errorf("got %+v, %v", file, err)
	}
}
