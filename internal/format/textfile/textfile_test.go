package textfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/encoding/unicode/utf32"

	"github.com/penstockio/penstock/internal/format/textfile/textfiletest"
)

// In UTF-16 the bytes of 上 and of ਅĀਅ include those of a line feed.
const sample = "one \n\n Müller 上 ਅĀਅ 😀\n"

func TestEveryFormOfAFileGivesTheSameText(t *testing.T) {
	forms := textfiletest.Forms(sample)
	forms["two marks"] = "\uFEFF\uFEFF" + sample
	for _, order := range []utf32.Endianness{utf32.BigEndian, utf32.LittleEndian} {
		forms[fmt.Sprint("UTF-32 ", order)], _ = utf32.UTF32(order, utf32.UseBOM).NewEncoder().String(sample)
	}

	for form, content := range forms {
		if got := string(Decode([]byte(content))); got != sample {
			t.Errorf("%s: got %q", form, got)
		}
	}
}

func TestBinaryContentIsNotChanged(t *testing.T) {
	for _, content := range []string{"\x30\x82\x00\r\n", "\xfe\xed\xfe\xed\x00\r", "\xff\xfe\x00\x00\x00\x00\x00\x00", "\uFEFFa\x00b\x00"} {
		if got := string(Decode([]byte(content))); got != content {
			t.Errorf("%q became %q", content, got)
		}
	}
}

func TestASecretKeepsItsSpaces(t *testing.T) {
	for form, path := range textfiletest.Files(t, "password", " pä ss \n") {
		if got, _, err := ReadSecret(path); got != " pä ss " || err != nil {
			t.Errorf("%s: got %q, %v", form, got, err)
		}
	}
}

func TestTextInAnotherEncodingIsLocated(t *testing.T) {
	if err := CheckUTF8([]byte("ä\uFFFD\nä=M\xfcller")); err == nil || !strings.Contains(err.Error(), "line 2, column 4") {
		t.Errorf("got %v", err)
	}
}

func TestAFileInAnEncodingThatNothingNamesIsRefused(t *testing.T) {
	for name, content := range map[string]string{
		"Windows-1252":          "p\xe4ss\n",
		"UTF-16 without a mark": textfiletest.UTF16(binary.LittleEndian, "pass\n"),
		"half of a character":   "\xff\xfea\x00\x00\xd8b\x00",
	} {
		path := filepath.Join(t.TempDir(), "password")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}

		if got, _, err := ReadSecret(path); !strings.Contains(fmt.Sprint(err), "save it as UTF-8") {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

func scanAll(t *testing.T, stream io.Reader, e *Encoding, ends LineEnds) (lines []string) {
	t.Helper()
	scanner := NewScanner(stream, e, ends)
	for scanner.Scan() {
		lines = append(lines, scanner.Text())
	}
	if err := scanner.Err(); err != nil {
		t.Fatal(err)
	}
	return lines
}

// wantLines checks the lines of a stream that arrives at once, and of one that arrives byte by byte.
func wantLines(t *testing.T, content string, ends LineEnds, want ...string) {
	t.Helper()
	for _, stream := range []io.Reader{strings.NewReader(content), iotest.OneByteReader(strings.NewReader(content))} {
		if got := scanAll(t, stream, Default, ends); !slices.Equal(got, want) {
			t.Errorf("line ends %d, %T: got %.20q, want %.20q", ends, stream, got, want)
		}
	}
}

func TestLinesWithACRDoNotDependOnBuffers(t *testing.T) {
	for _, size := range []int{50, 5000} {
		long := strings.Repeat("x", size)
		wantLines(t, "a\r"+long+"\nb\n", LFEnds, "a\r"+long, "b")
		wantLines(t, "a\r"+long+"\nb\r\n\r\rc", AllEnds, "a", long, "b", "", "", "c")
	}
}

func TestUndecodableBytesAreAnError(t *testing.T) {
	for name, content := range map[string]string{
		"Shift_JIS": "M\xfcller\n", "US-ASCII": "M\xfcller", "UTF-16LE": "\x00\xd8a\x00\n\x00",
		"UTF-8": "M\xfcller\n", "": textfiletest.UTF16(binary.LittleEndian, "no mark\n"),
	} {
		e, err := Lookup(name)
		if err != nil {
			t.Fatal(err)
		}
		if lines := NewScanner(strings.NewReader(content), e, LFEnds); lines.Scan() || !errors.Is(lines.Err(), ErrUndecodable) {
			t.Errorf("%s: got %q, %v", name, lines.Text(), lines.Err())
		}
	}
}

func TestEveryFormOfAStreamGivesTheSameLines(t *testing.T) {
	want := strings.Split(strings.TrimSuffix(sample, "\n"), "\n")
	for _, text := range []string{sample, strings.TrimSuffix(sample, "\n")} {
		for form, content := range textfiletest.Forms(text) {
			t.Run(form, func(t *testing.T) {
				wantLines(t, content, AllEnds, want...)
				if hasOnlyCRs := form == "CR" || strings.HasSuffix(form, "CR alone"); hasOnlyCRs && text != sample {
					wantLines(t, content, LFEnds, strings.Join(want, "\r")) // it may be one record
				} else {
					wantLines(t, content, LFEnds, want...)
				}
			})
		}
	}
}

func TestLinesOfUnusualStreams(t *testing.T) {
	for _, c := range []struct {
		encoding, content string
		want              []string
	}{
		{"", "10%\r20%\nb\rc", []string{"10%\r20%", "b\rc"}},
		{"", "\uFEFF", nil},
		{"UTF-8", "ab\x00c\x00\nkey\x00value\x00\nxy\n\x00z\n", []string{"ab\x00c\x00", "key\x00value\x00", "xy", "\x00z"}},
		{"", "before\n\x00\x00\x00\x00\x00\n", []string{"before", "\x00\x00\x00\x00\x00"}}, // a hole, as after copytruncate
		{"UTF-16LE", textfiletest.UTF16(binary.LittleEndian, "中午上不上\nਸਤਸਰਸਤਸਰਸਤਸਰਸਤ\n"), []string{"中午上不上", "ਸਤਸਰਸਤਸਰਸਤਸਰਸਤ"}},
		{"", "\uFEFFa\n\uFEFFb\n", []string{"a", "b"}}, // two files, joined by cat
		{"Windows-1252", "M\xfcller \x80\r\n", []string{"Müller €"}},
		{"windows-1252", "\uFEFFMüller\n", []string{"Müller"}},
		{"Shift_JIS", "\x93\xfa\n", []string{"日"}},
		{"UTF-16LE", "\x0a\x4e\n\x00", []string{"上"}},
		{"UTF-16LE", "\xfd\xff\n\x00", []string{"\uFFFD"}},
	} {
		e, err := Lookup(c.encoding)
		if err != nil {
			t.Fatal(err)
		}
		if got := scanAll(t, strings.NewReader(c.content), e, LFEnds); !slices.Equal(got, c.want) {
			t.Errorf("%q: got %q, want %q", c.content, got, c.want)
		}
	}
}

func TestAnUnknownEncodingIsRefused(t *testing.T) {
	for _, name := range []string{"ansi", "UTF-7"} {
		if _, err := Lookup(name); err == nil || !strings.Contains(err.Error(), "windows-1252") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
