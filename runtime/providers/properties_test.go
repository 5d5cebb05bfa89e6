package providers

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/penstockio/penstock/internal/format/textfile/textfiletest"
)

func TestParseProperties(t *testing.T) {
	for _, c := range []struct {
		name string
		text string
		want map[string]string
	}{
		{"comments and empty lines", "# comment\\\n! other\n\n a=1", map[string]string{"a": "1"}},
		{"separators", "a = 1 \nb:2\r\nc 3\rd\t=\t4\n e\nf==5", map[string]string{
			"a": "1 ", "b": "2", "c": "3", "d": "4", "e": "", "f": "=5",
		}},
		{"escapes", "g\\=h\\ i = \\ x\\ty\\u00e4\\uD83D\\uDE00\\q\\\\", map[string]string{"g=h i": " x\tyä😀q\\"}},
		{"continued lines", "long = one,\\\n   two\\\\\\\n three", map[string]string{"long": "one,two\\three"}},
		{"the same key twice", "a.b=x\na.b=y", map[string]string{"a.b": "y"}},
		{"a backslash at the end", "end=z\\", map[string]string{"end": "z"}},
		{"a byte order mark", "\ufeffx=1", map[string]string{"x": "1"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := ParseProperties(c.text)
			if d := cmp.Diff(c.want, got); err != nil || d != "" {
				t.Errorf("%v %s", err, d)
			}
		})
	}
}

func TestWrongEscapesAreRefusedWithTheirLine(t *testing.T) {
	for _, text := range []string{"a=1\nb=\\u12", "a=1\n\\uzzzz=1"} {
		if _, err := ParseProperties(text); err == nil || !strings.Contains(err.Error(), "line 2") {
			t.Errorf("%q: got %v", text, err)
		}
	}
}

// FuzzParseProperties parses a text, writes the result with everything escaped, and parses it again.
func FuzzParseProperties(f *testing.F) {
	f.Add("a=1\nb : 2\nc")
	f.Add("k\\\n  ey=v\\\\\\\nx")
	f.Add("\\u00e4=\\uD83D\\uDE00")
	f.Add("=\n:\n \\")
	f.Add("#\n!\r\n\r")

	f.Fuzz(func(t *testing.T, text string) {
		properties, err := ParseProperties(text)
		if err != nil {
			return
		}

		var b strings.Builder
		b.WriteString("# so that no key is taken for a byte order mark\n")
		for key, value := range properties {
			b.WriteString(escapeAll(key) + "=" + escapeAll(value) + "\n")
		}
		again, err := ParseProperties(b.String())

		delete(properties, "") // from a line that holds only "="
		delete(again, "")
		if d := cmp.Diff(properties, again); err != nil || d != "" {
			t.Errorf("%v %s", err, d)
		}
	})
}

// escapeAll escapes each character that means something in a properties file.
func escapeAll(s string) string {
	var b strings.Builder
	for i := range len(s) {
		switch c := s[i]; c {
		case '\n':
			b.WriteString(`\n`)
		case '\r':
			b.WriteString(`\r`)
		case '\t':
			b.WriteString(`\t`)
		case '\f':
			b.WriteString(`\f`)
		case ' ', '=', ':', '#', '!', '\\':
			b.WriteByte('\\')
			b.WriteByte(c)
		default:
			b.WriteByte(c)
		}
	}
	return b.String()
}

func TestPropertiesInLatin1AreRefused(t *testing.T) {
	got, err := ParseProperties("a=Köln\ncity=K\xf6ln")

	if err == nil || !strings.Contains(err.Error(), "line 2, column 7: save it as UTF-8") {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestOnlySecretsAndEscapesKeepBlanksAtTheEndOfASetting(t *testing.T) {
	got, err := ParseSettings("a=x y \t\nb=x\\  \nc=x\\\\ \na.password=x \nb.password=${env:X} \na.password.file=x \n")

	want := map[string]string{"a": "x y", "b": "x ", "c": `x\`, "a.password": "x ", "b.password": "${env:X}", "a.password.file": "x"}
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v %s", err, d)
	}
}

func TestSecretsAreReadHoweverTheyWereSaved(t *testing.T) {
	const text = "password=äbc \nuser=a\n"
	for form, file := range textfiletest.Files(t, "secrets", text) {
		resolved, err := newProviderOfEachKind(t).Resolve(map[string]string{
			"one": "${file:" + file + ":password}",
			"all": "${dir:" + filepath.Dir(file) + ":secrets}",
		})
		if err != nil || resolved.Values["one"] != "äbc " || resolved.Values["all"] != text {
			t.Errorf("%s: got %q, %v", form, resolved.Values, err)
		}
	}
}
