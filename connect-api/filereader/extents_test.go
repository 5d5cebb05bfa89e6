package filereader

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

func TestExtentsTellWhichNumbersADoubleHolds(t *testing.T) {
	for numbers, want := range map[string]bool{
		"9.50 100.00":                   false,
		"12345678901234.5 0.0000000125": false,
		"1.50000000000000000000 2":      false,
		"-0.000123456789012345":         false,
		"1.5 1234567890123456":          true,
		"0.30000000000000004 1":         true,
		strings.Repeat("1.0000000000 1234567890.0 ", sampleRows) + "1234567890.1234567": true,
	} {
		for name, text := range map[string]string{
			"a.csv":   "n\n" + strings.ReplaceAll(numbers, " ", "\n"),
			"b.csv":   "n;m\n" + strings.NewReplacer(" ", ";\n", ".", ",").Replace(numbers) + ";",
			"c.jsonl": `{"n":` + strings.ReplaceAll(numbers, " ", "}\n{\"n\":") + "}",
		} {
			o := named(name)
			o.Size, o.NeedsColumns = int64(len(text)), true
			r, err := Open(strings.NewReader(text), o)
			must(t, err)

			if got := r.Extents()["n"].HasManyDigits; got != want {
				t.Errorf("%s with %.60q has many digits: %t, want %t", name, numbers, got, want)
			}
			r.Close()
		}
	}
}

func TestNumbersThatNoDecimalHoldsBecomeTextWithAWarning(t *testing.T) {
	const long = "0.000012345678901234567"
	for name, text := range map[string]string{"a.csv": "n\n1.5\n" + long, "a.jsonl": `{"n":1.5}` + "\n" + `{"n":` + long + "}"} {
		o := named(name)
		o.NeedsColumns = true

		got := readAll(t, text, o)

		if !strings.Contains(got.notes, "too many digits") || !strings.HasSuffix(got.notes, "true}") {
			t.Errorf("%s has the notes %q", name, got.notes)
		}
	}
}

func TestWhichCellsAreNull(t *testing.T) {
	for _, c := range []struct{ text, nullText, want string }{
		{"a,b\n\"\",", "", `{"a":"","b":null}`},
		{"\"a\",\"b\"\n\"\",\"x\"", "", `{"a":null,"b":"x"}`},
		{"a,b\n-,-\n1,\"-\"\n2,", "-", `{"a":null,"b":null} {"a":1,"b":"-"} {"a":2,"b":""}`},
		{"a,b\n-999,x\n1,-999", "-999", `{"a":null,"b":"x"} {"a":1,"b":null}`},
	} {
		o := named("a.csv")
		o.NullText = c.nullText

		if got := readAll(t, c.text, o); strings.Join(got.rows, " ") != c.want || got.err != nil {
			t.Errorf("%q gives %s, %v; want %s", c.text, got, got.err, c.want)
		}
	}
}

func TestTimesKeepOnlyASpellingThatSQLiteReads(t *testing.T) {
	for text, want := range map[string]string{
		"2024-01-31T10:00:00.50+01:00": "2024-01-31T10:00:00.50+01:00",
		"2024-01-31 10:00Z":            "2024-01-31 10:00Z",
		"2024-01-31 10:00:00+01":       "2024-01-31T09:00:00Z",
		"2024-01-31T10:00:00+0100":     "2024-01-31T09:00:00Z",
		"31.01.2024 10:00 UTC":         "2024-01-31T10:00:00Z",
	} {
		o := named("a.csv")
		o.Declared = &Declared{Kinds: map[string]ColumnKind{"at": copies.TimeTextColumn}}

		if got := readAll(t, "at\n"+text, o); got.String() != `{"at":"`+want+`"}` {
			t.Errorf("%s gives %s, %v; want %s", text, got, got.err, want)
		}
	}
}
