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

			end, err := endOfLastLine(t.Context(), path, textfile.Default, f.cfg.lineEnds())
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

func TestAnotherEncodingIsReadIfItIsNamedAndElseRefused(t *testing.T) {
	const western = "M\xfcller\n"
	unmarked := textfiletest.UTF16(binary.LittleEndian, "Miller\r\n")

	for _, c := range []struct{ content, encoding, want string }{
		{western, "windows-1252", "Müller"},
		{western, "", ""},
		{western, "UTF-8", ""},
		{western, "US-ASCII", ""},
		{western, "Shift_JIS", ""},
		{unmarked, "UTF-16LE", "Miller"},
		{unmarked, "", ""},
		{"a\x00b\n", "UTF-8", "a\x00b"},
	} {
		path := filepath.Join(t.TempDir(), "log")
		writeFile(t, path, c.content)
		reader, err := newLineReader(SourceConfig{File: path, MaxLine: 1024, Encoding: c.encoding}, nil, &statusContext{})
		if err != nil {
			t.Fatal(err)
		}

		line, _, err := reader.nextLine()

		isRefused := strings.Contains(fmt.Sprint(errors.Join(err, reader.close())), "Set file.encoding")
		if string(line) != c.want || isRefused != (c.want == "") {
			t.Errorf("%q in %q: got %q and %v", c.content, c.encoding, line, err)
		}
	}

	if err := validateSource(t.Context(), SourceConfig{File: filepath.Join(t.TempDir(), "log"), Topic: "t", Encoding: "ansi"}); err == nil {
		t.Error("an unknown encoding is accepted")
	}
}

func TestALineInAnotherEncodingFailsWithItsOffset(t *testing.T) {
	for _, other := range []string{
		"M\xfcller\n",
		textfiletest.UTF16(binary.LittleEndian, "two\r\n"),
		textfiletest.UTF16(binary.LittleEndian, "\uFEFFtwo\r\n"),
		textfiletest.UTF16(binary.BigEndian, "two\n"),
	} {
		path := filepath.Join(t.TempDir(), "log")
		writeFile(t, path, "one\n"+other)
		f := newFollower(t, path)
		f.read(1)

		line, _, err := f.reader.nextLine()

		if !strings.Contains(fmt.Sprint(err), "at byte 4: "+textfile.ErrUndecodable.Error()) || f.reader.offset != 4 {
			t.Errorf("%q: got %q and %v, and the offset %d", other, line, err, f.reader.offset)
		}
	}
}
