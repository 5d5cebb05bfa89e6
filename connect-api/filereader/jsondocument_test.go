package filereader

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
)

func randomJSON(random *rand.Rand, depth int) any {
	switch kind := random.IntN(4); {
	case depth == 0 || kind == 0:
		texts := []string{`]`, `"`, `\`, `},{`, "\n", "é", " "}
		return texts[random.IntN(len(texts))] + texts[random.IntN(len(texts))]
	case kind == 1:
		return []any{randomJSON(random, depth-1), random.IntN(100), nil}
	}
	return map[string]any{"a": randomJSON(random, depth-1), "b": random.IntN(2) == 0}
}

func TestArraysAndIndentedJSONGiveTheRowsOfJSONLines(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	o := named("a.json")
	o.NeedsColumns = true
	for range testenv.Rounds(30, 2000) {
		var rows []any
		var lines, indented string
		for id := range 1 + random.IntN(6) {
			rows = append(rows, map[string]any{"id": id, "value": []any{randomJSON(random, 3)}})
			line, _ := json.Marshal(rows[id])
			block, _ := json.MarshalIndent(rows[id], "", "\t")
			lines, indented = lines+string(line)+"\n", indented+string(block)+"\n"
		}
		array, _ := json.Marshal(rows)
		indentedArray, _ := json.MarshalIndent(rows, "", "  ")
		want := readAll(t, lines, o)

		for _, content := range []string{
			string(array), " \n[ " + string(array[1:]) + "\n", indented, byteOrderMark + strings.ReplaceAll(string(indentedArray), "\n", "\r\n"),
		} {
			got := readAll(t, content, o)
			if got.String() != want.String() || got.err != nil {
				t.Fatalf("%s\ngives\n%s\n%v, want\n%s", content, got, got.err, want)
			}
			checkResumes(t, content, o, got)
		}

		if cut := readAll(t, string(array[:2+random.IntN(len(array)-2)]), o); cut.problem() != Incomplete {
			t.Fatalf("a part of %s gives %v", array, cut.err)
		}
	}
}

func TestWhatIsWrongWithAnArrayIsNamed(t *testing.T) {
	o := named("a.json")
	o.NeedsColumns, o.MaxRecordBytes = true, 1024
	for content, want := range map[string]string{
		"[\n{\"a\":1},\n{\"a\":},\n{\"a\":3}]":        "broken: line 3: it is not JSON",
		"[\n{\"a\":1}\n{\"a\":2}]":                    "line 3: it is not JSON",
		"[{\"a\":1},2]":                               "it is not an object",
		"[{\"a\":1}] x":                               "it is not JSON",
		`[{"a":"` + strings.Repeat("x", 2000) + `"}]`: "record.max.bytes",
	} {
		if got := readAll(t, content, o); !strings.Contains(fmt.Sprint(got, got.err), want) {
			t.Errorf("%.40q gives %s, %v; want %q", content, got, got.err, want)
		}
	}

	if o.NeedsJSONLines = true; !errors.Is(readAll(t, `[{"a":1}]`, o).err, ErrJSONDocument) {
		t.Error("an array is read although JSON Lines are needed")
	}
}

func TestLongIntegersBesideFloatsAreNotRounded(t *testing.T) {
	o := named("a.json")
	o.NeedsColumns = true

	if got := readAll(t, `[{"n":9007199254740993},{"n":1e5}]`, o); !strings.Contains(got.String(), `"9007199254740993"`) {
		t.Errorf("got %s with the notes %s", got, got.notes)
	}
}
