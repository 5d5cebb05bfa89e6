package file

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/internal/format/textfile/textfiletest"
)

// In UTF-16 the bytes of 上 include that of a line feed.
var sampleLines = []string{"one ", "", " Müller 上"}

func sampleForms() map[string]string {
	return textfiletest.Forms(strings.Join(sampleLines, "\n") + "\n")
}

// followerOfForm returns a follower with the settings that one of the sampleForms needs.
func followerOfForm(t *testing.T, path, form string) *follower {
	f := newFollower(t, path)
	f.cfg.CREndsLines = strings.Contains(form, "CR") && form != "CRLF"
	f.restart()
	return f
}

func TestEveryFormOfAFileGivesTheSameLines(t *testing.T) {
	for form, content := range sampleForms() {
		t.Run(form, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "log")
			writeFile(t, path, content)
			f := followerOfForm(t, path, form)

			f.check(sampleLines)

			end, err := endOfLastLine(t.Context(), path, textfile.UTF8, f.cfg.lineEnds())
			if size := int64(len(content)); f.reader.offset != size || end != size || err != nil {
				t.Errorf("the position is %d, and the latest %d (%v), want %d", f.reader.offset, end, err, size)
			}
		})
	}
}

func TestEveryFormIsFollowedByteByByteThroughRestarts(t *testing.T) {
	for form, content := range sampleForms() {
		t.Run(form, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "log")
			steady, restarted := followerOfForm(t, path, form), followerOfForm(t, path, form)
			file, err := os.Create(path)
			if err != nil {
				t.Fatal(err)
			}
			defer file.Close()

			for i := range len(content) {
				if _, err := file.WriteString(content[i : i+1]); err != nil {
					t.Fatal(err)
				}
				steady.read(allLines)
				restarted.restart()
				restarted.read(allLines)
			}

			steady.check(sampleLines)
			restarted.check(sampleLines)
		})
	}
}

func TestOffsetsAfterTheByteOfALineFeedStayValid(t *testing.T) {
	for form, content := range sampleForms() {
		if strings.Contains(form, "CR") && form != "CRLF" { // they had no offsets
			continue
		}
		t.Run(form, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "log")
			writeFile(t, path, content)
			f := newFollower(t, path)

			f.committed = connectapi.NewOffset(positionField, strings.IndexByte(content, '\n')+1)
			f.restart()

			f.check(sampleLines[1:])
		})
	}
}

func TestARecordKeepsACarriageReturn(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	writeFile(t, path, "10%\r20%\na\rb")

	newFollower(t, path).check([]string{"10%\r20%"})
}

func TestRecordsDoNotDependOnWhenTheyAreWritten(t *testing.T) {
	const content = "10%\r50%\r100%\na\r\nb\rc\r"
	for crEndsLines, want := range map[bool][]string{
		false: {"10%\r50%\r100%", "a"},
		true:  {"10%", "50%", "100%", "a", "b", "c"},
	} {
		for cut := range len(content) {
			path := filepath.Join(t.TempDir(), "log")
			f := newFollower(t, path)
			f.cfg.CREndsLines = crEndsLines
			f.restart()

			writeFile(t, path, content[:cut])
			f.read(allLines)
			writeFile(t, path, content)

			f.check(want)
		}
	}
}

func TestWaitingBehindCarriageReturnsIsReported(t *testing.T) {
	path, status := filepath.Join(t.TempDir(), "log"), &statusContext{}
	task, err := openSource(SourceConfig{File: path, Batch: 10, MaxLine: 1024}, status)
	if err != nil {
		t.Fatal(err)
	}
	defer task.Close(t.Context())
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // so that Read does not wait

	content := ""
	for _, step := range []struct {
		more       string
		isReported bool
	}{{"a\r", false}, {"b\r", true}, {"\n", false}, {"c\rd\r", true}} {
		content += step.more
		writeFile(t, path, content)
		err := task.Read(ctx, connectapi.NewBatch(connectapi.NewCatalog()))
		if err != nil || strings.Contains(status.activity, "cr.ends.lines") != step.isReported {
			t.Errorf("%q: got the activity %q and %v", content, status.activity, err)
		}
	}

	writeFile(t, path, content+strings.Repeat("e\r", 1024))
	if err := task.Read(ctx, connectapi.NewBatch(connectapi.NewCatalog())); err == nil || !strings.Contains(err.Error(), "cr.ends.lines") {
		t.Errorf("a long file: got %v", err)
	}
}

func TestRotatedFilesHaveTheirOwnEncodings(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	writeFile(t, path, textfiletest.UTF16(binary.LittleEndian, "\uFEFFone\r\n上"))
	f := newFollower(t, path)
	f.read(allLines)

	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	writeFile(t, path, "two\n")

	f.readUntil(3)
	f.check([]string{"one", "上", "two"})
}

func TestAnotherEncodingIsReadIfItIsNamedAndElseReported(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	writeFile(t, path, "M\xfcller\n")

	for encoding, want := range map[string]string{
		"windows-1252": "Müller", "UTF-8": "M\uFFFDller", "US-ASCII": "M\uFFFDller", "Shift_JIS": "M\uFFFDler",
	} {
		status := &statusContext{}
		reader, err := newLineReader(SourceConfig{File: path, MaxLine: 1024, Encoding: encoding}, nil, status)
		if err != nil {
			t.Fatal(err)
		}
		line, _, err := reader.nextLine()

		hasWarned := strings.Contains(status.activity, "file.encoding")
		if err := errors.Join(err, reader.close()); string(line) != want || hasWarned != (want != "Müller") || err != nil {
			t.Errorf("%s: got %q, the activity %q and %v", encoding, line, status.activity, err)
		}
	}

	if err := validateSource(t.Context(), SourceConfig{File: path, Topic: "t", Encoding: "ansi"}); err == nil {
		t.Error("an unknown encoding is accepted")
	}
}

func TestALineInAnotherEncodingFailsWithItsCause(t *testing.T) {
	little := func(text string) string { return textfiletest.UTF16(binary.LittleEndian, text) }
	big := func(text string) string { return textfiletest.UTF16(binary.BigEndian, text) }

	for _, c := range []struct{ good, other, cause string }{
		{"", little("Müller\r\n"), "UTF-16LE"},
		{"", little("Привет\n"), "UTF-16LE"},
		{"", big("日本語\n"), "UTF-16BE"},
		{"one\n", little("two\r\n"), "UTF-16LE"},
		{"one\r\n", little("\uFEFFtwo\r\n"), "UTF-16LE"},
		{"one\n", big("two\n"), "UTF-16BE"},
		{little("\uFEFFone\r\n"), "two\r\n", "UTF-8"},
		{big("one\n"), "a line that a shell has appended\n" + big("three\n"), "UTF-8"},
	} {
		path := filepath.Join(t.TempDir(), "log")
		writeFile(t, path, c.good+c.other)
		f := newFollower(t, path)
		if c.good != "" {
			f.read(1)
		}

		line, _, err := f.reader.nextLine()

		want := fmt.Sprintf("at byte %d: %v: it seems to be in %s", len(c.good), textfile.ErrOtherEncoding, c.cause)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %q and %v, want %q", c.other, line, err, want)
		}
	}
}
